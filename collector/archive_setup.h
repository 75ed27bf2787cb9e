#pragma once

#include <memory>
#include <string>

#include "client/client.h"
#include "collector/archive/archiver.h"
#include "collector/config.h"
#include "collector/edge/collector_metrics.h"

namespace carillon {

// INVALID_ARGUMENT: `archive` names no destination. Logs a warning if S3 has no credentials.
Status CheckArchive(const CollectorConfig& config);

// Opens the archive that `config` asks for, and registers its metrics. `spool` is the absolute path
// of the spool directory. `ring` is a client of the cluster, which fetches the dictionaries to
// decompress chunks; null: no chunk needs one. All pointers outlive the archive. The
// destination's credentials are looked up when a file is written. Errors: those of CheckArchive and
// Archiver::Open.
StatusOr<std::unique_ptr<Archiver>> OpenArchive(const CollectorConfig& config,
                                                const std::string& spool, Client* ring,
                                                const Clock* clock, CollectorMetrics* metrics);

}  // namespace carillon
