#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "query/plan/query.h"

namespace carillon {

// The bucket with the views' definitions: a line of JSON each (sql::EncodeView), in second 0.
inline constexpr char kViewsBucket[] = "views";
inline constexpr char kViewType[] = "view";  // of their chunks
// The types of the chunks in a view's own bucket, which store its groups.
inline constexpr std::string_view kHourType = "hour";
inline constexpr std::string_view kDayType = "day";
// A slice of a large result, and the mark of a gap, have one of these types with "-" and a suffix.
inline std::string_view WithoutTypeSuffix(std::string_view type) {
  return type.substr(0, type.find('-'));
}
inline bool IsTypeOfViewRows(std::string_view type) {
  return WithoutTypeSuffix(type) == kHourType || WithoutTypeSuffix(type) == kDayType;
}
inline constexpr std::string_view kGapType = "hour-gap";

}  // namespace carillon

// A view is a SELECT whose groups are stored, so that queries on it are cheap. Pure.
//
// A view is computed for one period at a time, and the periods merge as partial results (Partial).
// One of its group keys is a time bin, so a query reads only the periods in its time range.
namespace carillon::sql {

struct View {
  std::string sql;  // as it is stored (SqlToStore); the keys of the view's rows have its hash
  std::uint64_t since = 0;  // the first second that counts
  // No earlier release has computed any of its groups.
  bool is_of_version_4 = false;
  friend bool operator==(const View&, const View&) = default;
};
using Views = std::map<std::string, View, std::less<>>;  // by name

// INVALID_ARGUMENT explains why `query` cannot be a view. A view must group the events of a bucket
// by a time bin and any other keys. It has no time range, ORDER BY, LIMIT, or parameters.
Status CheckView(const Query& query);
// INVALID_ARGUMENT: `query` has an exact percentile or distinct count, whose state a view cannot
// store because it grows with the events. The message names the approx_ function.
Status CheckViewEstimates(const Query& query);

// The width in microseconds of the time bins that `key` computes from the events of `query`. A
// month counts as 31 days. nullopt: `key` is not a time bin.
std::optional<std::int64_t> BinOfKey(const Query& query, const Expression& key);

// Encode and decode a view's definition as a line of JSON with its name. DATA_LOSS: malformed.
std::string EncodeView(const std::string& name, const View& view);
StatusOr<std::pair<std::string, View>> DecodeView(std::string_view line);

// `query` selects from the subquery or view `inner`. Returns the time range of `inner`, narrowed by
// the conditions that `query` puts on the time bins of `inner`.
TimeRange TimesAskedOf(const Query& query, const Query& inner);
// For a query over events: `query.times`, narrowed by the query's conditions on time bins.
TimeRange TimesOf(const Query& query);

// Whether no group of `source` has events of two days (UTC).
bool GroupsWithinDays(const Query& source);

// `reader` is a query over a view or a subquery. Returns whether it groups those rows, does not
// call random(), and has time bounds that include the whole day that begins at `start_us`. Its
// groups for such a day can be cached, and reused while bounds that depend on now() move.
bool GroupsWholeDay(const Query& reader, std::int64_t start_us);
// A cache key for the groups that the outer query `reader` computes from whole days of its inner
// query (GroupsWholeDay); it ignores the time bounds. Two queries over the same inner query have
// equal keys only if they make the same groups.
Bytes FingerprintOfWholeDays(const Query& reader);

}  // namespace carillon::sql
