#include "server/http/levels_route.h"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ingest/event_meaning.h"
#include "base/ingest/json_document.h"
#include "base/text/json_writer.h"
#include "query/events/log_columns.h"
#include "server/http/problem_json.h"

namespace carillon {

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
  std::vector<std::optional<std::string>> trace_ids;
  JsonWriter json;
  json.BeginObject().Key("levels").BeginArray();
  for (const JsonValue event : events.items()) {
    const EventMeaning& meaning = reader.Read(event);
    meaning.level ? json.Text(NameOfLevel(*meaning.level)) : json.Null();
    trace_ids.push_back(meaning.trace_id);
  }
  json.EndArray();
  if (document.root()["trace_ids"].raw() == "true") {
    json.Key("trace_ids").BeginArray();
    for (const std::optional<std::string>& id : trace_ids) id ? json.Text(*id) : json.Null();
    json.EndArray();
  }
  if (events.size() == 0) json.Field("errors", sql::kIsErrorSql).Field("level", "_level");
  reply(TextResponse(kJsonType, json.EndObject().Take() + "\n"));
}

}  // namespace carillon
