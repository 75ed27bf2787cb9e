#include "server/http/feed_route.h"

#include <utility>

#include "base/text/json_writer.h"
#include "base/time/moment.h"
#include "feed/change_cursor.h"
#include "server/http/problem_json.h"
#include "server/http/range_parameters.h"

namespace carillon {
namespace {

StatusOr<ListHoursInput> ParseListHours(std::string_view query, Epoch now) {
  ASSIGN_OR_RETURN(const QueryString parameters,
                   QueryString::Parse(query, {"bucket", "from", "to"}));
  ListHoursInput input{.request = {}, .bucket = {}, .range = EpochsFrom(0, kMaxEpoch)};
  ASSIGN_OR_RETURN(input.bucket, BucketOf(parameters));
  if (const auto from = parameters.Find("from")) {
    ASSIGN_OR_RETURN(input.range.first, ParseMoment("from", *from, now));
  }
  if (const auto to = parameters.Find("to")) {
    ASSIGN_OR_RETURN(input.range.limit, ParseMoment("to", *to, now, Edge::kLimit));
  }
  return input;
}

StatusOr<ListChangesInput> ParseListChanges(std::string_view query) {
  ASSIGN_OR_RETURN(const QueryString parameters, QueryString::Parse(query, {"bucket", "cursor"}));
  ListChangesInput input;
  ASSIGN_OR_RETURN(input.bucket, BucketOf(parameters));
  ASSIGN_OR_RETURN(input.cursor, ParseChangeCursor(parameters.Find("cursor").value_or("")));
  return input;
}

std::string HoursJson(const HoursAnswer& answer) {
  JsonWriter json;
  json.BeginObject().Key("hours").BeginArray();
  for (const auto& [hour, token] : answer.tokens) {
    json.BeginObject().Field("epoch", EpochsOfHour(hour).first.value());
    json.Field("token", fmt::format("{:016x}{:016x}", token.high, token.low)).EndObject();
  }
  json.EndArray().Key("next_from");
  if (answer.next_from) {
    json.Number(answer.next_from->value());
  } else {
    json.Null();
  }
  return json.Key("partial").Bool(answer.partial).EndObject().Take() + "\n";
}

std::string ChangesJson(const BucketChanges& changes) {
  JsonWriter json;
  json.BeginObject().Field("cursor", changes.cursor).Key("changed").BeginArray();
  for (const EpochRange& range : changes.changed.ranges()) {
    json.BeginObject().Field("from", range.first.value()).Field("to", range.limit.value());
    json.EndObject();
  }
  json.EndArray().Key("added").BeginArray();
  for (const auto& [epoch, hashes] : changes.added) {
    json.BeginObject().Field("epoch", epoch.value()).Key("key_hashes").BeginArray();
    for (const std::uint64_t hash : hashes) json.Text(fmt::format("{:016x}", hash));
    json.EndArray().EndObject();
  }
  json.EndArray().Key("has_gap").Bool(changes.has_gap);
  json.Field("silent_members", changes.silent_members).Key("is_local").Bool(changes.is_local);
  return json.EndObject().Take() + "\n";
}

}  // namespace

void HandleListHours(const RouteContext& context, HttpRequest request, Reply reply) {
  auto input = ParseListHours(request.query, Epoch(WallSeconds(context.clock->WallNow())));
  if (!input.ok()) return reply(Problem(input.status()));
  const RequestId id = input->request = context.core->node()->NewRequest();
  context.core->node()->Ask(
      id, *std::move(input),
      [reply = std::move(reply)](const Answer& answer) {
        if (!answer.status.ok()) return reply(Problem(answer.status));
        reply(TextResponse(kJsonType, HoursJson(std::get<HoursAnswer>(answer.value))));
      },
      request.visit.trace);
}

void HandleListChanges(const RouteContext& context, HttpRequest request, Reply reply) {
  auto input = ParseListChanges(request.query);
  if (!input.ok()) return reply(Problem(input.status()));
  const RequestId id = input->request = context.core->node()->NewRequest();
  const std::string bucket = input->bucket;
  context.core->node()->Ask(
      id, *std::move(input),
      [reply = std::move(reply), bucket](const Answer& answer) {
        if (!answer.status.ok()) return reply(Problem(answer.status));
        const auto& changes = std::get<ChangesAnswer>(answer.value);
        reply(TextResponse(kJsonType, ChangesJson(ChangesOfBucket(changes, bucket))));
      },
      request.visit.trace);
}

}  // namespace carillon
