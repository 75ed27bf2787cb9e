#include "server/members/collector_reports.h"

#include <simdjson.h>

#include <algorithm>
#include <charconv>
#include <set>
#include <tuple>
#include <utility>

#include "base/model/problem_table.h"
#include "base/text/controls.h"
#include "base/text/json_writer.h"
#include "base/text/split.h"
#include "base/text/units.h"
#include "base/time/clock_correction.h"
#include "ring/report/collector_status.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxCollectorNameBytes = 300;
constexpr char kListCollectors[] = "carillon collector status --all";

template <typename T>
T ValueAt(simdjson::dom::element element, std::string_view pointer) {
  T value{};
  return element.at_pointer(pointer).get(value) == simdjson::SUCCESS ? value : T{};
}

std::string StringAt(simdjson::dom::element element, std::string_view pointer) {
  return std::string(ValueAt<std::string_view>(element, pointer));
}

// Those about the agent's sources, or all others.
ClusterProblems ProblemsIn(simdjson::dom::element report, std::string_view collector,
                           bool of_sources) {
  constexpr std::size_t kMaxProblems = 8;
  ClusterProblems problems;
  simdjson::dom::array entries;
  if (report["problems"].get(entries) != simdjson::SUCCESS) return problems;
  for (const simdjson::dom::element entry : entries) {
    const std::string text = StringAt(entry, "/text");
    if (text.empty() || problems.size() == kMaxProblems) continue;
    if ((StringAt(entry, "/kind") == kSourceUnreadable) != of_sources) continue;
    problems.push_back({.kind = of_sources ? KnownKind(kSourceUnreadable) : KnownKind("collector"),
                        .severity = SeverityNamed(StringAt(entry, "/severity")),
                        .text = fmt::format("on the collector {}, {}", collector, text),
                        .next = StringAt(entry, "/next")});
  }
  return problems;
}

// The advice that follows from the numbers in a report.
ClusterProblems AdviceIn(simdjson::dom::element report, std::string_view name) {
  ClusterProblems advice;
  const ClockError clock{.ahead_seconds = ValueAt<double>(report, "/clock/ahead_seconds"),
                         .is_corrected = ValueAt<bool>(report, "/clock/corrected")};
  if (clock.ahead_seconds != 0) {
    advice.push_back({.kind = KnownKind("collector_clock"),
                      .text = fmt::format("on the collector {}, the {}", name, ToString(clock)),
                      .next = "set the clock that is wrong"});
  }
  if (const std::string refusal = StringAt(report, "/spool/refusal"); !refusal.empty()) {
    advice.push_back(
        {.kind = KnownKind("collector_refused"),
         .text = fmt::format("events of the collector {} are refused, and wait in its spool: {}",
                             name, EscapeControls(refusal)),
         .next = kListCollectors});
  }
  if (const auto bytes = ValueAt<std::uint64_t>(report, "/spool/dead_letter_bytes"); bytes > 0) {
    advice.push_back(
        {.kind = KnownKind("dead_letters"),
         .text = fmt::format("the collector {} has {} of dead letters: events that are not stored",
                             name, FormatBytes(bytes)),
         .next = "on its machine, carillon-collector dead list"});
  }
  if (const auto events = ValueAt<std::uint64_t>(report, "/spool/lately_unchecked"); events > 0) {
    advice.push_back(
        {.kind = KnownKind("ids_unchecked"),
         .text = fmt::format("the collector {} has stored {} without a check for duplicates", name,
                             Counted(events, "event")),
         .next = "see the reasons in its metric carillon_collector_dedup_unchecked_total"});
  }
  // An agent behind a collector has only a write key. So its problem is advice, and the remedy is
  // not its own text.
  const std::string stuck = StringAt(report, "/stuck/text");
  if (!stuck.empty() && ValueAt<bool>(report, "/relayed")) {
    advice.push_back({.kind = KnownKind("agent_stuck"),
                      .text = fmt::format("on the agent {}, {}", name, EscapeControls(stuck)),
                      .next = StringAt(report, "/stuck/kind") == "backlog"
                                  ? "raise the quota or limit that the message names; else check "
                                    "the network between the agent and its collectors"
                                  : "free space on the disk of its spool, or repair that disk"});
  }
  return advice;
}

