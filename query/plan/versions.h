#pragma once

#include <cstddef>
#include <string_view>

#include "query/plan/query.h"

// How the SQL of version 0.4 differs from that of 0.3, for stored views and mixed rings. Pure.
namespace carillon::sql {

// Whether version 0.3 refuses a call of this function.
bool IsNewInVersion4(std::string_view function, std::size_t arguments);

// Something in a query over events whose results version 0.4 corrected; empty: nothing known.
std::string_view CorrectedInVersion4(const Query& source);

// Whether version 0.3 makes the same partial result of any events. False if in doubt.
bool IsSameInVersion3(const Query& source);

}  // namespace carillon::sql
