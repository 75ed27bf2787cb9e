#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "storage/file_system.h"
#include "storage/store.h"

// The file by which `carillon segment accept-loss` tells the stopped node what it has given up. The
// node records that as a loss of the cluster, and removes the file (docs/FORMATS.md).
// Threads: one caller at a time for each directory.
namespace carillon {

// Adds the seconds of `losses` to the file in a data directory, durably.
Status NoteAcceptedLoss(FileSystem* files, const std::string& directory,
                        const std::vector<Loss>& losses);
// nullopt: there is no file. A file that cannot be parsed stands for all seconds.
StatusOr<std::optional<EpochRange>> ReadAcceptedLoss(FileSystem* files,
                                                     const std::string& directory);
Status ForgetAcceptedLoss(FileSystem* files, const std::string& directory);

}  // namespace carillon
