#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "server/node/protocol/input.h"

namespace carillon {

// The seconds whose manifests this node has written to, in this process: by commits, by pulls, and
// for others. A write is in the log from before it can be read until long after.
//
// Pure. One caller at a time. Memory: kMaxEntries of 100 bytes, and kMaxAdded of 8.
class ChangeLog {
 public:
  static constexpr std::size_t kMaxEntries = 32'768;
  // Of the newest writes it also keeps which chunks they added. A reader of one bucket has a gap
  // where those are forgotten.
  static constexpr std::size_t kMaxAdded = 65'536;

  void Begin(OperationId write, const CommitWrite& lines);
  // Whether it succeeded or not. Any other operation changes nothing.
  void End(const WriteDone& write);

  // The writes that ended since `request.since`, and those under way. `boot`: of this process.
  // A position in the log of an earlier process gets all of this log, and a gap. Cost: O(those).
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
  std::uint64_t first_with_added_ = 0;  // earlier entries have lost theirs
  std::size_t added_ = 0;               // in ended_
};

}  // namespace carillon
