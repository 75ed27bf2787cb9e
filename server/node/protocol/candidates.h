#pragma once

#include <string>
#include <vector>

#include "server/node/protocol/outbox.h"

namespace carillon {

// A partition has at most so many candidates, and only these may take a chunk as a fallback
// (replica_writes.h). So a search for a chunk that its homes do not have can end with them.
inline constexpr std::size_t kMaxCandidates = 12;
// A join, a leave, or a split gives a partition other candidates. The former ones hand off their
// chunks within this time, unless a home is away; and then no search calls a chunk missing.
inline constexpr Duration kWideSearchTime = std::chrono::minutes(5);
inline constexpr std::size_t kMaxSearched = 64;
// Beside one that has not answered so long after it was asked, the next is asked too: a hedge.
inline constexpr Duration kHedgeAfter = std::chrono::milliseconds(150);

// The homes of a partition, best first: this node if it serves reads, then the others that do, then
// those of the other list while it moves; those that are up before all others.
// Requires: the bucket exists.
std::vector<MemberIndex> HomesToAsk(const Scene& scene, PartitionId partition,
                                    const std::string& bucket);

// Whom to ask for what a partition holds, best first: its homes as HomesToAsk says, then who may
// stand in for them, those that are up first.
// Requires: the bucket exists.
std::vector<MemberIndex> CandidatesOf(const Scene& scene, PartitionId partition,
                                      const std::string& bucket);

// Where to look for a chunk: the candidates, and for kWideSearchTime after a change of the cluster
// state also the other members that are up. At most kMaxSearched. Requires: the bucket exists.
std::vector<MemberIndex> SearchOrderOf(const Scene& scene, PartitionId partition,
                                       const std::string& bucket);

// The first `n_val` homes of the list that serves reads in the partition's phase.
std::vector<MemberIndex> ReadHomesOf(const PartitionHomes& partition, std::uint32_t n_val);

// Whether a member may stand in for homes that are away. One that is being removed and is dead has
// been given up by an admin.
bool MayHoldForOthers(const Scene& scene, MemberIndex index);

}  // namespace carillon
