#include "feed/alerts/evaluation.h"

#include <algorithm>
#include <set>

#include "base/model/epoch_set.h"
#include "base/text/utf8.h"
#include "feed/alerts/recovery.h"
#include "feed/alerts/samples.h"
#include "feed/alerts/worsening.h"
#include "query/result/too_large.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxRowBytes = 1200;  // so that a state fits into a chunk
constexpr std::size_t kMaxMessageBytes = 500;
constexpr std::size_t kMaxWarnings = 10;
constexpr char kPartialResult[] = "the result is partial: some events cannot be read";

// Valid UTF-8, so that it is the same after it was stored.
std::string CutText(std::string_view text, std::size_t bytes) {
  if (text.size() <= bytes) return RepairUtf8(text);
  while (bytes > 0 && (static_cast<unsigned char>(text[bytes]) & 0xc0) == 0x80) --bytes;
  return RepairUtf8(text.substr(0, bytes)) + "...";
}

std::size_t BytesOf(const AlertRow& row) {
  std::size_t bytes = 0;
  for (const AlertLabels* const members : {&row.labels, &row.values}) {
    for (const auto& [name, value] : *members) bytes += name.size() + value.size();
  }
  return bytes;
}

// Samples share the bytes that the row has left. The end of a long one stays, because the last line
// of a traceback names the exception.
void AddSamples(const AlertLabels& samples, AlertRow* row) {
  constexpr std::size_t kMaxSampleBytes = 500;
  constexpr std::size_t kBytesOfCut = 16;
  if (samples.empty()) return;
  for (const auto& [name, text] : samples) row->values[name].clear();
  const std::size_t left = kMaxRowBytes - std::min(kMaxRowBytes, BytesOf(*row));
  const std::size_t bytes = std::clamp(left / samples.size(), kBytesOfCut, kMaxSampleBytes);
  for (const auto& [name, written] : samples) {
    std::string& text = row->values[name] = RepairUtf8(written);
    if (text.size() <= bytes) continue;
    const std::size_t half = (bytes - std::string_view("...").size()) / 2;
    std::size_t end = text.size() - half;
    while ((static_cast<unsigned char>(text[end]) & 0xc0) == 0x80) ++end;
    text = CutText(text, half) + text.substr(end);
  }
}

void AddRow(AlertRow row, AlertEvaluation* evaluation) {
  std::vector<AlertRow>& rows = evaluation->rows;
  if (rows.size() == kMaxAlertRows) {
    evaluation->trouble = fmt::format(
        "the result has more than {} rows: group more coarsely, or add LIMIT", kMaxAlertRows);
  } else if (BytesOf(row) > kMaxRowBytes) {
    evaluation->trouble =
        fmt::format("a row has more than {} bytes: select fewer columns", kMaxRowBytes);
  } else if (std::ranges::find(rows, row.labels, &AlertRow::labels) != rows.end()) {
    evaluation->trouble =
        "two rows have the same labels: group by the labels, or write status::text to make a "
        "label of a number";
  } else {
    rows.push_back(std::move(row));
  }
}

void AddWarnings(const std::vector<std::string>& warnings, AlertEvaluation* evaluation) {
  for (const std::string& warning : warnings) {
    if (evaluation->warnings.size() == kMaxWarnings) return;
    evaluation->warnings.push_back(CutText(warning, kMaxMessageBytes));
  }
}

// Where the screen of an alert on anomalies begins. It stays before the start of a change, or else
// the new level would soon be the usual one, and the recovery a change.
std::uint64_t ScreenStartOf(const AlertState& state, std::uint64_t now) {
  constexpr std::uint64_t kScreen = 15 * 60;
  std::uint64_t from = now - std::min(now, kScreen);
  const auto include = [&](const AlertInstance& instance) {
    if (instance.is_failure()) return;
    // A start that lies long before its discovery is only the edge of that round's window.
    const std::uint64_t found_at = instance.active_at;
    const std::uint64_t start =
        std::clamp(instance.row.Start(), found_at - std::min(found_at, kScreen), found_at);
    if (start + kLongestRateChange >= now) from = std::min(from, start);
  };
  for (const AlertInstance& instance : state.instances) include(instance);
  for (const AlertChange& change : state.changes) {
    if (change.instance.resolved_at + kHourSeconds + kScreen > now) include(change.instance);
  }
  return from;
}

// Whether it is the end of events that were new themselves, such as those of an error.
bool EndsNewEvents(const AnomalyReport& report, const AnomalyReport::Finding& finding) {
  return !finding.change.rises() &&
         std::ranges::any_of(report.findings, [&](const AnomalyReport::Finding& one) {
           return one.series == finding.series && one.change.measure == Measure::kCount &&
                  one.change.kind == LevelChange::Kind::kNew;
         });
}

