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
// Threads: any, at once. Memory: about 300 bytes a chunk.
class ArchiveLog final : public ChunkArchive {
 public:
  static constexpr std::size_t kMaxChunks = 1'000'000;

  // `spare_bytes` limits the log's size. Set it if the events go to the cluster as well as to the
  // archive, so that a full log never delays sending to the cluster. Beyond that size the log notes
  // each new chunk but drops its events, and beyond kMaxChunks it skips new chunks entirely. With
  // nullopt, nothing is dropped. Errors: those of SpoolLog::Open.
  static StatusOr<std::unique_ptr<ArchiveLog>> Open(SpoolLogOptions options,
                                                    std::optional<std::uint64_t> spare_bytes);

  Status Keep(std::span<const SharedBytes> records) override;
  bool broken() const override { return broken_; }
  std::uint64_t bytes() const override { return log_->bytes(); }

  // The waiting chunks, in order of arrival. Cost: a copy of each.
  std::vector<ArchivedChunk> Waiting() const;
  // Reads the compressed events of the chunk with this record `number`. DATA_LOSS: they are
  // damaged, or were not stored because the log was full. NOT_FOUND: the record has been removed.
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
    bool done = false;
  };

  explicit ArchiveLog(std::optional<std::uint64_t> spare_bytes) : spare_bytes_(spare_bytes) {}
  Status Recover(SpoolItem item);
  bool IsFull(std::uint64_t more) const { return spare_bytes_ && bytes() + more > *spare_bytes_; }

  const std::optional<std::uint64_t> spare_bytes_;
  std::unique_ptr<SpoolLog> log_;
  std::atomic<std::uint64_t> left_out_{0};
  std::atomic<bool> broken_{false};
  std::mutex writing_;        // one caller of log_; before mutex_
  mutable std::mutex mutex_;  // guards what follows
  std::map<std::uint64_t, Slot> slots_;
};

}  // namespace carillon