double SecondsIn(Duration time) {
  return std::chrono::duration<double>(time).count();
}

ClusterProblem SilenceProblem(const std::string& name, Duration silence) {
  return {.kind = KnownKind("collector_silent"),
          .text = fmt::format("the collector {} has not reported for {}", name,
                              FormatSeconds(SecondsIn(silence))),
          .next = fmt::format("start it, or carillon collector forget {}", name)};
}

}  // namespace

StatusOr<CollectorReports::Report> CollectorReports::Parse(std::string_view report) {
  constexpr double kMaxUptimeSeconds = 1e9;
  simdjson::dom::parser parser;
  simdjson::dom::element json;
  const bool is_json = parser.parse(report.data(), report.size()).get(json) == simdjson::SUCCESS;
  const std::string name = is_json && json.is_object() ? StringAt(json, "/name") : "";
  if (name.empty() || name.size() > kMaxCollectorNameBytes) {
    return InvalidArgument("a collector's report must be a JSON object with a name");
  }
  const std::chrono::duration<double> uptime(
      std::clamp(ValueAt<double>(json, "/uptime_seconds"), 0.0, kMaxUptimeSeconds));
  return Report{.name = name,
                .json = simdjson::minify(json),
                .problems = ProblemsIn(json, name, /*of_sources=*/false),
                .source_problems = ProblemsIn(json, name, /*of_sources=*/true),
                .advice = AdviceIn(json, name),
                .spool_id = StringAt(json, "/spool/id"),
                .uptime = std::chrono::duration_cast<Duration>(uptime),
                .has_stopped = StringAt(json, "/not_ready") == kCollectorStopping,
                .is_forgotten = ValueAt<bool>(json, "/forgotten"),
                .is_relayed = ValueAt<bool>(json, "/relayed"),
                .holds_events = ValueAt<double>(json, "/spool/chunks_waiting") > 0 ||
                                ValueAt<double>(json, "/spool/dead_letter_bytes") > 0,
                .has_waiting_chunks = ValueAt<double>(json, "/spool/chunks_waiting") > 0,
                .needs_deletions_to_wait = ValueAt<double>(json, "/spool/dead_letter_bytes") >
                                           ValueAt<double>(json, "/spool/refillable_bytes"),
                .has_dead_letters = ValueAt<double>(json, "/spool/dead_letter_bytes") > 0,
                .heard = {},
                .process_id = StringAt(json, "/process_id"),
                .writer = ValueAt<std::uint64_t>(json, "/writer")};
}

Status CollectorReports::Hear(std::string_view report, Instant now) {
  if (report.size() > kMaxReportBytes) {
    return InvalidArgument("the collector's report has {} bytes; the limit is {}", report.size(),
                           kMaxReportBytes);
  }
  ASSIGN_OR_RETURN(Report parsed, Parse(report));
  parsed.heard = now;
  const std::lock_guard lock(mutex_);
  return Take(std::move(parsed), now);
}