// The first events of a bucket are no anomaly, and neither are those that a filter selects of them.
Status ExcuseBeginning(const std::string& bucket, const RunQuery& run, const QueryCaller& caller,
                       AnomalyReport* report) {
  constexpr std::uint64_t kMargin = 120;  // not all types begin in the same second
  for (auto finding = report->findings.begin(); finding != report->findings.end(); ++finding) {
    const auto& [series, change] = *finding;
    if (series || change.measure != Measure::kCount || change.kind != LevelChange::Kind::kNew ||
        change.began_earlier)
      continue;
    const std::uint64_t start = report->SecondOf(change.first);
    ASSIGN_OR_RETURN(
        const QueryRows before,
        run(fmt::format(
                "SELECT count(*) FROM \"{}\" WHERE epoch >= {} AND epoch < {} HAVING count(*) > 0",
                bucket, report->window.first, start - std::min(start, kMargin)),
            {}, caller));
    if (before.result.rows.empty()) {
      report->findings.erase(finding);
      break;
    }
  }
  return OkStatus();
}

AlertRow RowOfFinding(const AnomalyReport& report, const AnomalyReport::Finding& finding) {
  const LevelChange& change = finding.change;
  AlertRow row{.labels = {{"measure", std::string(ToString(change.measure))},
                          {"kind", change.rises() ? "up" : "down"}},
               .values = {{"usual", fmt::format("{:.4g}", change.usual)},
                          {"level", fmt::format("{:.4g}", change.level)},
                          {"start", std::to_string(report.SecondOf(change.first))}}};
  if (finding.series) row.labels["series"] = SeriesLabelOf(*finding.series);
  if (change.measure == Measure::kDuration && !report.duration_unit.empty()) {
    row.values["unit"] = report.duration_unit;
  }
  return row;
}

// If the rows are too many, those of all events are kept, and the further rows of series go first.
void AddAnomalyRows(const AnomalyReport& report, const AlertState& state,
                    AlertEvaluation* evaluation) {
  std::vector<AlertRow> rows;
  std::vector<AlertRow> further;
  for (const AnomalyReport::Finding& finding : report.findings) {
    if (!finding.change.is_ongoing || EndsNewEvents(report, finding)) continue;
    AlertRow row = RowOfFinding(report, finding);
    if (std::ranges::find(rows, row.labels, &AlertRow::labels) != rows.end()) continue;
    if (std::optional<AlertRow> worse = WorseRowOf(report, finding, state, &row)) {
      (finding.series ? further : rows).push_back(*std::move(worse));
    }
    rows.push_back(std::move(row));
  }
  if (rows.size() > kMaxAlertRows) {
    std::ranges::stable_sort(rows, {},
                             [](const AlertRow& row) { return row.labels.contains("series"); });
  }
  for (AlertRow& row : rows) AddRow(std::move(row), evaluation);
  const auto add_if_room = [&](AlertRow* row) {
    if (evaluation->rows.size() < kMaxAlertRows) AddRow(std::move(*row), evaluation);
  };
  std::vector<AlertRow> found = evaluation->rows;
  found.insert(found.end(), further.begin(), further.end());
  for (AlertRow& row : UnrecoveredRows(report, state, found)) add_if_room(&row);
  for (AlertRow& row : further) add_if_room(&row);
}

bool IsRowOfErrors(const AlertRow& row) {
  return row.Label("measure") == ToString(Measure::kErrors);
}

void AddErrorSamples(const ErrorSamples& samples, AlertEvaluation* evaluation) {
  AlertLabels by_label;
  for (const auto& [name, text] : samples) by_label[name ? SeriesLabelOf(*name) : ""] = text;
  for (AlertRow& row : evaluation->rows) {
    if (IsRowOfErrors(row)) AddSamples({{"sample", by_label[row.Label("series")]}}, &row);
  }
}

StatusOr<QueryRows> RunAlertQuery(const Alert& alert, const RunQuery& run, QueryCaller caller) {
  StatusOr<QueryRows> rows = run(alert.sql, {}, caller);
  if (!alert.may_estimate || !sql::LacksMemory(rows.status())) return rows;
  caller.estimates = true;
  return run(alert.sql, {}, caller);
}

}  // namespace

// Alertmanager takes [a-zA-Z_][a-zA-Z0-9_]*. The node sets the names that are taken from the start.
std::vector<std::string> LabelNamesOf(const std::vector<std::string>& columns) {
  constexpr std::size_t kMaxNameBytes = 64;
  std::set<std::string> taken = {"alertname"};
  std::vector<std::string> names;
  for (const std::string& column : columns) {
    std::string name = column.substr(0, kMaxNameBytes);
    const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
    const auto is_unfit = [&](char c) {
      return !is_digit(c) && (c < 'a' || c > 'z') && (c < 'A' || c > 'Z');
    };
    std::ranges::replace_if(name, is_unfit, '_');
    if (name.empty() || is_digit(name.front())) name.insert(0, 1, '_');
    std::string unique = name;
    for (int i = 2; !taken.insert(unique).second; ++i) unique = fmt::format("{}_{}", name, i);
    names.push_back(std::move(unique));
  }
  return names;
}

