#pragma once

namespace carillon::sql {

// The ways in which the scan of a block avoids work. None changes the rows of a result, and tests
// switch each one off to show that. Plain data.
struct Shortcuts {
  // An expression over one dictionary-encoded column is evaluated for each dictionary entry,
  // without first grouping the rows by their values.
  bool words = true;
  // An aggregate over a column with a small dictionary adds each distinct value once for each
  // group, with its number of rows, instead of once for each row.
  bool weights = true;
  // An integer column plus, minus, or times an integer constant is not computed for each row. Only
  // the mapping from the stored integers to values changes.
  bool scales = true;
  // A GROUP BY key that is computed only from columns that are keys themselves, as in `GROUP BY a,
  // a + 1`, is ignored when finding the rows with equal keys.
  bool dependent_keys = true;
  // ORDER BY with LIMIT skips a block of rows once it has enough rows, if all values of the block's
  // first sort key sort after the last of those rows.
  bool bounds = true;
};

}  // namespace carillon::sql
