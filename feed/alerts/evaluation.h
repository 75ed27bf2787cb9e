#pragma once

#include <cstdint>

#include "feed/alerts/alert_state.h"
#include "feed/alerts/anomaly_search.h"
#include "feed/alerts/run_query.h"

// Makes the rows of one evaluation of an alert. Pure but for `run_query`.
namespace carillon {

inline constexpr std::size_t kMaxLabelBytes = 200;  // a longer label is cut

// The names that the columns of a result have as labels and values.
std::vector<std::string> LabelNamesOf(const std::vector<std::string>& columns);

// Converts a query's result to the rows of an alert. Strings and booleans become labels, which
// identify a row; numbers, times, intervals, and `sample` columns become values. Column names are
// changed to valid Alertmanager names, and long strings are cut. If there are too many rows, or two
// with the same labels, the earlier rows are kept and `trouble` is set. `has_sample_labels`: as in
// Alert.
AlertEvaluation EvaluationOf(const QueryRows& rows, bool has_sample_labels = false);

// Returns what an alert on anomalies searches at `now`. Requires: `alert.anomalies`.
AnomalyRequest AnomalyRequestOf(const Alert& alert, const AlertState& state, std::uint64_t now);
// Returns a row for each ongoing change of `report`, and the rows of `state` that have not
// recovered.
AlertEvaluation EvaluationOfAnomalies(const AnomalyReport& report, const AlertState& state);

// Runs the alert's query, or its search for anomalies. An anomaly that is active in `state` is
// still compared with the time before its start. Errors: those of `run_query`.
StatusOr<AlertEvaluation> Evaluate(const Alert& alert, const AlertState& state, std::uint64_t now,
                                   const RunQuery& run_query, const QueryCaller& caller);

// The result of an evaluation that failed.
AlertEvaluation FailedEvaluation(const Status& why);

// The rules by which the names in FROM of a stored alert keep the meaning that they had at its
// creation.
sql::NameRules NameRulesOf(const Alert& alert);

}  // namespace carillon
