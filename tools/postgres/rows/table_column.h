#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "query/events/field_survey.h"

// Maps the fields and types of events to PostgreSQL's names. Pure.
namespace carillon::postgres {

// The column name for a field; "" for `type` and `subtype`, which are built-in columns.
std::string ColumnNameOf(std::string_view path);

// The type that fits the values seen in the field, such as "bigint"; "" if all were null.
std::string_view ColumnTypeOf(const FieldSurvey::Field& field);

struct TableColumn {
  std::string name;
  std::string_view type;
  std::string field;
  // The types that existing columns of the field need, so that no value is rounded.
  std::string_view bigint_becomes = "bigint";
  std::string_view date_becomes = "date";
  bool is_map_key = false;  // it is in an object with very many fields, such as a map of ids
};

// The columns of a table: frequent fields first, then the columns of log lines, then keys of maps.
// A field with very few values of another type comes twice, first with its usual type. The result
// can have more columns than fit a table.
std::vector<TableColumn> TableColumnsOf(const FieldSurvey& survey);

}  // namespace carillon::postgres
