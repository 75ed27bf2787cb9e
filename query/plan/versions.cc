#include "query/plan/versions.h"

#include <algorithm>
#include <array>
#include <span>

#include <re2/re2.h>

#include "base/text/split.h"
#include "base/time/event_time.h"
#include "query/events/log_columns.h"
#include "query/functions/functions.h"
#include "query/parser/sql.h"
#include "query/parser/sql_scope.h"
#include "query/parser/sql_tokens.h"
#include "query/plan/query_edits.h"

namespace carillon::sql {
namespace {

constexpr std::string_view kVersion3Comment = "\n-- carillon 0.3";
constexpr std::string_view kVersion4Comment = "\n-- carillon 0.4";

struct NewName {
  std::string_view name;
  SqlVersion version;
};

// By their names in SQL, or in the table of functions.
constexpr auto kNewFunctions = std::to_array<NewName>({
    {"log_column", 7},
    {"::jsonb", 5},
    {"regexp_matches of a string", 5},
    {kCastToStoredText, 5},
    {"to_char of a number", 6},
    {"repeat", 6},
    {"pg_size_pretty", 6},
    {"justify_interval", 6},
    {"date_trunc of an interval", 6},
    {"json_object_agg", 6},
    {"json_object_agg of entries", 6},
    {"jsonb_object_agg", 6},
    {"jsonb_object_agg of entries", 6},
    {"row_to_json", 6},
    {kBucketFunction, 6},
    {kBetweenFunction, 6},
    {"field_types", 7},
});

// Earlier versions take these names for ordinary fields.
constexpr auto kNewColumns = std::to_array<NewName>({
    {"_level", 6},
    {"_message", 6},
    {"_duration_ms", 6},
    {"_trace_id", 6},
    {"_http_status", 6},
});

// Version 0.6 has these columns too, but computes some of their values in another way.
constexpr SqlVersion kVersionOfLogRule = 7;

// Whether `part` reads such a column. Above a subquery, a function takes it out of the event.
bool ReadsLogColumn(const Query& query, const Expression& part) {
  if (part.op == Op::kSlot) return LogColumnAt(query.columns[part.slot].path.parts).has_value();
  if (part.function == nullptr || part.function->name != "a field") return false;
  return LogColumnAt(std::array{std::string(TrimAny(part.arguments[2].constant.text, "[\"]"))})
      .has_value();
}

SqlVersion VersionOfName(std::span<const NewName> names, std::string_view name) {
  const auto found = std::ranges::find(names, name, &NewName::name);
  return found == names.end() ? kOldestSqlVersion : found->version;
}

// The error of an earlier version quotes a comment without an end.
std::string MarkOfVersion(SqlVersion version) {
  return version > kOldestSqlVersion ? fmt::format("\n/* needs Carillon 0.{}.0", version) : "";
}

// Part of the stored format: release 0.5.0 marked the SQL that matches, and ran all other SQL by
// its own rules. So only SQL that matches can have the rules of 0.4.
bool WasMarkedByVersion5(std::string_view sql) {
  static const auto* const marked =
      new re2::RE2(R"((?i)([^'\s]\s*::|\bas\s)[\s"]*(pg_catalog\.)?jsonb?\b|)"
                   R"('\d{4}-\d\d-\d\d[^']* [a-z]+/[^']*')");
  return re2::RE2::PartialMatch({sql.data(), sql.size()}, *marked);
}

bool IsMisreadByVersion4(std::string_view sql) {
  return !HasRulesOfVersion4(sql) && VersionNeededBy(sql) > 4;
}

// Whether `text` has an escape such as that of U+00E9, or its beginning. Compact JSON has these
// only for control characters, and "C:\\users" has none.
bool HasNeedlessEscape(std::string_view text) {
  const std::size_t at = text.find("\\u");
  if (at == std::string_view::npos) return false;
  const std::string_view code = text.substr(at + 2, 4);
  const auto is_other_letter = [](char c) {
    return (c >= 'g' && c <= 'z') || (c >= 'G' && c <= 'Z');
  };
  return std::ranges::none_of(code, is_other_letter) && !code.starts_with("000") &&
         !code.starts_with("001");
}

