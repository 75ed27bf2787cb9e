#pragma once

#include <memory>
#include <string>

#include "base/ids.h"
#include "storage/file_system.h"
#include "storage/store.h"

// Prepares a data directory at a node's start, before the store exists. data_directory.h opens it.
namespace carillon {

// Creates `path` durably if necessary, and locks it. Release the lock before OpenDataDirectory.
// FAILED_PRECONDITION: another process holds the lock.
StatusOr<std::unique_ptr<FileLock>> ClaimDataDirectory(FileSystem* files, const std::string& path);

// Writes `identity`, the ids of the cluster and the node, into the data directory `path`. An
// unformatted directory is formatted, and gets the id `new_directory`; a formatted one keeps its
// id. The change is atomic, also in a crash.
Status SaveIdentity(FileSystem* files, const std::string& path, const StoreIdentity& identity,
                    const Uuid& new_directory);

// Returns the name of a file that shows that `path` is not a fresh data directory; empty: there is
// none. A saved cluster state does not count.
StatusOr<std::string> FindLeftover(FileSystem* files, const std::string& path);

}  // namespace carillon
