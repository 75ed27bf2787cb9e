#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "query/plan/query.h"
#include "query/plan/view.h"

// How SQL differs between Carillon's versions. This matters for definitions that an older version
// stored, and for clusters whose nodes run different versions. Pure.
namespace carillon::sql {

// The first version that has a function, or that computes a column of this name itself.
SqlVersion VersionOfFunction(std::string_view name);
SqlVersion VersionOfColumn(std::string_view name);
SqlVersion VersionOfColumn(const Column& column);
// The oldest version whose nodes compute the same partial result for `query` as this one. `query`
// may come from ParseSql or from ReadSharedSource. For the text of SQL, see query/parser/sql.h.
SqlVersion VersionNeededBy(const Query& query);

// Names a feature of `source`, a query over a bucket, that version 0.3 computed wrongly and version
// 0.4 fixed, such as "quoted names with dots". Empty: it has no such feature that is known.
std::string_view CorrectedInVersion4(const Query& source);

// Append and detect "-- carillon 0.3" as the last line of the SQL. This comment selects two rules
// of that version: a quoted name with a dot is one JSON key, and an object or array is cast to its
// stored text. As part of the SQL, it reaches every node that computes a part of the query.
std::string WithRulesOfVersion3(std::string_view sql);
bool HasRulesOfVersion3(std::string_view sql);
// Returns the SQL of `view`, marked so that it runs by the SQL rules of the Carillon version that
// stored the view.
std::string SqlToRun(const View& view);

// The name of the SQL function that casts JSON to text exactly as the stored event spells it. A
// node before version 0.5 refuses a serialized query (EncodeSource) that calls it.
inline constexpr std::string_view kCastToStoredText = "::stored text";
// Whether a call of `function` searches its first argument for spaces or escapes that compact JSON
// lacks. Such a call is meant for the JSON text as it was stored.
bool SearchesStoredText(std::string_view function, const std::vector<Expression>& arguments);
// These rewrite the casts of an event or a field to text within `expression`. The first makes them
// return the JSON as it was stored, and the second makes them return compact JSON.
void CastToStoredText(const Query& query, Expression* expression);
void CastToCompactText(Expression* expression);

// Whether a line of `sql`, other than the first, begins with the comment "-- carillon 0.4". It
// selects the rules of that version: a cast to jsonb leaves a string as it is, and a time cannot
// name a time zone. Also true for SQL with the rules of 0.3, which include these.
bool HasRulesOfVersion4(std::string_view sql);

// Prepares a query or an expression to be sent. If it needs a newer version than the oldest,
// appends a mark that names that version, and is a syntax error for all earlier ones. ParseSql
// ignores the marks of the versions that it knows.
std::string WithVersionMark(std::string_view sql);
std::string_view WithoutVersionMark(std::string_view sql);

// Prepares a query or an expression to be stored. Only SQL that version 0.4 reads in another way
// gets a mark, that of 0.5: the SQL of later versions is stored only after their upgrade.
std::string SqlToStore(std::string_view sql);
// Returns the SQL to run for stored SQL, without its mark. SQL that needs the mark but lacks it was
// stored by an older version, and gets the rules of version 0.4.
std::string SqlOfStored(std::string_view stored);

}  // namespace carillon::sql
