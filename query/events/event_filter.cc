#include "query/events/event_filter.h"

#include <chrono>

#include "query/compute.h"

namespace carillon {

StatusOr<std::unique_ptr<EventFilter>> EventFilter::Make(const std::string& condition, WallTime now,
                                                         Warn warn) {
  const auto now_us =
      std::chrono::duration_cast<std::chrono::microseconds>(now.time_since_epoch()).count();
  ASSIGN_OR_RETURN(auto query,
                   sql::ParseSql("SELECT event FROM events WHERE " + condition, {now_us}));
  if (query->groups || !query->order.empty() || query->wanted_rows() != sql::Query::kNoLimit) {
    return InvalidArgument(
        "expected a condition only, without other SQL clauses; use carillon sql for queries");
  }
  return std::unique_ptr<EventFilter>(new EventFilter(std::move(query), std::move(warn)));
}

StatusOr<Bytes> EventFilter::Choose(const ChunkKey& key, ByteSpan events) const {
  sql::Partial partial(query_.get());
  sql::Scan scan(query_.get(), &partial);
  RETURN_IF_ERROR(scan.Add(key, events));
  ASSIGN_OR_RETURN(const sql::Result result, partial.Finish());
  fields_.Add(events, result.warnings.missing_fields().value_or(std::vector<std::uint32_t>()));
  if (warn_) {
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
