#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "server/node/protocol/input.h"

namespace carillon {

// An in-memory log of the seconds whose manifests this process has written, by commits, by copying
// from other replicas, or on behalf of other nodes. A write enters the log before it becomes
// readable, and stays until newer entries evict it.
//
// Pure. One caller at a time. Memory: kMaxEntries of 24 bytes, kMaxAdded of 8, and the names of
// the buckets in the log.
class ChangeLog {
 public:
  static constexpr std::size_t kMaxEntries = 32'768;
  // The log keeps the key hashes of this many chunks that the newest writes added. If a request for
  // one bucket covers writes whose hashes were dropped, the reply reports a gap (`has_gap`).
  static constexpr std::size_t kMaxAdded = 65'536;

  ChangeLog() = default;
  ChangeLog(const ChangeLog&) = delete;
  ChangeLog& operator=(const ChangeLog&) = delete;

  void Begin(OperationId write, const CommitWrite& lines);
  // Records that a manifest write passed to Begin has finished, whether it succeeded or failed.
  // Ignores a write that was not passed to Begin.
  void End(const WriteDone& write);

  // Returns the seconds of the writes that ended since `request.since`, or are in progress. `boot`
  // identifies this run of the process. If `request.since` is from an earlier run, the reply has
  // the whole log and sets `has_gap`. Cost: O(writes in that part of the log).
  ChangesReply Read(const ReplicaChanges& request, std::uint64_t boot) const;

 private:
  struct Write {
    std::string bucket;
    Epoch epoch;
    std::vector<std::uint64_t> added;  // ChunkKeyHash; a repair and a repeat add none
  };
  using EntryCounts = std::map<std::string, std::size_t>;  // by bucket
  struct Entry {
    EntryCounts::iterator bucket;
    Epoch epoch;
    std::uint64_t first_added = 0;  // its hashes in `added_` go from here to the next entry's
  };

  // The newest `kCapacity` values, by their sequence numbers. They share one allocation: small ones
  // that live for hours would each keep a page of otherwise free memory resident.
  template <typename Value, std::size_t kCapacity>
  class Newest {
   public:
    void Append(Value value) {
      if (values_.size() < kCapacity) values_.emplace_back();
      values_[end_++ % kCapacity] = std::move(value);
    }
    std::uint64_t first() const { return end_ - values_.size(); }
    std::uint64_t end() const { return end_; }
    const Value& operator[](std::uint64_t sequence) const { return values_[sequence % kCapacity]; }

   private:
    std::vector<Value> values_;
    std::uint64_t end_ = 0;
  };

  std::map<OperationId, Write> under_way_;
  EntryCounts buckets_;
  Newest<Entry, kMaxEntries> ended_;
  Newest<std::uint64_t, kMaxAdded> added_;
};

}  // namespace carillon
