#include "server/http/levels_route.h"

#include <optional>
#include <string>
#include <string_view>

#include "base/ingest/event_meaning.h"
#include "base/ingest/json_document.h"
#include "base/ingest/meaning_fields.h"
#include "base/text/json_writer.h"
#include "query/events/log_columns.h"
#include "server/http/problem_json.h"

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

}  // namespace

void HandleLevels(const RouteContext& /*context*/, HttpRequest request, Reply reply) {
  constexpr std::size_t kMaxEvents = 1000;
  const std::string_view body = request.body;
  JsonDocument document;
  if (const Status parsed = document.Parse(body); !parsed.ok()) return reply(Problem(parsed));
  const JsonValue events = document.root()["events"];
  if (!events.IsArray() || events.size() > kMaxEvents) {
    return reply(
        Problem(InvalidArgument("'events' must be an array of at most {} events", kMaxEvents)));
  }
  MeaningReader reader;
  JsonWriter json;
  json.BeginObject().Key("levels").BeginArray();
  for (const JsonValue event : events.items()) {
    const std::optional<EventLevel> level = reader.Read(event).level;
    level ? json.Text(NameOfLevel(*level)) : json.Null();
  }
  json.EndArray();
  if (document.root()["columns"].raw() == "true") {
    json.Key("columns").BeginArray();
    for (const JsonValue event : events.items()) WriteLogColumns(event, reader.Read(event), &json);
    json.EndArray().Key("message_fields").BeginArray();
    for (const std::string_view name : kMessageMembers) json.Text(name);
    json.EndArray();
  }
  if (events.size() == 0) json.Field("errors", sql::kIsErrorSql).Field("level", "_level");
  reply(TextResponse(kJsonType, json.EndObject().Take() + "\n"));
}

}  // namespace carillon