AnomalyRequest AnomalyRequestOf(const Alert& alert, const AlertState& state, std::uint64_t now) {
  constexpr std::uint64_t kStep = 15;
  return {.source = *alert.anomalies, .from = ScreenStartOf(state, now), .to = now, .step = kStep};
}

AlertEvaluation EvaluationOfAnomalies(const AnomalyReport& report, const AlertState& state) {
  AlertEvaluation evaluation;
  AddAnomalyRows(report, state, &evaluation);
  for (const Measure measure : kMeasures) {
    const std::string_view why =
        report.series.front().verdict.not_judged[static_cast<std::size_t>(measure)];
    if (why.empty()) continue;
    evaluation.warnings.push_back(fmt::format("{} not evaluated: {}", ToString(measure), why));
  }
  if (report.series_left_out > 0) {
    evaluation.warnings.push_back(
        fmt::format("only the {} largest series are evaluated", kMaxAnomalySeries));
  }
  AddWarnings(report.warnings, &evaluation);
  if (report.is_partial) evaluation.trouble = kPartialResult;
  return evaluation;
}

AlertEvaluation EvaluationOf(const QueryRows& rows, bool has_sample_labels) {
  AlertEvaluation evaluation;
  const std::vector<std::string> names = LabelNamesOf(rows.result.names);
  for (std::size_t i = 0; !has_sample_labels && i < names.size(); ++i) {
    if (IsSampleColumn(rows.result.names[i])) evaluation.sample_names.push_back(names[i]);
  }
  const std::size_t count = std::min(rows.result.rows.size(), kMaxAlertRows + 1);
  for (const std::vector<sql::Value>& values : std::span(rows.result.rows).first(count)) {
    AlertRow row;
    AlertLabels samples;
    for (std::size_t i = 0; i < values.size(); ++i) {
      std::string text;
      sql::AppendText(values[i], &text);
      if (text.empty()) continue;  // to Alertmanager, an empty label is none
      const sql::Kind kind = values[i].kind;
      const bool is_label =
          kind == sql::Kind::kText || kind == sql::Kind::kJson || kind == sql::Kind::kBool;
      if (!has_sample_labels && IsSampleColumn(rows.result.names[i])) {
        samples[names[i]] = std::move(text);
      } else {
        (is_label ? row.labels : row.values)[names[i]] = CutText(text, kMaxLabelBytes);
      }
    }
    AddSamples(samples, &row);
    AddRow(std::move(row), &evaluation);
  }
  AddWarnings(rows.warnings, &evaluation);
  if (rows.is_partial) evaluation.trouble = kPartialResult;
  return evaluation;
}

StatusOr<AlertEvaluation> Evaluate(const Alert& alert, const AlertState& state, std::uint64_t now,
                                   const RunQuery& run_query, const QueryCaller& caller) {
  if (!alert.anomalies) {
    ASSIGN_OR_RETURN(const QueryRows rows, RunAlertQuery(alert, run_query, caller));
    AlertEvaluation evaluation = EvaluationOf(rows, alert.has_sample_labels);
    evaluation.advice =
        ChangingLabelWarnings(alert, LabelNamesOf(rows.result.names), evaluation.rows, state);
    AddWarnings(evaluation.advice, &evaluation);
    return evaluation;
  }
  const AnomalyRequest request = AnomalyRequestOf(alert, state, now);
  ASSIGN_OR_RETURN(AnomalyReport report, FindAnomalies(request, now, run_query, caller));
  RETURN_IF_ERROR(ExcuseBeginning(alert.anomalies->bucket, run_query, caller, &report));
  // What a filter selects may end for good, as a series may.
  AlertState known = state;
  std::erase_if(known.instances, [&](const AlertInstance& one) {
    return !alert.anomalies->where.empty() && one.active_at + kLongestAnomaly < now;
  });
  AlertEvaluation evaluation = EvaluationOfAnomalies(report, known);
  if (std::ranges::any_of(evaluation.rows, IsRowOfErrors)) {
    // An alert without `types` sends no log lines, but its receiver may have come to expect the
    // key. An alarm without a sample is better than none.
    ErrorSamples samples;
    if (alert.types)
      samples =
          ReadErrorSamples(*alert.anomalies, report, run_query, caller).value_or(ErrorSamples());
    AddErrorSamples(samples, &evaluation);
  }
  return evaluation;
}

AlertEvaluation FailedEvaluation(const Status& why) {
  return {.trouble = CutText(ToString(why), kMaxMessageBytes)};
}

sql::NameRules NameRulesOf(const Alert& alert) {
  if (alert.anomalies) return {.prefers_buckets = true};
  if (!alert.types) {
    return {.known_buckets = alert.buckets, .takes_unknown_as_type = true, .may_see_types = false};
  }
  // A type must not take the place of a view that was removed.
  const auto on_type = [types = *alert.types](const std::string& name) {
    return std::ranges::count(types, name) > 0 ? OkStatus()
                                               : NotFound("no bucket or view '{}'", name);
  };
  return {.known_types = *alert.types,
          .known_buckets = alert.buckets,
          .prefers_buckets = true,
          .on_type = on_type};
}

}  // namespace carillon
