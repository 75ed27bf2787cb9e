#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <vector>

#include "feed/services/backup/repository.h"

// A pack is a backup file with the bytes of many chunks (values): kPackMagic, and then the values
// end to end. Their CRCs are in the catalogs.
namespace carillon::backup {

// Fills one pack while another thread writes the one before.
// Threads: one caller at a time. Memory: up to two packs.
class PackWriter {
 public:
  struct Position {
    FileId pack;
    std::uint32_t offset = 0;
  };

  // `repository` outlives this object. `max_bytes`: the size limit of a pack file. A pack file
  // exceeds it only if it holds a single chunk that does not fit.
  explicit PackWriter(Repository* repository, std::uint32_t max_bytes = kMaxPackBytes)
      : repository_(repository), max_bytes_(max_bytes) {}

  // Begins a new series of pack files for `hour`, and forgets those that Finish has not returned.
  // The new files get ids greater than `after`.
  void Start(const BucketHour& hour, const FileId& after);
  // Appends a chunk's bytes to the current pack file, and returns their position. Packs are written
  // in the background, so an error means that an earlier pack failed. It is returned until Start.
  StatusOr<Position> Append(ByteSpan value);
  // Waits until all pack files begun since Start are durable, and returns their ids and sizes.
  StatusOr<std::vector<Pack>> Finish();

  std::size_t packs() const { return packs_.size(); }  // since Start
  void FreeMemory();

 private:
  Status Await();
  Status WriteOpenPack();

  Repository* const repository_;
  const std::uint32_t max_bytes_;
  BucketHour hour_;
  FileId last_id_;
  std::vector<Pack> packs_;  // the last one is open unless `open_` is empty
  Status failure_;
  Bytes open_;
  // The pack that the thread `writing_` is storing, and the result of that write. Only that thread
  // may use them while it exists.
  Bytes written_;
  Status write_status_;
  std::unique_ptr<Environment::Thread> writing_;  // last, so that it is waited for first
};

// Receives each chunk that ReadPacked reads: its index in `lines`, and its bytes or the reason
// (DATA_LOSS) why its pack file lacks them. Returning an error ends the read.
using TakePacked = std::function<Status(std::size_t, StatusOr<SharedBytes>)>;

// Reads the chunks of the catalog entries `lines` from their pack files, in order, checks their
// CRCs, and passes them to `take`. Neighbouring chunks in a pack file share one request. Requires:
// each entry is of `catalog`, and has_value(). Memory: 36 MiB.
Status ReadPacked(Repository* repository, const Catalog& catalog,
                  std::span<const Line* const> lines, const TakePacked& take);

}  // namespace carillon::backup
