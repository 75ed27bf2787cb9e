#include "server/members/collector_reports.h"

#include <simdjson.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/text/json_writer.h"
#include "base/text/split.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxNameBytes = 300;

struct Parsed {
  std::string name;
  std::string json;  // in one line
  ClusterProblems problems;
};

ClusterProblems ProblemsIn(simdjson::dom::object report, std::string_view collector) {
  constexpr std::size_t kMaxProblems = 8;
  ClusterProblems problems;
  simdjson::dom::array entries;
  if (report["problems"].get(entries) != simdjson::SUCCESS) return problems;
  for (const simdjson::dom::element entry : entries) {
    const auto field = [&entry](const char* key) {
      std::string_view text;
      return entry[key].get(text) == simdjson::SUCCESS ? std::string(text) : "";
    };
    if (field("text").empty() || problems.size() == kMaxProblems) continue;
    problems.push_back({.kind = "collector",
                        .severity = SeverityNamed(field("severity")),
                        .text = fmt::format("on the collector {}, {}", collector, field("text")),
                        .next = field("next")});
  }
  return problems;
}

StatusOr<Parsed> Parse(std::string_view report) {
  simdjson::dom::parser parser;
  simdjson::dom::object object;
  std::string_view name;
  if (parser.parse(report.data(), report.size()).get(object) != simdjson::SUCCESS ||
      object["name"].get(name) != simdjson::SUCCESS || name.empty() ||
      name.size() > kMaxNameBytes) {
    return InvalidArgument("a collector's report must be a JSON object with a name");
  }
  return Parsed{.name = std::string(name),
                .json = simdjson::minify(object),
                .problems = ProblemsIn(object, name)};
}

}  // namespace

Status CollectorReports::Hear(std::string_view report, Instant now) {
  if (report.size() > kMaxReportBytes) {
    return InvalidArgument("the collector's report has {} bytes; the limit is {}", report.size(),
                           kMaxReportBytes);
  }
  ASSIGN_OR_RETURN(Parsed parsed, Parse(report));
  const std::lock_guard lock(mutex_);
  std::erase_if(by_name_, [now](const auto& one) { return now - one.second.heard > kKept; });
  if (by_name_.size() >= kMaxCollectors && !by_name_.contains(parsed.name)) {
    return ResourceExhausted("too many collectors: the limit is {}", kMaxCollectors);
  }
  by_name_[parsed.name] = {
      .json = std::move(parsed.json), .problems = std::move(parsed.problems), .heard = now};
  return OkStatus();
}

std::string CollectorReports::Encode(Instant now, std::size_t max_bytes) const {
  const std::lock_guard lock(mutex_);
  std::vector<const Report*> reports;
  for (const auto& [name, report] : by_name_) {
    if (now - report.heard <= kKept) reports.push_back(&report);
  }
  std::sort(reports.begin(), reports.end(),
            [](const Report* a, const Report* b) { return a->heard > b->heard; });
  std::string lines;
  for (const Report* report : reports) {
    const auto age = std::chrono::duration_cast<std::chrono::milliseconds>(now - report->heard);
    const std::string line = fmt::format("{} {}\n", age.count(), report->json);
    if (lines.size() + line.size() <= max_bytes) lines += line;
  }
  return lines;
}

ClusterProblems CollectorReports::Problems(Instant now) const {
  // A collector reports every second. After a longer silence it has stopped, or asks another node.
  constexpr Duration kCurrent = std::chrono::seconds(30);
  const std::lock_guard lock(mutex_);
  ClusterProblems problems;
  for (const auto& [name, report] : by_name_) {
    if (now - report.heard > kCurrent) continue;
    problems.insert(problems.end(), report.problems.begin(), report.problems.end());
  }
  return problems;
}

std::string CollectorsJson(const std::vector<StatusOr<std::string>>& members) {
  struct Newest {
    std::uint64_t age_ms = 0;
    std::string json;
  };
  std::map<std::string, Newest> newest;
  for (const auto& member : members) {
    if (!member.ok()) continue;
    std::string_view lines = *member;
    while (!lines.empty()) {
      const std::string_view line = TakeLine(&lines);
      std::uint64_t age_ms = 0;
      const auto [end, error] = std::from_chars(line.data(), line.data() + line.size(), age_ms);
      if (error != std::errc()) continue;
      auto parsed = Parse(line.substr(static_cast<std::size_t>(end - line.data())));
      if (!parsed.ok()) continue;
      const auto [known, is_new] = newest.try_emplace(parsed->name);
      if (!is_new && known->second.age_ms <= age_ms) continue;
      known->second = {.age_ms = age_ms, .json = std::move(parsed->json)};
    }
  }
  std::string out = "[";
  for (const auto& [name, report] : newest) {
    JsonWriter age;
    age.BeginObject().Key("heard_seconds_ago").Decimal(static_cast<double>(report.age_ms) / 1000);
    // The report goes on where this object ends.
    std::string head = age.EndObject().Take();
    head.back() = ',';
    out += fmt::format("{}{}{}", out.size() > 1 ? ",\n" : "", head,
                       std::string_view(report.json).substr(1));
  }
  return out + "]";
}

}  // namespace carillon
