#include "storage/durable_directory.h"

#include <algorithm>
#include <vector>

#include "base/process/log.h"

namespace carillon {
namespace {

std::string ParentDirectoryOf(const std::string& path) {
  const std::size_t slash = path.rfind('/', path.find_last_not_of('/'));
  return slash == std::string::npos ? "." : path.substr(0, std::max<std::size_t>(slash, 1));
}

}  // namespace

Status MakeDurableDirectory(FileSystem* files, const std::string& path) {
  const bool existed = files->Exists(path);
  // The parent of an existing directory is synced too: the last start may have ended before that.
  std::vector<std::string> parents = {ParentDirectoryOf(path)};
  while (parents.back() != "/" && parents.back() != "." && !files->Exists(parents.back())) {
    parents.push_back(ParentDirectoryOf(parents.back()));
  }
  RETURN_IF_ERROR(files->MakeDirectory(path));
  for (const std::string& parent : parents) {
    Status synced = files->SyncDirectory(parent);
    if (synced.ok()) continue;
    if (!existed && synced.code() != StatusCode::kPermissionDenied) return synced;
    LogWarning("{}: cannot be synced: {}; if {} is new, run `sync` once", parent, ToString(synced),
               path);
  }
  return OkStatus();
}

}  // namespace carillon
