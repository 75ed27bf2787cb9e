#include "server/http/levels_route.h"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ingest/event_meaning.h"
#include "base/ingest/json_document.h"
#include "base/ingest/meaning_fields.h"
#include "base/text/json_writer.h"
#include "query/events/defined_meaning.h"
#include "query/events/log_columns.h"
#include "server/http/problem_json.h"
#include "server/shell/server_core.h"

namespace carillon {
namespace {

void WriteLogColumns(JsonValue event, const EventMeaning& meaning, JsonWriter* json) {
  // As in SQL, an event's own field wins.
  const auto write_text = [&](std::string_view name, std::optional<std::string_view> computed) {
    json->Key(name);
    if (const JsonValue own = event[name]; own.IsString()) {
      json->Text(own.Text());
    } else {
      computed ? json->Text(*computed) : json->Null();
    }
  };
  json->BeginObject();
  write_text("_level", meaning.level ? std::optional(NameOfLevel(*meaning.level)) : std::nullopt);
  write_text("_message", meaning.message);
  write_text("_trace_id", meaning.trace_id);
  json->Key("_duration_ms");
  meaning.duration_ms ? json->Significant(*meaning.duration_ms) : json->Null();
  json->Key("_http_status");
  meaning.http_status ? json->Signed(*meaning.http_status) : json->Null();
  json->EndObject();
}

// Of each event of the request's `body`, by the definitions of its `bucket` if it names one.
std::vector<EventMeaning> MeaningsOfBody(const RouteContext& context, const HttpRequest& request,
                                         JsonValue body) {
  DefinedMeaning defined;
  if (const std::string name = body["bucket"].Text(); !name.empty()) {
    const SharedState state = context.core->node()->state();
    const BucketProperties* const bucket = state ? state->FindBucket(name) : nullptr;
    if (bucket != nullptr && context.core->gate()->MaySee(*request.visit.caller, name)) {
      defined = DefinedMeaning(bucket->log_columns);
    }
  }
  std::vector<ChunkKey> keys;
  for (const JsonValue filed : body["filed"].items()) {
    keys.emplace_back().type = filed["type"].Text();
    keys.back().subtype = filed["subtype"].Text();
  }
  keys.resize(body["events"].size());
  MeaningReader reader;
  std::string line;
  std::vector<EventMeaning> meanings;
  for (const JsonValue event : body["events"].items()) {
    meanings.push_back(reader.Read(event));
    defined.Apply(keys[meanings.size() - 1], event.Line(&line), &meanings.back());
  }
  return meanings;
}

}  // namespace

void HandleLevels(const RouteContext& context, HttpRequest request, Reply reply) {
  constexpr std::size_t kMaxEvents = 1000;
  const std::string_view body = request.body;
  JsonDocument document;
  if (const Status parsed = document.Parse(body); !parsed.ok()) return reply(Problem(parsed));
  const JsonValue events = document.root()["events"];
  if (!events.IsArray() || events.size() > kMaxEvents) {
    return reply(
        Problem(InvalidArgument("'events' must be an array of at most {} events", kMaxEvents)));
  }
  const std::vector<EventMeaning> meanings = MeaningsOfBody(context, request, document.root());
  JsonWriter json;
  json.BeginObject().Key("levels").BeginArray();
  for (const EventMeaning& meaning : meanings) {
    meaning.level ? json.Text(NameOfLevel(*meaning.level)) : json.Null();
  }
  json.EndArray();
  if (document.root()["columns"].raw() == "true") {
    json.Key("columns").BeginArray();
    auto meaning = meanings.begin();
    for (const JsonValue event : events.items()) WriteLogColumns(event, *meaning++, &json);
    json.EndArray().Key("message_fields").BeginArray();
    for (const std::string_view name : kMessageMembers) json.Text(name);
    json.EndArray();
  }
  if (events.size() == 0) json.Field("errors", sql::kIsErrorSql).Field("level", "_level");
  reply(TextResponse(kJsonType, json.EndObject().Take() + "\n"));
}

}  // namespace carillon
