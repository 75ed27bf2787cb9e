#include "feed/hooks/hook.h"

#include <simdjson.h>

#include <algorithm>

#include "base/text/json_writer.h"
#include "base/text/split.h"
#include "feed/hooks/allowed_hosts.h"

namespace carillon {

bool Hook::Wants(std::string_view type) const {
  std::string_view left = types;
  while (!left.empty()) {
    if (TakeUntil(&left, ',') == type) return true;
  }
  return types.empty();
}

bool Hook::Wants(const ChunkKey& key) const {
  const bool is_answer = key.cell == kAnswerCell && key.subtype == name;
  return !is_answer && Wants(key.type);
}

std::string Hook::StoreBucket() const {
  return store.substr(0, store.find(':'));
}

std::string Hook::StoreType() const {
  return store.substr(std::min(StoreBucket().size() + 1, store.size()));
}

std::string Hook::RecordCell() const {
  return id == 0 ? "hook" : fmt::format("hook-{:x}", id);
}

Status Validate(const Hook& hook) {
  RETURN_IF_ERROR(CheckName("hook", hook.name));
  RETURN_IF_ERROR(CheckName("bucket", hook.bucket));
  if (!hook.types.empty()) RETURN_IF_ERROR(CheckNameList("type", hook.types));
  RETURN_IF_ERROR(ParseUrlOrigin(hook.url).status());
  if (hook.delay < kMinHookDelay || hook.delay > kMaxHookDelay) {
    return InvalidArgument("a hook's delay must be {} to {} seconds", kMinHookDelay, kMaxHookDelay);
  }
  if (hook.store.empty()) return OkStatus();
  if (hook.StoreType().empty())
    return InvalidArgument("'{}' must have the form BUCKET:TYPE", hook.store);
  RETURN_IF_ERROR(CheckName("bucket", hook.StoreBucket()));
  return CheckName("type", hook.StoreType());
}

std::string EncodeHook(const Hook& hook) {
  JsonWriter json;
  json.BeginObject().Field("name", hook.name).Field("url", hook.url).Field("bucket", hook.bucket);
  json.Field("types", hook.types).Key("events").Bool(hook.events);
  json.Field("store", hook.store).Field("since", hook.since).Field("id", hook.id);
  if (hook.delay != kMinHookDelay) json.Field("delay", hook.delay);
  return json.EndObject().Take() + "\n";
}

StatusOr<Hook> DecodeHook(std::string_view line) {
  simdjson::dom::parser parser;
  const auto object = parser.parse(line);
  Hook hook;
  const auto text = [&](const char* name, std::string* to) {
    std::string_view value;
    const bool is_there = object[name].get(value) == simdjson::SUCCESS;
    if (is_there) *to = value;
    return is_there;
  };
  const bool is_hook = text("name", &hook.name) && text("url", &hook.url) &&
                       text("bucket", &hook.bucket) && text("types", &hook.types) &&
                       text("store", &hook.store) &&
                       object["events"].get(hook.events) == simdjson::SUCCESS &&
                       object["since"].get(hook.since) == simdjson::SUCCESS;
  if (!is_hook) return DataLoss("malformed hook definition: {}", line.substr(0, 100));
  if (object["id"].get(hook.id) != simdjson::SUCCESS) hook.id = 0;
  if (object["delay"].get(hook.delay) != simdjson::SUCCESS) hook.delay = kMinHookDelay;
  return hook;
}

StatusOr<std::string> EventsOfAnswer(std::string_view answer) {
  constexpr std::string_view kOrderMark = "\xef\xbb\xbf";
  if (answer.starts_with(kOrderMark)) answer.remove_prefix(kOrderMark.size());
  simdjson::dom::parser parser;
  std::string events;
  for (std::size_t number = 1; !answer.empty(); ++number) {
    std::string_view line = TakeLine(&answer);
    line = line.substr(0, line.find_last_not_of(" \t\r") + 1);
    if (line.empty()) continue;
    if (parser.parse(line).get_object().error() != simdjson::SUCCESS) {
      return InvalidArgument("line {} of the response is not a JSON object", number);
    }
    events.append(line).push_back('\n');
  }
  return events;
}

std::string EncodeReplay(const Replay& replay) {
  return fmt::format("{{\"from\":{},\"to\":{}}}\n", replay.first, replay.limit);
}

StatusOr<Replay> DecodeReplay(std::string_view line) {
  simdjson::dom::parser parser;
  const auto object = parser.parse(line);
  Replay replay;
  if (object["from"].get(replay.first) != simdjson::SUCCESS ||
      object["to"].get(replay.limit) != simdjson::SUCCESS) {
    return DataLoss("malformed replay record: {}", line.substr(0, 100));
  }
  return replay;
}

}  // namespace carillon
