#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "feed/alerts/alert_state.h"

// A sample is a string that a row of an alert carries as a value, such as the newest error message.
// As a label, each new string would start a new row. Pure.
namespace carillon {

// Whether the column is named `sample`, or `sample_` and more.
bool IsSampleColumn(std::string_view name);

// Whether the SQL alone shows that the column is a number, as in `count(*) AS sample_size`.
bool IsComputedNumber(const Alert& alert, std::string_view name);

// Warns about each label of an alert whose string an aggregate takes from the events, such as
// last(message), because each new string starts a new row. Some alerts do that on purpose. So only
// the first evaluation warns of all such labels; a later one warns only of a label whose change has
// just cancelled a pending row. `names`: the label or value name of each column. `rows`: the result
// of the evaluation that follows `state`.
std::vector<std::string> ChangingLabelWarnings(const Alert& alert,
                                               const std::vector<std::string>& names,
                                               const std::vector<AlertRow>& rows,
                                               const AlertState& state);

}  // namespace carillon
