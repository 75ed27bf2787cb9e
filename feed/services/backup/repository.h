#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/process/environment.h"
#include "base/status.h"
#include "feed/services/backup/catalog.h"
#include "feed/services/backup/state.h"
#include "feed/services/destination/destination.h"

namespace carillon::backup {

// A file that is missing, or has wrong bytes.
struct Damage {
  std::string file;
  std::string reason;
  friend auto operator<=>(const Damage&, const Damage&) = default;
};
// Describes the damage, as in "packs/events~1/...: missing".
std::string ToString(const Damage& damage);

// The ids of an hour's catalog files, or of the backup's state files, with their receipts. A
// receipt is an empty file that is written after its file and removed before it, so a receipt
// without a file shows a loss.
struct FileSet {
  std::set<FileId> files;
  std::set<std::pair<FileId, Bytes>> receipts;  // with their tokens

  std::vector<FileId> Missing() const;
  // Returns the cluster's digest of the hour's commits (its token) from when the hour was last
  // saved in full, as the newest receipt with a token records it. Empty: none has one, or a file is
  // missing.
  Bytes Token() const;
  friend bool operator==(const FileSet&, const FileSet&) = default;
};

struct LoadedHour {
  FileSet files;
  Catalog catalog;               // the union of the intact files
  std::set<FileId> named_packs;  // by any of them; `catalog` lacks those with only second copies
  std::vector<Damage> damage;
};

// A backup that the cluster has a record of. Repository::Claim uses it to tell a destination that
// has lost its backup from a new one.
struct KnownBackup {
  std::string place;   // Destination::place
  std::string bucket;  // empty: all
};

// The files of a backup in a destination. It never replaces a file. Any number of processes may
// write, read, and prune at once.
//
// Errors are those of the destination, which is asked again while it is UNAVAILABLE.
// Threads: any, at once.
class Repository {
 public:
  // Both pointers outlive it. `patience`: how long one request is repeated.
  Repository(Destination* destination, Environment* environment, Duration patience)
      : destination_(destination), environment_(environment), patience_(patience) {}

  const std::string& place() const { return destination_->place(); }
  bool KeepsVersions() const { return destination_->KeepsVersions(); }
  Environment* environment() const { return environment_; }
  std::uint64_t Now() const { return environment_->NowSeconds(); }
  FileId NewId(const FileId& after) const;

  // The id of the cluster that the backup belongs to. NOT_FOUND: the destination is not a backup.
  // DATA_LOSS: the identity is damaged or lost. FAILED_PRECONDITION: its format is newer.
  StatusOr<Uuid> ReadIdentity();
  // Makes the destination a backup of `cluster`, unless it is one.
  // FAILED_PRECONDITION: it belongs to another cluster, or has other files. DATA_LOSS: it has no
  // backup, although one of `known` was written there. Read `known` before the call, so that a
  // backup that another process begins is not taken for lost.
  Status Claim(const Uuid& cluster, const std::vector<KnownBackup>& known = {});
  // Checks that the destination still holds the backup of `cluster`, as it did after Claim.
  // DATA_LOSS: that backup has disappeared, as when its disk is unmounted.
  Status CheckClaim(const Uuid& cluster);

  StatusOr<FileSet> ListStates();
  // Reads a state file. DATA_LOSS: it is damaged or missing.
  StatusOr<SavedState> ReadState(const FileId& id);
  // Returns the newest snapshot of buckets and accounts that was saved at or before `time`, with
  // its file's id. nullopt: there is none.
  StatusOr<std::optional<std::pair<FileId, SavedState>>> FindState(std::uint64_t time = kLatest);
  Status WriteState(const FileId& id, const SavedState& state);

  // Returns the hours of `bucket` that have a catalog file or a receipt (an empty file which
  // records that a catalog file was written), with the ids of those files. Cost: one request per
  // 1,000 files.
  StatusOr<std::map<std::uint64_t, FileSet>> ListHours(const BucketLife& bucket);
  // Returns the hours for which the backup has any file of `bucket`. Unlike ListHours, it includes
  // hours that have pack files (chunk data) but no catalog file or receipt.
  StatusOr<std::set<std::uint64_t>> ListHoursWithFiles(const BucketLife& bucket);
  // Reads and merges the hour's catalog files. `known`: an earlier result for the hour, whose files
  // are not read again.
  StatusOr<LoadedHour> LoadHour(const BucketHour& hour, LoadedHour known = {});
  // Writes a catalog file, and then its receipt: an empty file which records that the catalog file
  // was written. `token` becomes part of the receipt's name (see ReceiptName).
  Status WriteCatalog(const FileId& id, const Catalog& catalog, ByteSpan token);
  // Writes the receipt, an empty file which records that the file `catalog` was written. Leaves
  // none if a prune has merged that file away meanwhile, because a receipt without its file means a
  // loss.
  Status WriteReceipt(const std::string& catalog, ByteSpan token);
  // The packs of an hour, with their sizes.
  StatusOr<std::map<FileId, std::uint64_t>> ListPacks(const BucketHour& hour);

  // Single files, by name. Create requires a name that nobody else uses for other bytes.
  Status Create(const std::string& name, const FileContent& content);
  StatusOr<std::optional<Bytes>> Get(const std::string& name, FileRange range = {});
  Status Remove(const std::string& name);
  Status RemoveLeftovers(std::uint64_t before);
  // Calls `visit` with each file of a backup below `prefix`, and with its size.
  Status ForEachFile(const std::string& prefix,
                     const std::function<void(const ParsedName&, std::uint64_t)>& visit);

 private:
  template <typename Request>
  auto Repeat(const Request& request) -> decltype(request());
  // Lists the catalog files or state files below `prefix`, and their receipts (empty files that
  // record that a file was written), by hour. State files have no hour, and are under the key 0.
  StatusOr<std::map<std::uint64_t, FileSet>> ListSets(const std::string& prefix);
  // Reads the catalog files into `hour`. False: one of them was removed after it was listed.
  StatusOr<bool> ReadCatalogs(const FileSet& files, LoadedHour* hour);

  Destination* const destination_;
  Environment* const environment_;
  const Duration patience_;
};

}  // namespace carillon::backup
