#pragma once

#include <string>
#include <vector>

#include "feed/services/destination/destination.h"
#include "feed/services/history/erasure.h"

namespace carillon {

// One part for each window of `bucket` that exports or collectors' archives have written to the
// destination, in any format and layout.
//
// A file with matches is replaced under its name, even if it is left empty. Its manifest is
// replaced first, so the file still has its matches after a kill between the two, and is found
// again.
//
// `destination` outlives the parts. NOT_FOUND: it has no such files. Memory of a part: a file
// twice, and a row group.
StatusOr<std::vector<ErasurePart>> PartsOfExport(Destination* destination,
                                                 const std::string& bucket,
                                                 const ErasureCondition& condition);

}  // namespace carillon
