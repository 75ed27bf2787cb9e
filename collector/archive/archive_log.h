#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/model/chunk_info.h"
#include "base/status.h"
#include "collector/pipeline/chunk_archive.h"
#include "collector/pipeline/parked_chunks.h"
#include "collector/pipeline/spool_log.h"

namespace carillon {

// A chunk whose events are to be written to an archive file.
struct ArchivedChunk {
  std::uint64_t number = 0;  // of its record in the log
  std::string bucket;
  ChunkInfo info;
};

// A log in the spool with the committed chunks that are not in an archive file yet.
//
// Keep adds a chunk, and Done marks it as archived. So each chunk goes through these states:
//
//   Keep --> waiting --Done--> done --no chunk of its segment waits--> removed
//
// The state `done` is kept only in memory. After a restart all chunks of the log wait again, and
// WindowWriter knows from its records which ones it has written.
//
// Threads: any, at once. Memory: about 300 bytes for each of `max_loaded` waiting chunks, and for
// each chunk of the range that Load was given last; 10 bytes for any other chunk (ParkedChunks).
class ArchiveLog final : public ChunkArchive {
 public:
  static constexpr std::size_t kMaxChunks = 1'000'000;
  static constexpr std::size_t kMaxLoaded = 20'000;

  // `spare_bytes` limits the log's size. Set it if the events go to the cluster as well as to the
  // archive, so that a full log never delays sending to the cluster. Beyond that size the log notes
  // each new chunk but drops its events, and beyond kMaxChunks it skips new chunks entirely. With
  // nullopt, nothing is dropped. Errors: those of SpoolLog::Open.
  static StatusOr<std::unique_ptr<ArchiveLog>> Open(SpoolLogOptions options,
                                                    std::optional<std::uint64_t> spare_bytes,
                                                    std::size_t max_loaded = kMaxLoaded);

  Status Keep(std::span<const SharedBytes> records) override;
  bool broken() const override { return broken_; }
  std::uint64_t bytes() const override { return log_->bytes(); }

  // The first second at or after `from` that has a waiting chunk.
  std::optional<Epoch> FirstWaiting(Epoch from) const;
  // The waiting chunks of these seconds, in order of arrival. Errors: those of the disk.
  StatusOr<std::vector<ArchivedChunk>> Load(const EpochRange& range);
  // Reads the compressed events of the chunk with this record `number`. DATA_LOSS: they are
  // damaged, or were not stored because the log was full. NOT_FOUND: Load has not returned it, or
  // it is done.
  StatusOr<SharedBytes> ReadValue(std::uint64_t number) const;
  void Done(std::span<const std::uint64_t> numbers);
  // Frees disk space: closes the log's current segment file, and removes the segments that precede
  // the first chunk that is not archived yet.
  Status Trim();
  // Whether the log has a chunk of `bucket` in `range` on the disk, archived or not.
  bool Holds(const std::string& bucket, const EpochRange& range) const;

  // When the oldest waiting chunk was created, in seconds since 1970; nullopt: no chunk waits.
  std::optional<std::uint64_t> oldest() const;
  // The number of chunks since Open whose events were dropped because the log was full.
  std::uint64_t left_out() const { return left_out_; }

 private:
  struct Slot {
    std::string bucket;
    ChunkInfo info;
    std::uint64_t created = 0;
    RecordLocation location;
  };
  using ParkedByBucket = std::map<std::string, ParkedChunks>;

  ArchiveLog(std::optional<std::uint64_t> spare_bytes, std::size_t max_loaded)
      : spare_bytes_(spare_bytes), max_loaded_(max_loaded) {}
  Status Recover(SpoolItem item);
  void Add(std::uint64_t number, Slot slot);
  static ParkedChunk Parked(std::uint64_t number, const Slot& slot);
  Status LoadParked(const std::string& bucket, const ParkedChunk& chunk);
  bool IsFull(std::uint64_t more) const { return spare_bytes_ && bytes() + more > *spare_bytes_; }

  const std::optional<std::uint64_t> spare_bytes_;
  const std::size_t max_loaded_;
  std::unique_ptr<SpoolLog> log_;
  std::atomic<std::uint64_t> left_out_{0};
  std::atomic<bool> broken_{false};
  std::mutex writing_;                   // one caller of log_; before mutex_
  mutable std::mutex mutex_;             // guards what follows
  std::map<std::uint64_t, Slot> slots_;  // waiting, and loaded
  ParkedByBucket parked_;                // waiting
  ParkedByBucket done_;                  // still on the disk
};

}  // namespace carillon
