#pragma once

namespace carillon::sql {

// The ways in which the planner of stages avoids work. None changes the rows of a result, and
// plan_shortcuts_test.cc switches each one off to show that. Plain data.
struct PlanShortcuts {
  // A SELECT in FROM that only chooses events becomes a part of its reader.
  bool pull_up = true;
  // Any other SELECT in FROM gets the time range of its reader.
  bool inner_times = true;
  // A SELECT with a window carries only the columns that its reader uses.
  bool narrow_windows = true;
  // The nodes keep only the first rows of each group, for `rank() <= n` and for a linked LIMIT.
  bool top_rows = true;
  // Grouping sets are computed from the finest groups.
  bool roll_up = true;
  // A subquery that is linked by equalities is grouped by its keys, and looked up.
  bool linked_lookups = true;
  // EXISTS with one inequality compares only with the least or the greatest value.
  bool extremes = true;
  // A condition of a join is applied at the first table that decides it.
  bool early_conditions = true;
  // `a - b < interval` becomes `a < b + interval`.
  bool differences = true;
  // The times, and the keys, of the tables that are read first filter the events of the others.
  bool time_bounds = true;
  bool key_bounds = true;
  // A table with unique keys goes to the nodes as a lookup table.
  bool join_lookups = true;
  // The nodes group the events of a join, and compute its aggregates.
  bool node_groups = true;
  // They first replace a compared value by one value for each gap between the bounds.
  bool coarse_values = true;
  // A join finds its rows by a hash and a binary search, instead of comparing all pairs.
  bool index = true;
};

}  // namespace carillon::sql
