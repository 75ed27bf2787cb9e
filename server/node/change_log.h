#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "server/node/input.h"

namespace carillon {

// The seconds whose manifests this node has written to, in this process: by commits, by pulls, and
// for others. A write is in the log from before it can be read until long after.
//
// Pure. One caller at a time. Memory: kMaxEntries of 40 bytes.
class ChangeLog {
 public:
  static constexpr std::size_t kMaxEntries = 32'768;

  void Begin(OperationId write, const std::string& bucket, Epoch epoch);
  // Whether it succeeded or not. Any other operation changes nothing.
  void End(OperationId write);

  // The writes that ended since `request.since`, and those under way. `boot`: of this process.
  // Cost: O(those).
  ChangesReply Read(const ReplicaChanges& request, std::uint64_t boot) const;

 private:
  struct Entry {
    std::string bucket;
    Epoch epoch;
  };
  std::map<OperationId, Entry> under_way_;
  std::deque<Entry> ended_;
  std::uint64_t first_ = 0;  // the sequence number of ended_.front()
};

}  // namespace carillon