// Calls `visit` with every part of the expressions that are computed for each event.
template <typename Visit>
void ForEachPartOfSource(Query source, const Visit& visit) {
  for (Expression* root : ReadersOfColumns(&source)) {
    ReplaceParts(root, [&](const Expression* part) {
      visit(*part);
      return false;
    });
  }
}

bool IsUntyped(const Expression& expression) {
  return expression.kind == Kind::kNull && !expression.is_constant();
}

bool HasTimeOrInterval(const Expression& expression) {
  return expression.kind == Kind::kTime || expression.kind == Kind::kInterval ||
         (IsUntyped(expression) && std::ranges::any_of(expression.arguments, HasTimeOrInterval));
}

std::string_view CorrectionOfPart(const Query& source, const Expression& part) {
  if (part.function == FindFunction("to_char of a number")) return "to_char of numbers";
  const bool compares_field = part.kind == Kind::kBool && part.op != Op::kCall &&
                              std::ranges::any_of(part.arguments, IsUntyped);
  for (const Expression& argument : part.arguments) {
    const std::string_view text = argument.constant.text;
    if (argument.as_time.value_or(0) % kDayUs != 0) return "times of day beside dates";
    if (argument.function == FindFunction("a time") && HasTimeOrInterval(part)) {
      return "fields beside times";
    }
    if (compares_field && text.find_first_of("tTfF") == 0 && ParseBool(text) && text != "true" &&
        text != "false") {
      return "strings such as 't' beside booleans";
    }
    if (part.function == FindFunction("||") && argument.kind == Kind::kJson) {
      return "|| of objects and arrays";
    }
    if (part.kind != Kind::kJson && argument.op == Op::kSlot &&
        part.function != FindFunction("?") &&
        source.columns[argument.slot].source == Column::Source::kEvent) {
      return "searches in the whole event";
    }
  }
  return {};
}

}  // namespace

SqlVersion VersionOfFunction(std::string_view name) {
  return VersionOfName(kNewFunctions, name);
}

SqlVersion VersionOfColumn(std::string_view name) {
  return VersionOfName(kNewColumns, name);
}

SqlVersion VersionOfColumn(const Column& column) {
  for (const NamedColumn& named : kBuiltInColumns) {
    if (named.source == column.source) return VersionOfColumn(named.name);
  }
  if (!LogColumnAt(column.path.parts)) return kOldestSqlVersion;
  return VersionOfColumn(OwnFieldOf(column.path).parts[0]);
}

// A serialized query has no `needs_version`, so its columns and expressions are examined too.
SqlVersion VersionNeededBy(const Query& query) {
  if (query.inner != nullptr) return std::max(query.needs_version, VersionNeededBy(*query.inner));
  SqlVersion version =
      std::max<SqlVersion>(query.needs_version, query.top.rows > 0 ? kVersionOfTop : 0);
  for (const Column& column : query.columns) version = std::max(version, VersionOfColumn(column));
  const auto note_aggregate = [&](AggregateKind kind) {
    if (kind == AggregateKind::kFieldTypes) {
      version = std::max(version, VersionOfFunction("field_types"));
    }
  };
  for (const Aggregate& aggregate : query.aggregates) note_aggregate(aggregate.kind);
  ForEachPartOfSource(query, [&](const Expression& part) {
    if (part.function != nullptr)
      version = std::max(version, VersionOfFunction(part.function->name));
    if (part.op == Op::kAnyElement && part.arguments.size() > 2)
      version = std::max<SqlVersion>(version, 5);
    if (ReadsLogColumn(query, part)) version = std::max(version, kVersionOfLogRule);
    if (part.op != Op::kFoldElements) return;
    version = std::max<SqlVersion>(version, 6);
    note_aggregate(static_cast<AggregateKind>(part.slot % kFoldsDistinct));
  });
  return version;
}

