#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "feed/jobs/deletion.h"

// Finds events that meet the condition of a deletion, but lie outside its dc or its range. Pure.
namespace carillon {

// The events in one dc that match a deletion's condition, but that the deletion does not cover.
struct EventsOfDc {
  std::string dc;
  std::int64_t events = 0;
  std::int64_t last_second = 0;
};
// Runs a SELECT whose three columns are those of EventsOfDc.
using SearchEvents = std::function<StatusOr<std::vector<EventsOfDc>>(const std::string& select)>;

// Warns of matches in other dcs if the request names a dc, and of later matches if its range ends
// now. A search that fails gives a warning too. A request without a condition has no warnings.
// Requires: CheckDeletion accepts `request`.
std::vector<std::string> WarningsOfLeftovers(const DeletionRequest& request,
                                             const SearchEvents& search);

}  // namespace carillon
