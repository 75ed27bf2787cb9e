#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/chunk/dictionary_maker.h"
#include "client/client.h"
#include "feed/services/cluster/remaining_loss.h"

namespace carillon {

// Collects the chunks that a load skips because an earlier load stored them, and commits them again
// in batches (RepeatCommits), in case the earlier commit reached too few replicas.
//
// A chunk that proves lost is put back under its key. If its lines cannot be compressed to the same
// bytes again, it gets a Replacement.
//
// Threads: one caller at a time. `client` outlives it. Memory: kMaxLineBytes.
class RepeatedCommits {
 public:
  static constexpr std::size_t kMaxLineBytes = std::size_t{32} << 20;

  RepeatedCommits(Client* client, std::string bucket)
      : client_(client), bucket_(std::move(bucket)) {}

  // Queues `chunk`, and flushes if the batch is full. `removed` has the chunk numbers of older
  // chunks that `chunk` may have replaced; their removal is committed again with it. `events`: its
  // lines, or empty if they are not known.
  Status Add(const ChunkInfo& chunk, const std::vector<std::uint64_t>& removed, ByteSpan events);
  // Waits for the commits of all added chunks. Errors: those of RepeatCommits, and of a put.
  Status Flush();

  // If no node has `remainder`, what a deletion left of `events`, it is replaced by all of them.
  // False: it is not lost.
  StatusOr<bool> ReplaceIfLost(const ChunkKey& remainder, ByteSpan events);

  // The events of the added chunks that have proved lost.
  std::uint64_t lost_events() const { return lost_events_; }
  // Sentences on what was put back, and on what those seconds still lack. None if nothing was.
  std::vector<std::string> DescribeRefill() const;

 private:
  struct Refill {
    ChunkInfo chunk;
    Bytes value;
    std::vector<ChunkInfo> lines;  // of its commit
  };

  StatusOr<Refill> RefillOf(const ChunkInfo& lost, ByteSpan events);
  Status PutBack(std::vector<Refill> refills, CopySide* target);

  Client* const client_;
  const std::string bucket_;
  std::map<ChunkKey, ChunkInfo> lines_;
  std::map<ChunkKey, Bytes> events_;
  std::size_t event_bytes_ = 0;
  std::map<ChunkKey, DictionaryStore::Dictionaries> dictionaries_;  // by place, during a Flush
  std::uint64_t lost_events_ = 0;
  LostTally refilled_;
};

}  // namespace carillon
