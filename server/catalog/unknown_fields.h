#pragma once

#include <string>
#include <vector>

#include "server/catalog/catalog_host.h"

namespace carillon {

// Runs the SELECT of a new view or deletion with the caller's rights, and returns its warnings of
// fields that no event has. A query that takes too long is repeated over the last minute, so the
// call waits about 4 s at most. A query that fails has no warnings.
// The result also has the warning about a bucket that hides an event type.
std::vector<std::string> FindUnknownFields(const CatalogCall& call, const std::string& select);

}  // namespace carillon
