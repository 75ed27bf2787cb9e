#pragma once

#include "tools/postgres/pg.h"

// What a session may SET.
namespace carillon::postgres {

void DefineSettings();

// carillon.push_down: nodes compute what they can. Off: PostgreSQL does, over all rows.
bool PushesDown();
// carillon.approximate: nodes also compute what they know only nearly: percentile_cont and
// count(DISTINCT x) of many values.
bool AllowsNear();

}  // namespace carillon::postgres