std::string_view CorrectedInVersion4(const Query& source) {
  std::string_view corrected;
  // Version 0.3 took "a.b" only for a key with a dot, and so missed {"a":{"b":1}}.
  const auto has_dot = [](const std::string& part) { return part.find('.') != std::string::npos; };
  for (const Column& column : source.columns) {
    if (std::ranges::any_of(column.path.parts, has_dot)) corrected = "quoted names with dots";
  }
  ForEachPartOfSource(source, [&](const Expression& part) {
    if (corrected.empty()) corrected = CorrectionOfPart(source, part);
  });
  return corrected;
}

std::string WithRulesOfVersion3(std::string_view sql) {
  return std::string(sql).append(kVersion3Comment);
}

bool HasRulesOfVersion3(std::string_view sql) {
  return sql.substr(0, sql.find_last_not_of(" \r\n") + 1).ends_with(kVersion3Comment);
}

std::string SqlToRun(const View& view) {
  return view.is_of_version_4 ? SqlOfStored(view.sql)
                              : WithRulesOfVersion3(WithoutVersionMark(view.sql));
}

bool SearchesStoredText(std::string_view function, const std::vector<Expression>& arguments) {
  constexpr auto kSearches =
      std::to_array<std::string_view>({"strpos", "position", "starts_with", "split_part", "replace",
                                       "substring", "regexp_match", "regexp_replace"});
  if (std::ranges::count(kSearches, function) == 0 || !arguments[1].is_constant()) return false;
  const std::string_view sought = arguments[1].constant.text;
  constexpr auto kSpellings = std::to_array<std::string_view>({"\": ", "\":\\s", "\", \""});
  return HasNeedlessEscape(sought) ||
         std::ranges::any_of(kSpellings, [&](std::string_view spelling) {
           const std::size_t at = sought.find(spelling);
           // In a regular expression, the space may be optional.
           return at != std::string_view::npos &&
                  sought.substr(at + spelling.size()).find_first_of("?*") != 0;
         });
}

void CastToStoredText(const Query& query, Expression* expression) {
  for (Expression& argument : expression->arguments) CastToStoredText(query, &argument);
  if (expression->function != FindFunction("::text")) return;
  const Expression& value = expression->arguments[0];
  if (value.op != Op::kSlot) return;
  const Column::Source source = query.columns[value.slot].source;
  if (source == Column::Source::kEvent || source == Column::Source::kField) {
    expression->function = FindFunction(kCastToStoredText);
  }
}

void CastToCompactText(Expression* expression) {
  for (Expression& argument : expression->arguments) CastToCompactText(&argument);
  if (expression->function == FindFunction(kCastToStoredText)) {
    expression->function = FindFunction("::text");
  }
}

bool HasRulesOfVersion4(std::string_view sql) {
  if (HasRulesOfVersion3(sql)) return true;
  if (sql.find(kVersion4Comment) == std::string_view::npos) return false;
  return std::ranges::any_of(TokensOf(std::string(sql)), [&](const SqlToken& token) {
    return token.begin > 0 && sql.substr(token.begin - 1).starts_with(kVersion4Comment);
  });
}

std::string WithVersionMark(std::string_view sql) {
  sql = WithoutVersionMark(sql);
  return std::string(sql) + MarkOfVersion(VersionNeededBy(sql));
}

std::string_view WithoutVersionMark(std::string_view sql) {
  for (SqlVersion version = kOldestSqlVersion + 1; version <= kNewestSqlVersion; ++version) {
    const std::string mark = MarkOfVersion(version);
    if (sql.ends_with(mark)) return sql.substr(0, sql.size() - mark.size());
  }
  return sql;
}

std::string SqlToStore(std::string_view sql) {
  sql = WithoutVersionMark(sql);
  return std::string(sql) + (IsMisreadByVersion4(sql) ? MarkOfVersion(5) : "");
}

std::string SqlOfStored(std::string_view stored) {
  const std::string_view sql = WithoutVersionMark(stored);
  const bool is_of_version_4 =
      sql == stored && WasMarkedByVersion5(sql) && IsMisreadByVersion4(sql);
  return std::string(sql).append(is_of_version_4 ? kVersion4Comment : "");
}

}  // namespace carillon::sql
