#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "query/plan/query.h"

namespace carillon {

// The bucket in whose second 0 the views are defined, a line of JSON each (sql::EncodeView).
inline constexpr char kViewsBucket[] = "views";
inline constexpr char kViewType[] = "view";  // of their chunks
// Of the chunks in a view's own bucket, which have its groups.
inline constexpr std::string_view kHourType = "hour";
inline constexpr std::string_view kDayType = "day";

}  // namespace carillon

// Views: SELECTs whose groups are kept, so that questions about them cost little. Pure.
//
// A view is computed piece by piece of time, and pieces merge as any parts do (Partial). One of
// its keys is a bin of time, so that a question about some time reads only the pieces of it.
namespace carillon::sql {

struct View {
  std::string sql;
  std::uint64_t since = 0;       // the first second that counts
  bool is_of_version_4 = false;  // no earlier version has computed any of its groups
  friend bool operator==(const View&, const View&) = default;
};
using Views = std::map<std::string, View, std::less<>>;  // by name

// INVALID_ARGUMENT says why `query` is no view: it must group the events of a bucket, by time and
// what else it likes, without a range of time, ORDER BY, LIMIT, and parameters.
Status CheckView(const Query& query);

// How long the bins are that `key` makes of the time of `query`'s events, in microseconds; nullopt:
// it makes none. Months count 31 days.
std::optional<std::int64_t> BinOfKey(const Query& query, const Expression& key);

// A view in its bucket of definitions: a line of JSON with its name, and back. DATA_LOSS: no view.
std::string EncodeView(const std::string& name, const View& view);
StatusOr<std::pair<std::string, View>> DecodeView(std::string_view line);

// The range of time of the events that can matter to `query`, which is over the rows of `inner`.
TimeRange TimesAskedOf(const Query& query, const Query& inner);
// `query.times`, and what its conditions say of bins of time. For a query over events.
TimeRange TimesOf(const Query& query);

// Whether no group of `source` has events of two days (UTC).
bool GroupsWithinDays(const Query& source);

// A report over weeks groups the same days again and again, between bounds that move with the
// clock. Whether `reader` groups the rows that its inner query makes of the day that begins at
// `start_us`, and its bounds of time leave out none of them.
bool GroupsWholeDay(const Query& reader, std::int64_t start_us);
// Bytes that two readers of one inner query share only if they make the same groups of such days.
Bytes FingerprintOfWholeDays(const Query& reader);

}  // namespace carillon::sql
