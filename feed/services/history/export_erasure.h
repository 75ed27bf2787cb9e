#pragma once

#include <string>
#include <vector>

#include "feed/services/destination/destination.h"
#include "feed/services/history/erasure.h"

namespace carillon {

// Divides an erasure into units of work (parts), one for each time window of `files`. Exports or
// collectors' archives have written these files, in any format and layout
// (DestinationSurvey::exported).
//
// A file with matching events is replaced under its name, even if it is left empty. The manifest
// file that lists it is replaced first, so after a kill between the two writes the file still has
// those events, and the next erasure finds it again.
//
// `destination` outlives the parts. INVALID_ARGUMENT: it is a subdirectory of an exported table,
// without the manifest files. Memory of a part: twice the size of one file, and a Parquet row
// group.
StatusOr<std::vector<ErasurePart>> PartsOfExport(Destination* destination,
                                                 const std::vector<std::string>& files,
                                                 const ErasureCondition& condition);

}  // namespace carillon
