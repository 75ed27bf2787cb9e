#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/model/epoch_set.h"
#include "feed/services/backup/packs.h"
#include "feed/services/backup/repository.h"
#include "feed/services/copy/side.h"

namespace carillon::backup {

// Lets a Copier use one bucket of a backup as its source or target. The Copier must work on one
// hour at a time, as RunPass does. The bytes of chunks go into pack files, and become part of the
// backup only when a catalog file lists them. A catalog file is written when the hour is finished,
// and in between after a bounded amount of work.
//
// A damaged or missing catalog file is not an error: the Copier copies its chunks again.
// Threads: one caller at a time. Memory: the catalog entries of one hour.
class BackupSide : public CopySide {
 public:
  // Both pointers outlive this object. Several BackupSides may share `packs` if each calls Flush
  // before the next one runs. `packs` may be null if the backup is only read.
  BackupSide(Repository* repository, PackWriter* packs, BucketLife bucket)
      : repository_(repository), packs_(packs), bucket_(std::move(bucket)) {}

  // Loads the catalog files of `hour` and makes it the open hour, the one that reads and writes
  // work on. Does nothing if it is open already. The result is valid until another hour is opened.
  StatusOr<const LoadedHour*> Open(std::uint64_t hour);
  // Frees the catalog of the hour that Open has loaded. Requires: no commit is waiting for Flush.
  void Close() {
    is_open_ = false;
    hour_ = {};
  }
  // Makes the commits so far durable. After an error they are forgotten, and lists do not show
  // them.
  Status Flush();
  // Records that the source does not list the seconds before `first`, because they are past its
  // ttl. Raising the ttl can make them reappear without changing the digest of their hour's
  // commits, so the backup does not record an hour with such seconds as fully saved.
  void SetFirstKept(Epoch first) { first_kept_ = first; }
  // The number of events that were committed to the backup through this object. Chunks with the
  // stored rows of views are not counted.
  std::uint64_t events() const { return events_; }
  // The damage found in the hours that were opened.
  std::vector<Damage> damage() const;

  const std::string& bucket() const override { return bucket_.name; }
  StatusOr<BucketProperties> GetProperties() override;
  // Lists the saved hours. It asks the destination only once an hour, so that an idle pass makes no
  // request.
  StatusOr<SideHours> ListHours(const EpochRange& range) override;
  StatusOr<SidePage> ListSeconds(const EpochRange& range, const CopyFilter& filter,
                                 Detail detail) override;

  // These four methods work on the hour that Open has loaded last. A backup stores a separate copy
  // of a compression dictionary with each hour that needs it.
  Status ReadValues(const std::vector<ChunkInfo>& chunks, const TakeValue& take) override;
  StatusOr<Bytes> ReadDictionary(const ChunkKey& key) override;
  StatusOr<std::set<ChunkKey>> ListDictionaries() override;
  Status StoreDictionary(const ChunkKey& key, const Bytes& bytes) override;

  void StartPut(const ChunkInfo& chunk, SharedBytes value) override;
  std::vector<Status> FinishPuts() override { return std::exchange(put_results_, {}); }
  std::vector<Status> CommitAll(const std::vector<Commit>& commits) override;
  Status FinishHour(std::uint64_t hour, const std::optional<Bytes>& source_token) override;
  // Opens the hour. Only the current hour can be intact: the files of others are not remembered.
  StatusOr<bool> IsHourIntact(std::uint64_t hour) override;

 private:
  struct PutValue {
    PackWriter::Position position;
    std::uint32_t dictionary = 0;
  };
  // The data that is not in a catalog yet.
  struct Pending {
    CatalogBuilder catalog;
    std::uint64_t since = 0;
    std::uint64_t last_time = 0;  // in its lines
    EpochSet seconds = {};
    std::set<ChunkKey> dictionaries = {};
    std::map<ChunkKey, PutValue> values = {};  // put, and not committed
  };

  Pending& pending();
  Status AddCommit(const Commit& commit);
  Status WritePending(ByteSpan token);

  Repository* const repository_;
  PackWriter* const packs_;
  const BucketLife bucket_;
  Epoch first_kept_;
  std::uint64_t events_ = 0;
  std::map<std::uint64_t, FileSet> hours_;
  std::optional<std::uint64_t> listed_at_;
  std::map<std::uint64_t, std::vector<Damage>> damage_;
  // The catalog files of the current hour at its last FinishHour.
  std::set<FileId> finished_files_;

  LoadedHour hour_;  // the one that was opened last
  bool is_open_ = false;
  std::optional<FileId> last_written_;  // of its catalogs, since it was opened
  std::uint64_t last_time_ = 0;         // in its lines
  std::optional<Pending> pending_;
  std::vector<Status> put_results_;
};

}  // namespace carillon::backup
