#pragma once

#include "tools/postgres/pg.h"

// Defines the parameters that a session may SET.
namespace carillon::postgres {

void DefineSettings();

// The setting carillon.push_down. On: the nodes compute as much of a query as they can. Off:
// PostgreSQL fetches all rows, and computes the query itself.
bool PushesDown();
// The setting carillon.approximate: whether nodes may also compute aggregates that they can only
// estimate: percentile_cont, and count(DISTINCT x) of many values.
bool AllowsNear();
// The setting carillon.strict: whether the warnings of nodes are errors, and a column of numbers
// takes no string or boolean.
bool IsStrict();
// The setting carillon.survey_timeout: how long a refresh searches a bucket for fields before it
// takes a sample. 0: no limit.
int SurveyTimeoutMs();

}  // namespace carillon::postgres
