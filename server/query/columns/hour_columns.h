#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "query/columns/column_file.h"
#include "server/query/columns/column_stamp.h"
#include "storage/file_system.h"

namespace carillon {

// A column file that is open. Threads: any, at once.
class OpenColumnFile {
 public:
  struct Block {
    const OpenColumnFile* file = nullptr;
    const sql::ColumnBlock* content = nullptr;
    EpochRange seconds;                                        // of its chunks
    Digest chunks;                                             // the sum of their DigestOfChunk
    std::vector<std::pair<std::uint64_t, Digest>> spans = {};  // the same by span, ascending
  };

  // `number`: the file's number within its hour. DATA_LOSS: the file is not a column file, is
  // damaged, or has another version. Other errors: those of FileSystem.
  static StatusOr<std::shared_ptr<const OpenColumnFile>> Open(FileSystem* files,
                                                              const std::string& path,
                                                              std::uint32_t number);

  std::uint32_t number() const { return number_; }
  const sql::ColumnFile& content() const { return content_; }
  const std::vector<Block>& blocks() const { return blocks_; }
  std::uint64_t size() const { return size_; }
  std::uint64_t chunks() const { return chunks_; }
  std::uint64_t events() const { return events_; }
  std::size_t memory() const { return memory_; }

  // DATA_LOSS: damaged. UNAVAILABLE: the disk fails.
  StatusOr<Bytes> Read(const sql::FilePart& part) const;
  // Reads all bytes of a block, for copying it to another column file. Unlike Read, it checks no
  // CRC.
  StatusOr<Bytes> ReadBlock(const sql::ColumnBlock& block) const;

 private:
  OpenColumnFile() = default;
  StatusOr<Bytes> ReadAt(std::uint64_t offset, std::uint64_t size) const;

  std::unique_ptr<ReadableFile> file_;
  std::uint32_t number_ = 0;
  sql::ColumnFile content_;
  std::vector<Block> blocks_;
  std::uint64_t size_ = 0;
  std::uint64_t chunks_ = 0;
  std::uint64_t events_ = 0;
  std::size_t memory_ = 0;
};

// The column files of one hour, as they were at a moment. Threads: any, at once.
class HourColumns {
 public:
  using Files = std::vector<std::shared_ptr<const OpenColumnFile>>;
  // Where a chunk's events are.
  struct Place {
    std::uint32_t block = 0;  // of blocks()
    std::uint32_t chunk = 0;  // in the block
  };

  // Requires: at least one file; the newest is the last.
  explicit HourColumns(Files files);

  const Files& files() const { return files_; }
  const std::vector<const OpenColumnFile::Block*>& blocks() const { return blocks_; }
  const Digest& chunks() const { return chunks_; }  // of all blocks
  const std::optional<ColumnStamp>& stamp() const { return stamp_; }
  // Whether the hour has chunks that could not be made into columns.
  bool has_left_out() const { return files_.back()->content().left_out > 0; }
  std::size_t memory() const { return memory_; }

  // nullopt: the files lack the chunk, or have it with another CRC. The first call builds an index.
  std::optional<Place> Find(std::uint64_t key_hash, std::uint32_t value_crc) const;

 private:
  const Files files_;
  const std::optional<ColumnStamp> stamp_;
  std::vector<const OpenColumnFile::Block*> blocks_;
  Digest chunks_;
  std::size_t memory_ = 0;
  mutable std::once_flag indexed_;
  mutable absl::flat_hash_map<std::uint64_t, Place> places_;  // by the hash of the key
};

}  // namespace carillon