Status CollectorReports::Take(Report report, Instant now) {
  // Behind a load balancer, an agent's goodbye can overtake its last report.
  const auto is_newer = [](const Report& a, const Report& b) {
    constexpr Duration kRelayDelay = std::chrono::seconds(3);
    const bool are_close = std::chrono::abs(a.heard - b.heard) < kRelayDelay &&
                           std::chrono::abs(a.uptime - b.uptime) < kRelayDelay;
    return a.is_relayed && b.is_relayed && are_close && a.uptime != b.uptime ? a.uptime > b.uptime
                                                                             : a.heard > b.heard;
  };
  const Key key(report.name, report.spool_id, report.process_id);
  report.spool_used_since = report.heard - report.uptime;
  if (!EraseReplaced(&report)) return OkStatus();
  const auto known = reports_.find(key);
  if (known == reports_.end()) {
    if (reports_.size() >= kMaxCollectors && !MakeRoom(report, now)) {
      return ResourceExhausted("too many collectors: the limit is {}", kMaxCollectors);
    }
    ++changes_;
  } else if (is_newer(known->second, report)) {
    return OkStatus();
  } else if (known->second.has_stopped != report.has_stopped ||
             known->second.is_forgotten != report.is_forgotten) {
    ++changes_;
  }
  reports_[key] = std::move(report);
  return OkStatus();
}

// Of two processes with one name, the later replaces the earlier unless both ran at once. A restart
// replaces no collector with another spool that ran beside an earlier start.
bool CollectorReports::EraseReplaced(Report* report) {
  const auto replaces = [](const Report& later, const Report& earlier) {
    constexpr Duration kMaxDelay = std::chrono::seconds(5);  // of a report through a collector
    const Instant since =
        later.spool_id == earlier.spool_id ? later.heard - later.uptime : later.spool_used_since;
    return earlier.heard < later.heard &&
           (later.is_forgotten || earlier.heard <= since + kMaxDelay);
  };
  const auto first = [&] { return reports_.lower_bound(Key(report->name, "", "")); };
  const auto has_name = [&](auto at) {
    return at != reports_.end() && at->second.name == report->name;
  };
  for (auto at = first(); has_name(at); ++at) {
    const Report& known = at->second;
    if (known.spool_id != report->spool_id || known.is_forgotten || report->is_forgotten) continue;
    report->spool_used_since = std::min(report->spool_used_since, known.spool_used_since);
  }
  for (auto at = first(); has_name(at);) {
    const Report& known = at->second;
    const bool is_same =
        known.spool_id == report->spool_id && known.process_id == report->process_id;
    if (!is_same && replaces(known, *report)) return false;
    const bool is_replaced = !is_same && replaces(*report, known);
    if (is_replaced) report->former_writer = known.writer;
    if (is_same && report->former_writer == 0) report->former_writer = known.former_writer;
    at = is_replaced ? reports_.erase(at) : std::next(at);
  }
  return true;
}

// Removes the oldest report that is not shown, or else the oldest of all if it is not current.
bool CollectorReports::MakeRoom(const Report& report, Instant now) {
  const std::vector<const Report*> shown = Shown(now);
  const std::set<const Report*> is_shown(shown.begin(), shown.end());
  const auto least = std::ranges::min_element(reports_, {}, [&](const auto& one) {
    return std::tuple(is_shown.contains(&one.second), !one.second.is_relayed, one.second.heard);
  });
  const Report& old = least->second;
  const bool is_needed =
      old.heard >= report.heard || (is_shown.contains(&old) && IsCurrent(old, now));
  const bool is_other_rank = is_shown.contains(&old) && old.is_relayed != report.is_relayed;
  if (is_other_rank ? report.is_relayed : is_needed) return false;
  reports_.erase(least);
  return true;
}

std::string CollectorReports::Encode(Instant now, std::size_t max_bytes) const {
  const std::lock_guard lock(mutex_);
  std::vector<const Report*> reports;
  for (const auto& [key, report] : reports_) {
    if (now - report.heard <= kKept) reports.push_back(&report);
  }
  std::sort(reports.begin(), reports.end(), [](const Report* a, const Report* b) {
    return std::pair(!a->is_relayed, a->heard) > std::pair(!b->is_relayed, b->heard);
  });
  std::string lines;
  for (const Report* report : reports) {
    // Rounded up, so that a report does not get younger as it passes between nodes.
    const auto age =
        std::chrono::ceil<std::chrono::milliseconds>(std::max(now - report->heard, Duration(0)));
    const std::string line = fmt::format("{} {}\n", age.count(), report->json);
    if (lines.size() + line.size() <= max_bytes) lines += line;
  }
  return lines;
}

