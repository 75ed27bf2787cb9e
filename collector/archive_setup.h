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

// The archive that `config` asks for, and its metrics. `spool` is an absolute path. `ring` has the
// dictionaries of chunks; null: no chunk needs one. Both others outlive the archive. Errors: as
// CheckArchive and Archiver::Open. It looks for credentials when it writes.
StatusOr<std::unique_ptr<Archiver>> OpenArchive(const CollectorConfig& config,
                                                const std::string& spool, Client* ring,
                                                CollectorMetrics* metrics);

}  // namespace carillon
