#pragma once

#include <string>
#include <string_view>

#include "feed/bucket_store.h"
#include "feed/jobs/deletion.h"

namespace carillon {

// The start of WarningOfHiddenEvents' result if the deletion removes events that are still on disk
// but hidden by a shortened ttl. `carillon delete` then asks for confirmation, even if its preview
// shows no events.
inline constexpr std::string_view kDeletesHiddenWarning = "this also deletes ";

// Reports the events in the range of `request` that a shortened ttl hides, and whether the deletion
// reaches them. No list or query of a client shows them. Empty: none was found within `patience`.
std::string WarningOfHiddenEvents(BucketStore* store, const DeletionRequest& request,
                                  Duration patience);

}  // namespace carillon
