#pragma once

#include <string>

#include "base/status.h"
#include "storage/file_system.h"

namespace carillon {

// Creates `path` and its missing parents, and syncs the directories that hold their names, so that
// the names survive a crash.
//
// A sync needs read permission, and a parent may belong to another user or to a read-only file
// system. So a failed sync only logs a warning if permission is denied, or if `path` already
// exists. Any other failure is returned, and the call can be repeated.
Status MakeDurableDirectory(FileSystem* files, const std::string& path);

}  // namespace carillon
