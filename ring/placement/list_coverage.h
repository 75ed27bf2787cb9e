#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "ring/placement/preference_list.h"

// Decides whether a list of manifests has every acknowledged commit. Lists, the digests of an
// hour's manifests (hour tokens), and `ring status` share this rule, and tests/data/coverage has
// its scenarios. Pure.
//
// A commit is on w members of w failure domains (FailureDomainsOf): on homes of its partition, or
// on any other members as fallbacks. So a list is complete if n - w + 1 homes of each partition
// have answered, and fewer than w failure domains are missing. A domain is missing if it has:
//
//   * a home that has not answered, or has lost commits;
//   * another member that has not reported what it holds as a fallback;
//   * a member that is gone: removed without a handoff, so that its commits have one copy fewer.
//
// Members that are gone never answer, and an admin has accepted their loss. They make a list
// partial only while another member is missing too.
namespace carillon {

// How complete a list is, given the replicas that have answered; from the worst to the best.
enum class Coverage : std::uint8_t {
  kTooFewHomes,  // partial, and refused unless the caller accepts partial results
  kPartial,      // enough homes have answered, but fallbacks may hold other commits
  kComplete,
};

// What a reader knows of the commits that a member holds as a fallback.
enum class Presence : std::uint8_t {
  kHeard,   // the member has reported them, or never holds any
  kSilent,  // it has not reported them
  kGone,    // it is down, and is being removed
};
Presence PresenceOf(const Member& member, bool is_up, bool has_answered);

// The replies that a reader has received for one partition.
struct PartitionReplies {
  std::span<const Quorum> quorums;  // ReadQuorumsOf
  // Whether the given replica has answered, and has lost none of the commits that it acknowledged.
  std::function<bool(MemberIndex)> has_answered;
  // The number of fallbacks that have answered, but have lost commits of the partition or handed
  // them off meanwhile.
  std::size_t gaps = 0;
};

// Decides whether a list is complete, for a reader that queries each partition of one bucket
// separately.
class ListCoverage {
 public:
  ListCoverage() = default;
  // Until SetPresence is called, every node counts as having reported the commits that it holds as
  // a fallback (kHeard). `removed_racks` has one entry for each node that has lately left the ring
  // without a handoff: its rack, or "" if its commits were not known to be on w racks.
  ListCoverage(const ClusterState& state, const BucketRules& rules,
               std::span<const std::string> removed_racks);

  void SetPresence(MemberIndex member, Presence presence);

  // Returns how complete the list of one partition is. Cost: O(replicas), in a ring of any size.
  Coverage Of(const PartitionReplies& replies) const;
  // Returns how complete the list of one partition is, judged by only one of the read quorums in
  // `replies.quorums`.
  Coverage OfQuorum(const PartitionReplies& replies, const Quorum& quorum) const;

 private:
  std::vector<Presence> presence_;    // by member
  std::vector<MemberIndex> domains_;  // by member
  std::vector<std::size_t> unheard_;  // by domain: members that are silent, gone, or removed
  std::size_t unheard_domains_ = 0;
  std::size_t silent_members_ = 0;
};

// Returns how complete the list of each partition is, for a reader that asks each node once, so
// that a node answers for all its partitions or for none. `presence` has one entry for each node,
// in the order of `state.members`.
std::vector<Coverage> CoverageOfPartitions(const ClusterState& state, const BucketRules& rules,
                                           std::span<const std::string> removed_racks,
                                           std::span<const Presence> presence);

}  // namespace carillon
