#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/model/chunk_key.h"

// What a manifest says of its chunks, and what a commit adds.
namespace carillon {

struct ChunkInfo {
  ChunkKey key = {};
  std::uint64_t events = 0;
  std::uint64_t raw_bytes = 0;  // of the events before compression
  std::uint32_t value_bytes = 0;
  std::uint32_t value_crc = 0;  // CRC32C
  // A node has made this entry from the events. The value has `events` lines, each is a JSON
  // object, and EndsLinesOnlyAtNewlines holds. Clients neither set nor see it. Replicas may differ
  // in it, so == ignores it.
  bool is_checked = false;
  // LinesCrcOf the events before compression; 0: not known. A writer sets it if another attempt may
  // store the same events under this key in other bytes. == ignores it, and lists do not show it.
  std::uint32_t lines_crc = 0;

  friend bool operator==(const ChunkInfo& a, const ChunkInfo& b) {
    return a.key == b.key && a.events == b.events && a.raw_bytes == b.raw_bytes &&
           a.value_bytes == b.value_bytes && a.value_crc == b.value_crc;
  }
};

// 30 bits of the CRC32C of `lines`; never 0.
std::uint32_t LinesCrcOf(ByteSpan lines);
inline constexpr std::uint32_t kMaxLinesCrc = (1U << 30) - 1;

// Whether two entries of one key are known to list the same events, in whatever bytes.
inline bool ListSameEvents(const ChunkInfo& a, const ChunkInfo& b) {
  return a.lines_crc != 0 && a.lines_crc == b.lines_crc && a.raw_bytes == b.raw_bytes;
}
// Whether `lines` are known to be the events that `entry` lists.
inline bool ListsLines(const ChunkInfo& entry, ByteSpan lines) {
  return entry.raw_bytes == lines.size() && entry.lines_crc == LinesCrcOf(lines);
}

// `value_bytes`, `is_checked`, and `lines_crc` in one number, as disks and nodes encode them.
inline constexpr std::uint64_t kCheckedBit = std::uint64_t{1} << 32;
inline constexpr int kLinesCrcShift = 33;
inline std::uint64_t PackSize(const ChunkInfo& chunk) {
  return chunk.value_bytes | (chunk.is_checked ? kCheckedBit : 0) |
         (std::uint64_t{chunk.lines_crc & kMaxLinesCrc} << kLinesCrcShift);
}
inline void UnpackSize(std::uint64_t number, ChunkInfo* chunk) {
  chunk->value_bytes = static_cast<std::uint32_t>(number);
  chunk->is_checked = (number & kCheckedBit) != 0;
  chunk->lines_crc = static_cast<std::uint32_t>(number >> kLinesCrcShift) & kMaxLinesCrc;
}

// The line that removes a chunk (IsRemoval): it has a key, and nothing else.
inline ChunkInfo RemovalLine(ChunkKey chunk) {
  return {.key = RemovalOf(std::move(chunk))};
}

// A writer's promise that it adds nothing at or before `epoch` any more, but for late events. Its
// first seal announces the writer. One that leaves ends the wait for it, until it seals again.
struct Seal {
  // The writer's number (SealOf), below kMarks, and marks that change what the seal says.
  std::uint64_t writer = 0;
  Epoch epoch;
  std::string name = {};  // empty: the number in decimal is the name
  // Random for each start of the writer, so that nodes notice two under one name; 0: not given.
  std::uint32_t process = 0;

  // The node that takes the seal sets these two. Stored seals from before 0.10.0 lack them.
  std::uint64_t stamp = 0;       // orders a writer's seals; about the milliseconds since 1970
  StateVersion generation = {};  // of the bucket

  std::uint64_t number() const { return writer & (kMarks - 1); }
  bool leaves() const { return (writer & kLeaves) != 0; }
  // It counts for every bucket that the writer has sealed a second of.
  bool of_all_buckets() const { return (writer & kOfAllBuckets) != 0; }

