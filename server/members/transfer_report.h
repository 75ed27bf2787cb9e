#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ring/placement/bucket_replicas.h"
#include "ring/report/ring_json.h"

// The partition transfers of a ring, combined from the reports of its nodes. Pure.
namespace carillon {

struct MemberTransfers {
  MemberPulls pulls;
  std::optional<double> bytes_per_second;       // its recent pull rate
  std::map<PartitionId, PartitionBytes> bytes;  // of values that it holds, by partition
  bool bytes_known = false;
};

// Encodes a report for another node as a JSON object. Later versions may add fields.
std::string EncodeTransfers(const MemberTransfers& member);
// DATA_LOSS: the JSON is malformed.
StatusOr<MemberTransfers> DecodeTransfers(std::string_view json);

// Fills in the bytes that each node has yet to receive: for the buckets of which it becomes a
// replica, how much less it holds than the other nodes. `members` is in the order of `state`.
void AddBytesLeft(const ClusterState& state, std::vector<MemberTransfers>* members);
// The total bytes that the nodes have yet to receive, and the time that this takes at the current
// rates. The time is left unset while moves are paused.
TransfersLeft LeftOf(const ClusterState& state, const std::vector<MemberTransfers>& members);

}  // namespace carillon
