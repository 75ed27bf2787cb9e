#pragma once

#include <string>

#include "client/client.h"
#include "tools/carillon/verbs/range_options.h"
#include "tools/carillon/verbs/verbs.h"

// What `carillon seconds` says about the writers that seal seconds.
namespace carillon {

// `seconds --writers`. Of the options, it takes the dc and the cell.
Outcome RunListWriters(Session* session, const RangeOptions& options);
// `seconds --dismiss`: lets the writer `name` leave, in each dc of the options that lists it.
Outcome RunDismissWriter(Session* session, const RangeOptions& options, const std::string& name);

// Whether seconds of `range` have waited for a live writer for half a minute. `dc` may be empty.
bool IsHeldByWriter(const SecondsPage& page, const std::string& dc, const EpochRange& range);
// Names the slowest live writer on standard error, if the node lists it. `dc` may be empty.
void NameSlowestWriter(Session* session, const std::string& dc);

}  // namespace carillon
