#include "storage/data_directory.h"

#include <algorithm>

#include "base/checksum.h"
#include "base/coding.h"
#include "storage/durable_directory.h"
#include "storage/new_directory.h"

namespace carillon {
namespace {

constexpr char kIdentityName[] = "IDENTITY";
constexpr char kLockName[] = "LOCK";
constexpr std::string_view kIdentityMagic = "CRLNDIR1";
constexpr std::size_t kIdentityBytes = 8 + 3 * 16 + 4;

struct IdentityFile {
  StoreIdentity owner;
  Uuid directory;
};

Bytes EncodeIdentity(const IdentityFile& identity) {
  Bytes bytes(kIdentityMagic);
  PutUuid(&bytes, identity.owner.cluster);
  PutUuid(&bytes, identity.owner.node);
  PutUuid(&bytes, identity.directory);
  PutFixed(&bytes, Crc32c(bytes));
  return bytes;
}

StatusOr<IdentityFile> DecodeIdentity(ByteSpan bytes) {
  if (bytes.size() != kIdentityBytes)
    return DataLoss("the data directory's IDENTITY file has the wrong size, {} bytes",
                    bytes.size());
  const ByteSpan covered = bytes.substr(0, kIdentityBytes - 4);
  if (LoadFixed<std::uint32_t>(bytes.data() + covered.size()) != Crc32c(covered)) {
    return DataLoss("damaged file IDENTITY: wrong crc");
  }
  Decoder decoder(covered);
  if (decoder.Take(kIdentityMagic.size()) != kIdentityMagic) {
    return DataLoss("damaged file IDENTITY: wrong magic number");
  }
  IdentityFile identity;
  identity.owner.cluster = TakeUuid(&decoder);
  identity.owner.node = TakeUuid(&decoder);
  identity.directory = TakeUuid(&decoder);
  return identity;
}

StatusOr<std::optional<IdentityFile>> ReadIdentityFile(FileSystem* files, const std::string& path) {
  const std::string file = path + "/" + kIdentityName;
  if (!files->Exists(file)) return std::optional<IdentityFile>();
  ASSIGN_OR_RETURN(const Bytes bytes, ReadWholeFile(files, file, 4096));
  const auto identity = DecodeIdentity(bytes);
  if (!identity.ok()) return Annotate(identity.status(), path);
  return std::optional(*identity);
}

// A crash while formatting leaves some of these behind, and nothing else.
bool IsOurs(const std::string& name) {
  return name == kLockName || name == "segments" || name == "index" ||
         name == std::string(kIdentityName) + ".tmp" || name == "lost+found" ||
         name == "cluster-state.0.tmp" || name == "cluster-state.1.tmp";
}

// FAILED_PRECONDITION: somebody else's files are in what would become a data directory.
Status CheckNothingForeign(FileSystem* files, const std::string& path) {
  ASSIGN_OR_RETURN(const auto names, files->List(path));
  for (const std::string& name : names) {
    if (IsOurs(name)) continue;
    return FailedPrecondition("{} holds '{}' and is not a data directory: give an empty one", path,
                              name);
  }
  return OkStatus();
}

Status Format(FileSystem* files, const DataDirectory& directory) {
  RETURN_IF_ERROR(files->MakeDirectory(directory.segments()));
  RETURN_IF_ERROR(files->SyncDirectory(directory.path));
  const IdentityFile identity{.owner = directory.identity, .directory = directory.directory};
  return ReplaceFile(files, directory.path, kIdentityName, EncodeIdentity(identity));
}

}  // namespace

Status CheckStillThere(FileSystem* files, const DataDirectory& directory) {
  constexpr char kCause[] = "the data directory was emptied or unmounted";
  if (!files->Exists(directory.path + "/" + kIdentityName)) {
    return Unavailable("its {} file is gone: {}", kIdentityName, kCause);
  }
  if (files->Exists(directory.segments())) return OkStatus();
  return Unavailable("{} is gone: {}", directory.segments(), kCause);
}

StatusOr<std::optional<StoreIdentity>> ReadIdentity(FileSystem* files, const std::string& path) {
  ASSIGN_OR_RETURN(const auto identity, ReadIdentityFile(files, path));
  if (!identity) return std::optional<StoreIdentity>();
  return std::optional(identity->owner);
}

StatusOr<std::unique_ptr<FileLock>> ClaimDataDirectory(FileSystem* files, const std::string& path) {
  RETURN_IF_ERROR(MakeDurableDirectory(files, path));
  return files->Lock(path + "/" + kLockName);
}

Status SaveIdentity(FileSystem* files, const std::string& path, const StoreIdentity& identity,
                    const Uuid& new_directory) {
  ASSIGN_OR_RETURN(const auto found, ReadIdentityFile(files, path));
  return Format(files, {.path = path,
                        .identity = identity,
                        .directory = found ? found->directory : new_directory,
                        .lock = nullptr});
}

StatusOr<std::string> FindLeftover(FileSystem* files, const std::string& path) {
  ASSIGN_OR_RETURN(const auto names, files->List(path));
  for (const std::string& name : names) {
    if (name == "cluster-state.0" || name == "cluster-state.1") continue;
    if (!IsOurs(name)) return name;
    if (name != "segments") continue;
    ASSIGN_OR_RETURN(const auto segments, files->List(path + "/" + name));
    if (!segments.empty()) return name + "/" + segments.front();
  }
  return std::string();
}

StatusOr<DataDirectory> OpenDataDirectory(FileSystem* files, const std::string& path,
                                          const StoreIdentity& identity,
                                          const Uuid& new_directory) {
  DataDirectory directory;
  directory.path = path;
  RETURN_IF_ERROR(MakeDurableDirectory(files, path));
  if (!files->Exists(path + "/" + kIdentityName)) {
    RETURN_IF_ERROR(CheckNothingForeign(files, path));
  }
  ASSIGN_OR_RETURN(directory.lock, files->Lock(path + "/" + kLockName));
  ASSIGN_OR_RETURN(const auto found, ReadIdentityFile(files, path));
  if (!found) {
    directory.identity = identity;
    directory.directory = new_directory;
    RETURN_IF_ERROR(Format(files, directory));
    return directory;
  }
  if (!identity.node.IsNil() && found->owner.node != identity.node) {
    return FailedPrecondition("{} belongs to node {}, not to {}", path, found->owner.node,
                              identity.node);
  }
  if (!identity.cluster.IsNil() && found->owner.cluster != identity.cluster) {
    return FailedPrecondition("{} belongs to cluster {}, not to {}", path, found->owner.cluster,
                              identity.cluster);
  }
  directory.identity = found->owner;
  directory.directory = found->directory;
  return directory;
}

}  // namespace carillon