void CollectorReports::Merge(std::string_view lines, Instant at) {
  while (!lines.empty()) {
    const std::string_view line = TakeLine(&lines);
    std::uint32_t age_ms = 0;  // enough for kKept
    const auto [end, error] = std::from_chars(line.data(), line.data() + line.size(), age_ms);
    const std::chrono::milliseconds age(age_ms);
    if (error != std::errc() || age > kKept) continue;
    StatusOr<Report> parsed = Parse(line.substr(static_cast<std::size_t>(end - line.data())));
    if (!parsed.ok()) continue;
    parsed->heard = at - age;
    const std::lock_guard lock(mutex_);
    (void)Take(*std::move(parsed), at);  // without room, the running collectors stay
  }
}

void CollectorReports::HandleExchanged(Instant at) {
  const std::lock_guard lock(mutex_);
  if (!exchanged_ || at - *exchanged_ > kCollectorSilence) exchanging_since_ = at;
  exchanged_ = std::max(at, exchanged_.value_or(at));
  changes_ +=
      std::erase_if(reports_, [at](const auto& one) { return at - one.second.heard > kKept; });
}

std::uint64_t CollectorReports::changes() const {
  const std::lock_guard lock(mutex_);
  return changes_;
}

std::vector<const CollectorReports::Report*> CollectorReports::Shown(Instant now) const {
  // A report is up to a second old when it is sent, so a start seems later than it was. A copied
  // spool has the same id, but its collector reports after the other's start.
  std::map<std::string_view, const Report*> newest_of_spool;
  for (const auto& [key, report] : reports_) {
    const Report*& newest = newest_of_spool[report.spool_id];
    if (newest == nullptr || newest->heard < report.heard) newest = &report;
  }
  std::vector<const Report*> shown;
  for (const auto& [key, report] : reports_) {
    const Report* const newest = newest_of_spool.at(report.spool_id);
    const bool is_replaced = !report.spool_id.empty() && newest != &report &&
                             report.heard <= newest->heard - newest->uptime;
    const bool is_brief = report.has_stopped && !report.holds_events;
    if (report.is_forgotten || is_replaced) continue;
    if (now - report.heard <= (is_brief ? kShownAfterStop : kKept)) shown.push_back(&report);
  }
  return shown;
}

bool CollectorReports::IsCurrent(const Report& report, Instant now) {
  constexpr Duration kCurrent = std::chrono::seconds(30);
  return !report.has_stopped && now - report.heard <= kCurrent;
}

bool CollectorReports::IsSilent(const Report& report) const {
  return exchanged_ && !report.has_stopped &&
         *exchanged_ - std::max(report.heard, exchanging_since_) > kCollectorSilence;
}

std::string CollectorReports::Json(Instant now) const {
  const std::lock_guard lock(mutex_);
  std::string out = "[";
  for (const Report* report : Shown(now)) {
    JsonWriter age;
    age.BeginObject().Key("heard_seconds_ago");
    age.Decimal(SecondsIn(std::max(now - report->heard, Duration(0))));
    // The report goes on where this object ends.
    std::string head = age.EndObject().Take();
    head.back() = ',';
    out += fmt::format("{}{}{}", out.size() > 1 ? ",\n" : "", head,
                       std::string_view(report->json).substr(1));
  }
  return out + "]";
}

ClusterProblems CollectorReports::Problems(Instant now) const {
  const std::lock_guard lock(mutex_);
  ClusterProblems problems;
  for (const Report* report : Shown(now)) {
    if (!IsCurrent(*report, now)) continue;
    problems.insert(problems.end(), report->problems.begin(), report->problems.end());
  }
  return problems;
}

