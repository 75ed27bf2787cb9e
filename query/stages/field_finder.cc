#include "query/stages/field_finder.h"

#include <algorithm>
#include <memory>
#include <span>

#include "query/events/log_columns.h"
#include "query/plan/query_edits.h"
#include "query/stages/stages.h"

namespace carillon::sql {
namespace {

// The newest events of `table`. Its time range and its conditions select the whole table.
StatusOr<Query> SampleQueryOf(const FieldFinder::Events& table) {
  const auto find_types = [&](const TableName& from) -> std::optional<TypeTable> {
    if (table.second.empty()) return std::nullopt;
    return TypeTable{.name = from.name, .bucket = table.first, .types = table.second};
  };
  const std::string text =
      fmt::format("SELECT event FROM sampled WHERE epoch >= 0 ORDER BY time DESC LIMIT {}",
                  FieldFinder::kSampleEvents);
  ASSIGN_OR_RETURN(const auto parsed, ParseSql(text, {.find_types = find_types}));
  Query query = *parsed;
  query.bucket = table.first;
  return query;
}

}  // namespace

StatusOr<Result> FieldFinder::Read(Query query) const {
  const auto& read = sources_->read_quietly ? sources_->read_quietly : sources_->read;
  return read(std::make_shared<const Query>(std::move(query)));
}

StatusOr<bool> FieldFinder::IsInNewest(const Events& table, const FieldPath& path) {
  if (!samples_.contains(table)) {
    ASSIGN_OR_RETURN(Query query, SampleQueryOf(table));
    ASSIGN_OR_RETURN(Result sample, Read(std::move(query)));
    samples_.emplace(table, std::move(sample));
  }
  EventReader reader({ResolveLogColumn(path)});
  return std::ranges::any_of(samples_.at(table).rows, [&](const std::vector<Value>& row) {
    Value value;
    return reader.Read(row[0].text, row[0].text.size(), {&value, 1}) && !value.is_null();
  });
}

// SELECT true FROM `range` WHERE `path` IS NOT NULL LIMIT 1
StatusOr<bool> FieldFinder::ScanFor(const Query& range, const FieldPath& path) {
  ++scans_;
  Query query;
  query.bucket = range.bucket;
  query.times = range.times;
  query.columns = range.columns;
  const auto of_chunks = std::span(range.conditions).last(range.chunk_conditions);
  query.conditions.assign(of_chunks.begin(), of_chunks.end());
  const Expression field =
      Expression::Slot(static_cast<std::uint32_t>(query.columns.size()), Kind::kNull);
  query.columns.push_back({.source = Column::Source::kField, .path = ResolveLogColumn(path)});
  query.conditions.push_back(
      Expression::Of(Op::kNot, Kind::kBool, {Expression::Of(Op::kIsNull, Kind::kBool, {field})}));
  query.outputs = {{.name = "found", .value = Expression::Constant(Value::Bool(true))}};
  query.limit = 1;
  Finalize(&query);
  ASSIGN_OR_RETURN(const Result found, Read(std::move(query)));
  return !found.rows.empty();
}

StatusOr<Presence> FieldFinder::Find(const Events& table, const std::function<Query()>& range,
                                     const FieldPath& path) {
  ASSIGN_OR_RETURN(const bool is_in_newest, IsInNewest(table, path));
  if (is_in_newest) return Presence::kPresent;
  if (samples_.at(table).rows.size() < kSampleEvents) return Presence::kAbsent;
  if (scans_ == kMaxScans) return Presence::kUnknown;

  ASSIGN_OR_RETURN(const Query whole, SampleQueryOf(table));
  bool is_small = false;
  if (sources_->count_events) {
    ASSIGN_OR_RETURN(const std::uint64_t events, sources_->count_events(whole));
    is_small = events <= kMaxLookupEvents;
  }
  const Query scanned = is_small ? whole : range();
  if (!scanned.times.has_first() && !sources_->may_read_all) return Presence::kUnknown;
  ASSIGN_OR_RETURN(const bool is_found, ScanFor(scanned, path));
  if (is_found) return Presence::kPresent;
  const bool has_read_all = scanned.times.first <= 0 && scanned.times.limit == whole.times.limit &&
                            scanned.chunk_conditions <= whole.chunk_conditions;
  return has_read_all ? Presence::kAbsent : Presence::kNotInRange;
}

}  // namespace carillon::sql
