#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "server/node/protocol/input.h"

namespace carillon {

// An in-memory log of the seconds whose manifests this process has written, by commits, by copying
// from other replicas, or on behalf of other nodes. A write enters the log before it becomes
// readable, and stays until newer entries evict it.
//
// Pure. One caller at a time. Memory: kMaxEntries of 100 bytes, and kMaxAdded of 8.
class ChangeLog {
 public:
  static constexpr std::size_t kMaxEntries = 32'768;
  // The log keeps the key hashes of this many chunks that the newest writes added. If a request for
  // one bucket covers writes whose hashes were dropped, the reply reports a gap (`has_gap`).
  static constexpr std::size_t kMaxAdded = 65'536;

  void Begin(OperationId write, const CommitWrite& lines);
  // Records that a manifest write passed to Begin has finished, whether it succeeded or failed.
  // Ignores a write that was not passed to Begin.
  void End(const WriteDone& write);

  // Returns the seconds of the writes that ended since `request.since`, or are in progress. `boot`
  // identifies this run of the process. If `request.since` is from an earlier run, the reply has
  // the whole log and sets `has_gap`. Cost: O(writes in that part of the log).
  ChangesReply Read(const ReplicaChanges& request, std::uint64_t boot) const;

 private:
  struct Entry {
    std::string bucket;
    Epoch epoch;
    std::vector<std::uint64_t> added;  // ChunkKeyHash; a repair and a repeat add none
  };
  std::map<OperationId, Entry> under_way_;
  std::deque<Entry> ended_;
  std::uint64_t first_ = 0;             // the sequence number of ended_.front()
  std::uint64_t first_with_added_ = 0;  // earlier entries have dropped their `added` lists
  std::size_t added_ = 0;               // in ended_
};

}  // namespace carillon