ClusterProblems CollectorReports::Advice(Instant now) const {
  const std::lock_guard lock(mutex_);
  ClusterProblems problems;
  std::size_t silent = 0;
  std::size_t unreadable = 0;
  std::map<std::string, std::size_t> advised;  // by kind
  for (const Report* report : Shown(now)) {
    if (IsSilent(*report) && ++silent <= kMaxNamed) {
      problems.push_back(SilenceProblem(report->name, now - report->heard));
    }
    const ClusterProblems& of_sources = report->source_problems;
    if (IsCurrent(*report, now) && !of_sources.empty() && ++unreadable <= kMaxNamed) {
      problems.insert(problems.end(), of_sources.begin(), of_sources.end());
    }
    if (!IsCurrent(*report, now)) continue;
    for (const ClusterProblem& advice : report->advice) {
      if (++advised[advice.kind.name()] <= kMaxNamed) problems.push_back(advice);
    }
  }
  const auto count_rest = [&problems](const ProblemKind& kind, std::size_t all,
                                      std::string_view what) {
    if (all <= kMaxNamed) return;
    problems.push_back({.kind = kind,
                        .severity = Severity::kInfo,
                        .text = fmt::format("{} collectors in all {}", all, what),
                        .next = kListCollectors});
  };
  count_rest(KnownKind("collector_silent"), silent, "do not report");
  count_rest(KnownKind(kSourceUnreadable), unreadable, "cannot read a source");
  count_rest(KnownKind("collector_clock"), advised["collector_clock"], "have a wrong clock");
  count_rest(KnownKind("collector_refused"), advised["collector_refused"], "have refused events");
  count_rest(KnownKind("ids_unchecked"), advised["ids_unchecked"], "have stored unchecked events");
  count_rest(KnownKind("agent_stuck"), advised["agent_stuck"], "do not pass their events on");
  count_rest(KnownKind("dead_letters"), advised["dead_letters"], "have dead letters");
  return problems;
}

std::map<std::uint64_t, std::string> CollectorReports::NamesOfWriters() const {
  const std::lock_guard lock(mutex_);
  std::map<std::uint64_t, std::string> names;
  for (const auto& [key, report] : reports_) {
    if (report.is_relayed) continue;  // it is no writer, whatever it claims
    for (const std::uint64_t writer : {report.writer, report.former_writer}) {
      if (writer != 0) names[writer] = report.name;
    }
  }
  return names;
}

std::vector<std::string> CollectorReports::Absent(Instant now) const {
  const std::lock_guard lock(mutex_);
  std::vector<std::string> names;
  for (const Report* report : Shown(now)) {
    const bool is_absent = IsSilent(*report) || report->needs_deletions_to_wait ||
                           (report->has_stopped && report->has_waiting_chunks);
    // An agent that sends through a collector uses no dictionary, and puts no chunk itself.
    if (is_absent && !report->is_relayed) names.push_back(report->name);
  }
  return names;
}

bool CollectorReports::HasDeadLetters(Instant now) const {
  const std::lock_guard lock(mutex_);
  return std::ranges::any_of(Shown(now), &Report::has_dead_letters);
}

std::map<std::string, double> CollectorReports::SilentSeconds(Instant now) const {
  const std::lock_guard lock(mutex_);
  std::map<std::string, double> seconds;
  for (const Report* report : Shown(now)) {
    if (!IsSilent(*report)) continue;
    seconds[report->name] = SecondsIn(now - report->heard);
  }
  return seconds;
}

std::map<std::string, double> CollectorReports::SourceErrorCounts(Instant now) const {
  const std::lock_guard lock(mutex_);
  std::map<std::string, double> counts;
  for (const Report* report : Shown(now)) {
    if (!IsCurrent(*report, now) || report->source_problems.empty()) continue;
    counts[report->name] = static_cast<double>(report->source_problems.size());
  }
  return counts;
}

}  // namespace carillon
