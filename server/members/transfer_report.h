#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ring/report/ring_json.h"

// What moves in a ring, put together from what its members say. Pure.
namespace carillon {

struct MemberTransfers {
  MemberPulls pulls;
  std::optional<double> bytes_per_second;      // that it pulls lately
  std::map<PartitionId, std::uint64_t> bytes;  // of values that it holds, by partition
  bool bytes_known = false;
};

// As one member tells another: an object of JSON, to which later versions may add.
std::string EncodeTransfers(const MemberTransfers& member);
// DATA_LOSS: no such object.
StatusOr<MemberTransfers> DecodeTransfers(std::string_view json);

// Fills in what each member, in the order of the state, is still to get: of every partition that it
// becomes a home of, what it has less than the others.
void AddBytesLeft(const ClusterState& state, std::vector<MemberTransfers>* members);
// The sum of it, and how long that takes if all go on as they do. No seconds are told while moves
// are paused.
TransfersLeft LeftOf(const ClusterState& state, const std::vector<MemberTransfers>& members);

}  // namespace carillon
