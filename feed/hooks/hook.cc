#include "feed/hooks/hook.h"

#include <algorithm>
#include <ranges>

#include <fmt/ranges.h>
#include <simdjson.h>

#include "base/ingest/json_document.h"
#include "base/model/epoch_set.h"
#include "base/text/json_writer.h"
#include "base/text/split.h"
#include "feed/hooks/allowed_hosts.h"
#include "feed/json_fields.h"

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

std::string HookQuery(std::uint64_t epoch, HookMark mark, const HookLack& lack,
                      const BucketEdges& edges) {
  std::string query = fmt::format("epoch={}", epoch);
  if (mark != HookMark::kNew) query += mark == HookMark::kLate ? "&late=1" : "&replay=1";
  if (lack.lost != 0) query += fmt::format("&lost={}", lack.lost);
  if (!lack.without.empty()) {
    query += fmt::format("&without={}",
                         fmt::join(lack.without | std::views::take(kMaxNamesInQuery), ","));
  }
  if (!lack.without.empty() || !edges.LossesIn(EpochsFrom(epoch, epoch + 1)).empty()) {
    query += "&partial=1";
  }
  return query;
}

bool MaySealResults(const Hook& hook, const std::vector<Hook>& hooks) {
  if (hook.store.empty()) return false;
  std::vector<std::string> reached = {hook.StoreBucket()};
  for (std::size_t i = 0; i < reached.size(); ++i) {
    for (const Hook& next : hooks) {
      if (next.bucket != reached[i] || next.store.empty()) continue;
      if (!std::ranges::contains(reached, next.StoreBucket()))
        reached.push_back(next.StoreBucket());
    }
  }
  return !std::ranges::contains(reached, hook.bucket);
}

Status Validate(const Hook& hook) {
  RETURN_IF_ERROR(CheckName("hook", hook.name));
  RETURN_IF_ERROR(CheckName("bucket", hook.bucket));
  if (!hook.types.empty()) RETURN_IF_ERROR(CheckNameList("type", hook.types));
  RETURN_IF_ERROR(ParseUrlOrigin(hook.url).status());
  if (hook.delay < kMinHookDelay || hook.delay > kMaxHookDelay) {
    return InvalidArgument("a hook's delay must be {} to {} seconds", kMinHookDelay, kMaxHookDelay);
  }
  if (hook.parallel > kMaxHookParallel) {
    return InvalidArgument("a hook can make 1 to {} parallel calls on each node", kMaxHookParallel);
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
  if (hook.all_nodes()) json.Field("parallel", hook.parallel);
  return json.EndObject().Take() + "\n";
}

StatusOr<Hook> DecodeHook(std::string_view line) {
  simdjson::dom::parser parser;
  JsonFields fields(parser.parse(line));
  Hook hook{.name = fields.Text("name"),
            .url = fields.Text("url"),
            .bucket = fields.Text("bucket"),
            .types = fields.Text("types"),
            .events = fields.Get<bool>("events"),
            .store = fields.Text("store"),
            .since = fields.Number("since"),
            .id = fields.GetOr<std::uint64_t>("id", 0),
            .delay = fields.GetOr("delay", kMinHookDelay),
            .parallel = fields.NumberOrZero("parallel")};
  if (!fields.ok()) return DataLoss("malformed hook definition: {}", line.substr(0, 100));
  return hook;
}

StatusOr<std::string> EventsOfAnswer(std::string_view answer) {
  constexpr std::string_view kOrderMark = "\xef\xbb\xbf";
  if (answer.starts_with(kOrderMark)) answer.remove_prefix(kOrderMark.size());
  JsonDocument document;
  std::string events;
  for (std::size_t number = 1; !answer.empty(); ++number) {
    std::string_view line = TakeLine(&answer);
    line = line.substr(0, line.find_last_not_of(" \t\r") + 1);
    if (line.empty()) continue;
    if (!document.Parse(line).ok() || !document.root().IsObject()) {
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
  JsonFields fields(parser.parse(line));
  const Replay replay{.first = fields.Number("from"), .limit = fields.Number("to")};
  if (!fields.ok())
    return DataLoss("malformed record of a hook's replay request: {}", line.substr(0, 100));
  return replay;
}

}  // namespace carillon
