#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include "query/columns/derived_columns.h"
#include "query/columns/event_pattern.h"

// Tests a pattern on the whole event against the columns of a block, with the result that
// Pattern::MatchesJson has for the events. Pure.
//
// * A row does not match if each alternative of the pattern has a needle that none of the row's
//   names and values has.
// * A row matches if the pattern has no anchors, and matches one member, as in "name":"value".
// * Any other row is *undecided*. Columns lack the order of the members, for example.
namespace carillon::sql {

struct EventMatches {
  std::vector<std::uint32_t> matching;   // rows, ascending
  std::vector<std::uint32_t> undecided;  // the same; their events must be read
  bool is_left_out = false;              // some are undecided because a field has no column
};

// Searches `rows`, which ascend. Calls `after_field` each time that it has freed all that it has
// read so far. Errors: those of `after_field` and of ColumnValues.
StatusOr<EventMatches> SearchEvents(const StoredBlock& stored, const EventPattern& pattern,
                                    std::span<const std::uint32_t> rows,
                                    const std::function<Status()>& after_field);

}  // namespace carillon::sql
