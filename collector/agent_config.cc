#include "collector/agent_config.h"

#include <filesystem>
#include <functional>
#include <set>

#include "base/model/chunk_key.h"
#include "collector/tail/tail_paths.h"
#include "collector/toml_table.h"

namespace carillon {
namespace {

constexpr std::string_view kTail = "tail";
constexpr std::string_view kJournal = "journal";
constexpr std::string_view kHost = "host";
constexpr std::int64_t kMostEverySeconds = 3600;
constexpr std::size_t kMaxPatterns = 100;

// One of two words: `yes` sets `out`.
auto Choice(const char* yes, const char* no, std::function<void(bool)> set) {
  return [yes, no, set = std::move(set)](const toml::node& node) -> Status {
    const std::string word = node.value_or<std::string>("");
    if (word != yes && word != no) return InvalidArgument("want '{}' or '{}'", yes, no);
    set(word == yes);
    return OkStatus();
  };
}

Status ReadPaths(const toml::node& node, std::vector<std::string>* paths) {
  if (const auto one = node.value_exact<std::string>()) {
    paths->push_back(*one);
  } else if (const toml::array* array = node.as_array()) {
    for (const toml::node& element : *array) {
      RETURN_IF_ERROR(TextOf(&paths->emplace_back())(element));
    }
  }
  if (paths->empty() || paths->size() > kMaxPatterns) {
    return InvalidArgument("want a path, or an array of 1..{} paths", kMaxPatterns);
  }
  for (const std::string& path : *paths) {
    if (!path.starts_with('/')) return InvalidArgument("'{}' is not an absolute path", path);
  }
  return OkStatus();
}

Status ReadFormat(const toml::node& node, LineFormat* format) {
  constexpr std::pair<std::string_view, LineFormat> kFormats[] = {
      {"line", LineFormat::kLine},
      {"log", LineFormat::kLog},
      {"json", LineFormat::kJson},
      {"container", LineFormat::kContainer},
      {"container-json", LineFormat::kContainerJson}};
  const std::string word = node.value_or<std::string>("");
  for (const auto& [name, value] : kFormats) {
    if (word != name) continue;
    *format = value;
    return OkStatus();
  }
  return InvalidArgument("want 'json' or 'line', or 'log', 'container', or 'container-json'");
}

Status ReadJoinRule(const toml::node& node, JoinRule* rule) {
  if (const auto pattern = node.value_exact<std::string>()) {
    ASSIGN_OR_RETURN(*rule, JoinRule::OfFirstLine(*pattern));
  } else if (const auto is_on = node.value_exact<bool>()) {
    rule->is_on = *is_on;
  } else {
    return InvalidArgument("want true, false, or the pattern of an event's first line");
  }
  return OkStatus();
}

Status ReadExcluded(const toml::node& node, std::vector<std::string>* excluded) {
  if (const toml::array* array = node.as_array(); array != nullptr && array->empty())
    return OkStatus();
  RETURN_IF_ERROR(TextsOf(excluded, kMaxPatterns)(node));
  for (const std::string& pattern : *excluded) {
    if (!pattern.starts_with('/') && !pattern.starts_with('*')) {
      return InvalidArgument("'{}' can match no path: begin it with / or *", pattern);
    }
    if (pattern.find('{') != pattern.npos) {
      return InvalidArgument("'{}' has braces: list each pattern instead", pattern);
    }
  }
  return OkStatus();
}

// A string that `parse` turns into *out. Sets *is_given.
template <typename Value, typename Parse>
auto ParsedInto(Value* out, Parse parse, bool* is_given) {
  return [=](const toml::node& node) -> Status {
    std::string text;
    RETURN_IF_ERROR(TextOf(&text)(node));
    ASSIGN_OR_RETURN(*out, parse(text));
    *is_given = true;
    return OkStatus();
  };
}

Status ReadTail(const toml::node& node, TailOptions* tail) {
  TimeFormat& times = tail->log.time_format;
  TimeFormat spelling;
  bool has_log_key = false;
  bool has_zone = false;
  std::size_t line_kib = tail->max_line_bytes / 1024;
  RETURN_IF_ERROR(ReadTable(
      kTail, node,
      {{"name", TextOf(&tail->name)},
       {"paths", [tail](const toml::node& value) { return ReadPaths(value, &tail->paths); }},
       {"tenant", TextOf(&tail->tenant)},
       {"stream", TextOf(&tail->stream)},
       {"format", [tail](const toml::node& value) { return ReadFormat(value, &tail->format); }},
       {"pattern", ParsedInto(&tail->log.pattern, LinePattern::Parse, &has_log_key)},
       {"time_format", ParsedInto(&spelling, ParseTimeFormat, &has_log_key)},
       {"zone", ParsedInto(&times.zone, LocalZone::Parse, &has_zone)},
       {"date_order", ParsedInto(&times.order, ParseDateOrder, &has_log_key)},
       {"start", Choice("end", "beginning", [tail](bool end) { tail->from_end = end; })},
       {"multiline", [tail](const toml::node& value) { return ReadJoinRule(value, &tail->join); }},
       {"exclude",
        [tail](const toml::node& value) { return ReadExcluded(value, &tail->excluded); }},
       {"max_line_kib", WholeOf(&line_kib, 1, kMaxTailLineBytes / 1024)}}));
  tail->max_line_bytes = line_kib * 1024;
  times.kind = spelling.kind;
  times.pattern = spelling.pattern;
  if (has_log_key && tail->format != LineFormat::kLog) {
    return InvalidArgument(
        "line {}: tail: pattern, time_format, and date_order need format = \"log\"",
        node.source().begin.line);
  }
  if (has_zone && tail->format != LineFormat::kLog && !IsOfJson(tail->format)) {
    return InvalidArgument("line {}: tail: zone needs the format log, json, or container-json",
                           node.source().begin.line);
  }
  if (tail->join.first_line != nullptr && tail->format == LineFormat::kLog) {
    return InvalidArgument("line {}: tail: with format = \"log\", `pattern` finds the first lines",
                           node.source().begin.line);
  }
  if (tail->paths.empty()) {
    return InvalidArgument("line {}: tail: `paths` is missing", node.source().begin.line);
  }
  if (tail->name.empty()) tail->name = tail->paths.front();
  return OkStatus();
}

Status ReadJournal(const toml::node& node, JournalOptions* journal) {
  return ReadTable(
      kJournal, node,
      {{"tenant", TextOf(&journal->tenant)},
       {"stream", TextOf(&journal->stream)},
       {"directory", TextOf(&journal->directory)},
       {"format", Choice("json", "line", [journal](bool json) { journal->reads_json = json; })},
       {"multiline",
        [journal](const toml::node& value) { return ReadJoinRule(value, &journal->join); }},
       {"start", Choice("end", "beginning", [journal](bool end) { journal->from_end = end; })}});
}

}  // namespace

bool IsAgentKey(std::string_view key) {
  return key == kTail || key == kJournal || key == kHost;
}

Status ReadAgentKey(std::string_view key, const toml::node& value, AgentConfig* agent) {
  if (key == kJournal) return ReadJournal(value, &agent->journal.emplace());
  if (key == kHost) {
    agent->host.every_seconds = 10;
    return ReadTable(kHost, value,
                     {{"every_seconds", WholeOf(&agent->host.every_seconds, 1, kMostEverySeconds,
                                                std::chrono::seconds(1))},
                      {"tenant", TextOf(&agent->host.tenant)},
                      {"stream", TextOf(&agent->host.stream)},
                      {"name", TextOf(&agent->host_name)}});
  }
  const toml::array* tails = value.as_array();
  if (tails == nullptr) {
    return InvalidArgument("line {}: want [[tail]] sections, with double brackets",
                           value.source().begin.line);
  }
  for (const toml::node& tail : *tails)
    RETURN_IF_ERROR(ReadTail(tail, &agent->tails.emplace_back()));
  return OkStatus();
}

TailOptions SimpleTail(const std::string& paths) {
  const std::string path = std::filesystem::absolute(paths).lexically_normal();
  return {.name = path, .paths = {path}};
}

Status CheckAgent(const AgentConfig& agent, const std::string& tenant) {
  if (agent.tails.size() > kMaxTails) {
    return InvalidArgument("the configuration has {} tails, at most {} are allowed",
                           agent.tails.size(), kMaxTails);
  }
  const auto check_tenant = [&](std::string_view what, const std::string& own) {
    const std::string& whose = own.empty() ? tenant : own;
    if (whose.empty()) {
      return InvalidArgument("{}: the events have no tenant: set `tenant` there, or `open`", what);
    }
    return CheckName("tenant", whose);
  };
  std::set<std::string_view> names;
  for (const TailOptions& tail : agent.tails) {
    for (const std::string& path : tail.paths) RETURN_IF_ERROR(CheckPattern(path));
    RETURN_IF_ERROR(check_tenant(fmt::format("tail '{}'", tail.name), tail.tenant));
    if (!names.insert(tail.name).second) {
      return InvalidArgument("tail '{}' is defined twice: give each a name", tail.name);
    }
  }
  if (agent.journal.has_value()) RETURN_IF_ERROR(check_tenant(kJournal, agent.journal->tenant));
  return agent.host.every_seconds == 0 ? OkStatus() : check_tenant("host", agent.host.tenant);
}

}  // namespace carillon
