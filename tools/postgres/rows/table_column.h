#pragma once

#include <string>
#include <string_view>

#include "query/events/field_survey.h"

// How types and fields of events are called in PostgreSQL. Pure.
namespace carillon::postgres {

// The column of a field: its name, "" if events have it as a column of their own already.
std::string ColumnNameOf(std::string_view path);

// The type that holds what was seen in the field: "bigint"; "" if that was only null.
std::string_view ColumnTypeOf(const FieldSurvey::Field& field);

}  // namespace carillon::postgres