  // In `writer`, so that disks and nodes of every version keep them.
  static constexpr std::uint64_t kLeaves = std::uint64_t{1} << 63;
  static constexpr std::uint64_t kOfAllBuckets = std::uint64_t{1} << 62;
  static constexpr std::uint64_t kMarks = kOfAllBuckets;
  // The numbers from this one on belong to no writer. Releases up to 0.9.0 stored some of them.
  static constexpr std::uint64_t kNumbers = kMarks - 3;
  // The epoch of a writer that has not sealed anything yet, where nobody else has either.
  static constexpr Epoch kNothing{1};
  friend bool operator==(const Seal&, const Seal&) = default;
};

// The seal of the writer `name` (CheckName) up to `epoch`. A name that is a number in decimal is
// that number, and any other name is hashed. `marks`: Seal::kLeaves, Seal::kOfAllBuckets, or both.
Seal SealOf(std::string_view name, Epoch epoch, std::uint64_t marks = 0);

// A valid writer's name for any `text`, such as "load.web7.app". It is `text` itself if that is
// valid, and otherwise ends in a hash of it, so that different texts stay different.
std::string WriterNameOf(std::string_view text);

inline constexpr std::size_t kMaxChunksPerCommit = 4096;

// One CommitSecond: all of it becomes visible, or none. Every chunk is of `epoch` and `dc`. Chunks
// may be RemovalLines: what they name is not listed any more, is NOT_FOUND, and cannot come back.
struct Commit {
  std::string bucket = {};
  Epoch epoch = {};
  std::string dc = {};
  std::vector<ChunkInfo> chunks = {};  // at most kMaxChunksPerCommit; may be empty with a seal
  std::optional<Seal> seal = {};
  friend bool operator==(const Commit&, const Commit&) = default;
};

// The commit after which no second of the bucket and dc waits for the writer `name`.
inline Commit CommitOfLeave(std::string bucket, std::string dc, std::string_view name, Epoch now) {
  return {.bucket = std::move(bucket),
          .epoch = now,
          .dc = std::move(dc),
          .seal = SealOf(name, Seal::kNothing, Seal::kLeaves)};
}

// INVALID_ARGUMENT: a name, an epoch, or a chunk that does not belong to this second.
Status Validate(const Commit& commit);

// The value of a manifest record (docs/FORMATS.md): chunks and seal; bucket, epoch, and dc are in
// the record's key. Order of chunks is kept. A seal without a stamp keeps only `writer` and
// `epoch`.
Bytes EncodeCommitValue(const Commit& commit);
// Fills chunks and seal of a commit whose bucket, epoch, and dc are given.
// DATA_LOSS: not what EncodeCommitValue writes.
Status DecodeCommitValue(ByteSpan value, Commit* commit);

// The manifest of one (bucket, epoch, dc), as far as it was asked for.
struct Second {
  Epoch epoch;
  std::string dc;
  std::vector<ChunkInfo> chunks;  // by cell, type, subtype, number
  // Every writer of its dc had sealed it before its manifest was read, or had left. Late events may
  // still be added: then `revision` changes.
  bool complete = false;
  // RevisionOf all its lines, also those of removed chunks and those that a filter took out.
  std::uint64_t revision = 0;
};

// A digest of what a second holds: it changes with every chunk that is added or removed, and is the
// same wherever the same lines are listed, in any order. Cost: a hash of 100 bytes a chunk.
std::uint64_t RevisionOf(const std::vector<ChunkInfo>& chunks);

// The CRCs that removed chunks had. A key that was removed without ever being listed has none.
using RemovedCrcs = std::map<ChunkKey, std::uint32_t>;

// Takes out removed chunks and the lines that remove them; the order of the others is kept.
// Adds the removed chunks to `crcs`, unless that is null.
void LeaveOutRemoved(std::vector<ChunkInfo>* chunks, RemovedCrcs* crcs = nullptr);

}  // namespace carillon
