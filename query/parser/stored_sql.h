#pragma once

#include <string>
#include <string_view>

#include "query/plan/view.h"

// The SQL of stored views, alerts, and deletions. All of it runs by today's rules, but releases
// before 0.10.0 ran some of it by the rules of 0.3 or 0.4 (docs/FORMATS.md). Pure.
namespace carillon::sql {

// Prepares a query or an expression to be stored. Appends a mark if the SQL could be taken for that
// of release 0.4. Without the mark, ChangedFeatureOf would report that its meaning has changed.
std::string SqlToStore(std::string_view sql);
// Removes that mark, or another one that a program before 0.10.0 has appended.
std::string_view WithoutVersionMark(std::string_view sql);

// Names a feature of `stored`, a query or an expression with its mark, that had another meaning
// before 0.10.0, such as "a cast to jsonb". Empty: it has none. `is_of_version_3`: release 0.3 or
// an earlier one has stored the definition.
std::string_view ChangedFeatureOf(std::string_view stored, bool is_of_version_3 = false);

// The last line by which releases 0.5.0 to 0.9.0 selected the rules of 0.4 for SQL that they stored
// again. ChangedFeatureOf recognizes it, and the parser takes it for a plain comment.
inline constexpr std::string_view kVersion4Comment = "\n-- carillon 0.4";

// Warns that the meaning of the view's SELECT has changed. Empty: it has not.
std::string WarningOfOldRules(std::string_view name, const View& view);

}  // namespace carillon::sql
