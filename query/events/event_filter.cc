#include "query/events/event_filter.h"

#include <algorithm>
#include <chrono>

#include <re2/re2.h>

#include "base/reason.h"
#include "query/compute.h"
#include "query/events/event_reader.h"
#include "query/events/scan.h"
#include "query/functions/work_budget.h"
#include "query/parser/sql_reader.h"
#include "query/plan/query_edits.h"

namespace carillon {
namespace {

constexpr std::string_view kSelectOfFilter = "SELECT event FROM events WHERE ";

// Makes the position in a refusal count from the start of the condition.
Status WithinCondition(std::string_view condition, const Status& refusal) {
  const ErrorFacts facts = FactsOf(refusal);
  if (facts.sql_position == 0) return refusal;
  const int location =
      static_cast<int>(facts.sql_position) - 1 - static_cast<int>(kSelectOfFilter.size());
  static const auto* const of_dashboard = new re2::RE2(R"re(^\s*([\w.]+):\s*"?([^:\s"']+))re");
  std::string why = facts.subject;
  std::string field;
  std::string value;
  if (re2::RE2::PartialMatch({condition.data(), condition.size()}, *of_dashboard, &field, &value)) {
    const bool is_number = value.find_first_not_of("0123456789") == std::string::npos;
    why += fmt::format(" (a condition is SQL, not the dashboard's filter: write {0} = {2}{1}{2})",
                       field, value, is_number ? "" : "'");
  }
  return sql::RefuseAt(condition, location, why);
}

StatusOr<std::shared_ptr<const sql::Query>> ParseFilter(const std::string& text, WallTime now) {
  const auto now_us =
      std::chrono::duration_cast<std::chrono::microseconds>(now.time_since_epoch()).count();
  auto parsed = sql::ParseSql(text, {now_us});
  if (!parsed.ok()) return WithinCondition(text.substr(kSelectOfFilter.size()), parsed.status());
  return std::shared_ptr<const sql::Query>(*std::move(parsed));
}

bool IsTimeField(const sql::Column& column) {
  const sql::FieldPath& path = column.path;
  if (column.source != sql::Column::Source::kField || path.parts.size() != 1) return false;
  return std::ranges::any_of(sql::kTimeNames, [&](std::string_view name) {
    return path.folds ? sql::EqualFolded(path.parts[0], name) : path.parts[0] == name;
  });
}

bool ReadsTimeOfEvent(const sql::Query& query, const sql::Expression& expression) {
  using enum sql::Column::Source;
  if (expression.op == sql::Op::kSlot) {
    const sql::Column& column = query.columns[expression.slot];
    return column.source == kTime || column.source == kSecond || column.source == kEpoch ||
           IsTimeField(column);
  }
  // `timestamp IS NULL` asks whether there is a field.
  if (expression.op == sql::Op::kIsNull && expression.arguments[0].op == sql::Op::kSlot) {
    return false;
  }
  return std::ranges::any_of(expression.arguments, [&](const sql::Expression& argument) {
    return ReadsTimeOfEvent(query, argument);
  });
}

}  // namespace

bool HasConditionOnTime(const sql::Query& query) {
  return query.times.has_first() || query.times.limit != sql::TimeRange().limit ||
         std::ranges::any_of(query.conditions, [&](const sql::Expression& condition) {
           return ReadsTimeOfEvent(query, condition);
         });
}

std::function<Status()> TimeLimitOfCondition(const Clock* clock, Duration limit) {
  return [clock, limit, end = clock->Now() + limit] {
    if (clock->Now() < end) return OkStatus();
    return InvalidArgument("the condition takes more than {} s for one chunk; use a query instead",
                           std::chrono::duration_cast<std::chrono::seconds>(limit).count());
  };
}

StatusOr<std::unique_ptr<EventFilter>> EventFilter::Make(const std::string& condition, WallTime now,
                                                         Warn warn) {
  std::string text = std::string(kSelectOfFilter) + condition;
  ASSIGN_OR_RETURN(std::shared_ptr<const sql::Query> query, ParseFilter(text, now));
  if (query->groups || !query->order.empty() || query->wanted_rows() != sql::Query::kNoLimit) {
    return InvalidArgument(
        "expected a condition only, without other SQL clauses; use carillon sql for queries");
  }
  std::unique_ptr<EventFilter> filter(
      new EventFilter(std::move(text), std::move(query), std::move(warn)));
  const std::chrono::microseconds first(filter->query_->times.first);
  const auto start = std::chrono::duration_cast<std::chrono::microseconds>(now.time_since_epoch());
  constexpr std::chrono::seconds kRounding(1);  // of now(), as by date_trunc
  filter->begins_now_ = first >= start - kRounding && first <= start + kRounding;
  return filter;
}

void EventFilter::ReadQuotedNumbersBy(sql::QuotedNumbers rule) {
  const auto query = std::make_shared<sql::Query>(*query_);
  for (sql::Expression& condition : query->conditions) {
    sql::ReplaceParts(&condition, [rule](sql::Expression* part) {
      part->quoted_numbers = rule;
      part->set = nullptr;  // it has today's rule
      return false;
    });
  }
  current_ = query;
}

StatusOr<EpochRange> EventFilter::RangeOr(const EpochRange& usual) const {
  const sql::TimeRange& times = query_->times;
  const bool has_limit = times.limit != sql::TimeRange().limit;
  if (times.has_first()) {
    const EpochRange seconds = sql::SecondsOf(times);
    const Epoch first = std::min(seconds.first, Epoch(kMaxEpoch - 1));
    const Epoch limit = has_limit ? std::min(seconds.limit, Epoch(kMaxEpoch)) : usual.limit;
    return EpochRange{.first = first, .limit = std::max(limit, Epoch(first.value() + 1))};
  }
  if (!HasConditionOnTime(*query_)) return usual;
  return InvalidArgument(
      "the condition is about time, but has no lower time bound: give the start of the range, or "
      "add a bound such as time > '-1d'");
}

StatusOr<sql::Result> EventFilter::Run(const ChunkKey& key, ByteSpan events,
                                       const sql::Limits& limits) const {
  if (present_ != nullptr && WallSeconds(present_->WallNow()) != parsed_at_) {
    // The parser folds now() into constants. The second's end covers all its events so far.
    const std::uint64_t second = WallSeconds(present_->WallNow());
    const WallTime end(std::chrono::seconds(second + 1) - std::chrono::microseconds(1));
    ASSIGN_OR_RETURN(current_, sql::WithPoll(limits.poll, [&] { return ParseFilter(text_, end); }));
    parsed_at_ = second;
  }
  sql::Partial partial(current_.get(), limits);
  sql::Scan scan(current_.get(), &partial);
  RETURN_IF_ERROR(scan.Add(key, events));
  return partial.Finish();
}

StatusOr<Bytes> EventFilter::Choose(const ChunkKey& key, ByteSpan events) const {
  sql::Limits limits;
  if (timer_ != nullptr) limits.poll = TimeLimitOfCondition(timer_, time_limit_);
  sql::WorkScope scope(limits.poll);  // NOLINT(misc-const-correctness): expressions change it
  ASSIGN_OR_RETURN(sql::Result result, Run(key, events, limits));
  RETURN_IF_ERROR(scope.status());
  // A null would keep an event that a deletion is meant for.
  if (scope.has_exceeded()) {
    return InvalidArgument("the condition needs too much work for an event of chunk {}",
                           ToString(key));
  }
  fields_.Add(events, result.warnings.missing_fields().value_or(std::vector<std::uint32_t>()));
  if (warn_) {
    divisions_.Add(events);
    divisions_.Withdraw(&result.warnings);
    const std::vector<std::string> warnings = sql::WarningsOf(result);
    for (const std::string& one : warnings) warn_(fmt::format("in {}: {}", ToString(key), one));
    if (!warnings.empty()) warn_ = nullptr;
  }
  Bytes chosen;
  for (const std::vector<sql::Value>& row : result.rows) {
    chosen += row[0].text;
    chosen += '\n';
  }
  return chosen;
}

std::vector<std::string> EventFilter::UnknownFields(bool is_filtered) const {
  return fields_.has_events() ? fields_.Texts(is_filtered) : std::vector<std::string>();
}

}  // namespace carillon
