#include "server/http/seconds_route.h"

#include <limits>
#include <ranges>
#include <span>

#include <fmt/ranges.h>

#include "base/model/epoch_set.h"
#include "base/model/manifest_text.h"
#include "base/text/json_writer.h"
#include "ring/placement/preference_list.h"
#include "server/http/commit_json.h"
#include "server/http/problem_json.h"
#include "server/http/range_parameters.h"
#include "server/http/write_answer.h"
#include "server/node/protocol/request_checks.h"

namespace carillon {
namespace {

PrimaryOf PrimariesOf(SharedState state, std::string bucket) {
  return [state = std::move(state), bucket = std::move(bucket)](const ChunkKey& key) {
    const PartitionId partition = PlaceOf(*state, bucket, ToString(key)).partition;
    return state->members[ReadOrderOf(state->placement[partition.value()], 1).front()].name;
  };
}

// With `primary_of`, it has the keys.
void AppendSecond(const Second& second, std::span<const ChunkKey> removed,
                  std::span<const MissingWriter> without, const PrimaryOf& primary_of,
                  std::string* out) {
  std::uint64_t events = 0;
  std::uint64_t value_bytes = 0;
  std::uint64_t raw_bytes = 0;
  for (const ChunkInfo& chunk : second.chunks) {
    events += chunk.events;
    value_bytes += chunk.value_bytes;
    raw_bytes += chunk.raw_bytes;
  }
  fmt::format_to(std::back_inserter(*out),
                 R"({{"epoch":{},"dc":{},"chunks":{},"events":{},"value_bytes":{},)"
                 R"("raw_bytes":{},"complete":{},"revision":"{:016x}")",
                 second.epoch, JsonString(second.dc), second.chunks.size(), events, value_bytes,
                 raw_bytes, second.complete, second.revision);
  if (const std::vector<std::string> names = NamesOfMissing(without, second); !names.empty()) {
    fmt::format_to(std::back_inserter(*out), R"(,"without":[{}])",
                   fmt::join(names | std::views::transform(JsonString), ","));
  }
  if (primary_of) {
    out->append(R"(,"keys":[)");
    for (const ChunkInfo& chunk : second.chunks) {
      if (&chunk != &second.chunks.front()) out->push_back(',');
      AppendJsonString(ToString(chunk.key), out);
    }
    out->append(R"(],"primaries":[)");
    for (const ChunkInfo& chunk : second.chunks) {
      if (&chunk != &second.chunks.front()) out->push_back(',');
      AppendJsonString(primary_of(chunk.key), out);
    }
    out->append(R"(],"removed":[)");
    for (const ChunkKey& key : removed) {
      if (&key != &removed.front()) out->push_back(',');
      AppendJsonString(ToString(key), out);
    }
    out->push_back(']');
  }
  out->push_back('}');
}

StatusOr<ListSecondsInput> ParseGetManifest(const HttpRequest& request) {
  ASSIGN_OR_RETURN(const QueryString parameters, QueryString::Parse(request.query, {"bucket"}));
  ASSIGN_OR_RETURN(const Second named, ParseManifestKey(request.parameter));
  ListSecondsInput input;
  ASSIGN_OR_RETURN(input.bucket, BucketOf(parameters));
  input.range = EpochsFrom(named.epoch.value(), named.epoch.value() + 1);
  input.filter.dc = named.dc;
  return input;
}

}  // namespace

StatusOr<ListSecondsRequest> ParseListSeconds(std::string_view query, std::uint64_t now_seconds) {
  ASSIGN_OR_RETURN(const QueryString parameters,
                   QueryString::Parse(query, {"bucket", "from", "to", "dc", "cell", "type",
                                              "subtype", "chunks", "partial"}));
  ASSIGN_OR_RETURN(RangeParameters range, ParseRange(parameters, now_seconds));
  ListSecondsRequest request;
  ASSIGN_OR_RETURN(request.with_keys, parameters.Flag("chunks"));
  request.input.bucket = std::move(range.bucket);
  request.input.range = range.range;
  request.input.filter = std::move(range.filter);
  request.input.allow_partial = range.allow_partial;
  return request;
}

std::string SecondsJson(const SecondsAnswer& answer, const PrimaryOf& primary_of) {
  std::string out = R"({"seconds":[)";
  auto removed = answer.removed.begin();
  for (const Second& second : answer.seconds) {
    const auto first = removed;
    while (removed != answer.removed.end() && IsOfSecond(*removed, second)) ++removed;
    if (&second != &answer.seconds.front()) out.push_back(',');
    AppendSecond(second, {first, removed}, answer.without, primary_of, &out);
  }
  out.append(R"(],"next_from":)");
  out.append(answer.next_from ? fmt::format("{}", *answer.next_from) : "null");
  if (answer.partial) out.append(R"(,"partial":true)");
  out.append(R"(,"watermarks":{)");
  for (const auto& [dc, epoch] : answer.watermarks) {
    if (dc != answer.watermarks.front().first) out.push_back(',');
    AppendJsonString(dc, &out);
    fmt::format_to(std::back_inserter(out), ":{}", epoch);
  }
  out.append("}}\n");
  return out;
}

StatusOr<Commit> ParseCommit(std::string_view second, std::string_view query, ByteSpan body) {
  ASSIGN_OR_RETURN(const QueryString parameters, QueryString::Parse(query, {"bucket"}));
  Commit commit;
  ASSIGN_OR_RETURN(commit.bucket, BucketOf(parameters));
  ASSIGN_OR_RETURN(const Second named, ParseManifestKey(second));
  commit.epoch = named.epoch;
  commit.dc = named.dc;
  RETURN_IF_ERROR(ParseCommitJson(body, &commit));
  RETURN_IF_ERROR(Validate(commit));
  return commit;
}

void HandleListSeconds(const RouteContext& context, HttpRequest request, Reply reply) {
  auto list = ParseListSeconds(request.query, WallSeconds(context.clock->WallNow()));
  if (!list.ok()) return reply(Problem(list.status()));
  list->input.request = context.core->node()->NewRequest();
  const RequestId id = list->input.request;
  PrimaryOf primary_of;
  if (list->with_keys) primary_of = PrimariesOf(context.core->node()->state(), list->input.bucket);
  context.core->node()->Ask(
      id, std::move(list->input),
      [reply = std::move(reply), primary_of](const Answer& answer) {
        if (!answer.status.ok()) return reply(Problem(answer.status));
        reply(TextResponse(kJsonType,
                           SecondsJson(std::get<SecondsAnswer>(answer.value), primary_of)));
      },
      request.visit.trace);
}

void HandleGetManifest(const RouteContext& context, HttpRequest request, Reply reply) {
  StatusOr<ListSecondsInput> input = ParseGetManifest(request);
  if (!input.ok()) return reply(Problem(input.status()));
  const RequestId id = input->request = context.core->node()->NewRequest();
  const auto done = [reply = std::move(reply),
                     primary_of = PrimariesOf(context.core->node()->state(), input->bucket),
                     key = std::move(request.parameter)](const Answer& answer) {
    if (!answer.status.ok()) return reply(Problem(answer.status));
    const auto& listed = std::get<SecondsAnswer>(answer.value);
    const StatusOr<std::string> json =
        ManifestJson(key, listed.seconds, listed.without, listed.partial, primary_of);
    reply(json.ok() ? TextResponse(kJsonType, *json) : Problem(json.status()));
  };
  context.core->node()->Ask(id, *std::move(input), done, request.visit.trace);
}

void HandleCommit(const RouteContext& context, HttpRequest request, Reply reply) {
  auto commit = ParseCommit(request.parameter, request.query, request.body);
  if (!commit.ok()) return reply(Problem(commit.status()));
  const AccessGate* const gate = context.core->gate();
  const Status may = gate->CheckCommit(&request.visit, *commit);
  if (!may.ok()) return reply(Problem(may));
  const RequestId id = context.core->node()->NewRequest();
  const NodeLoop::TraceRef trace = request.visit.trace;
  context.core->node()->Ask(
      id, CommitInput{.request = id, .route = {}, .commit = *std::move(commit)},
      [gate, visit = std::move(request.visit), reply = std::move(reply)](const Answer& answer) {
        gate->Report(visit, answer.status);
        reply(WriteResponse(answer));
      },
      trace);
}

}  // namespace carillon
