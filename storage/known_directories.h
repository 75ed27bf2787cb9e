#pragma once

#include <string>
#include <vector>

#include "storage/data_directory.h"
#include "storage/file_system.h"

namespace carillon {

// Records all data directories of a node in a small file in each of them, so that the node notices
// when one is missing with its data. A node with one directory has no such file, because losing
// that directory loses the node.
//
// Format: docs/FORMATS.md, "Data directory". Versions that do not know the file ignore it.

// Adds the `open` directories (path and id) to the DIRECTORIES file in each of them, and returns
// the ids of listed directories that are not open. A file that is damaged or cannot be written is
// treated as missing.
std::vector<Uuid> NoteDirectories(FileSystem* files,
                                  const std::vector<std::pair<std::string, Uuid>>& open);
// Rewrites the DIRECTORIES file in each of the `open` directories to list only those directories.
Status ForgetOtherDirectories(FileSystem* files,
                              const std::vector<std::pair<std::string, Uuid>>& open);

}  // namespace carillon
