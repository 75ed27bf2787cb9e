#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "ring/report/cluster_view.h"

// What people ask of a ring: who has how much, what moves, who leaves. Pure.
namespace carillon {

struct MemberShare {
  std::size_t primaries = 0;
  std::size_t copies = 0;  // partitions it is a home of
};
// By member.
std::vector<MemberShare> SharesOf(const ClusterState& state);

// How far a change of homes has come: partitions that wait, write to both, verify.
struct MoveCounts {
  std::size_t waiting = 0;
  std::size_t dual = 0;
  std::size_t read_new = 0;
  std::size_t all() const { return waiting + dual + read_new; }
};
MoveCounts MovesOf(const ClusterState& state);

// Members as people sort them: node2 before node10. Their place in it is their mark.
std::vector<std::size_t> ByName(const ClusterState& state);

// Members that leave and are still in the ring.
struct Leaving {
  std::vector<std::string> busy;  // they go by themselves, once what they hold is handed off
  std::vector<std::string> dead;  // they stay until somebody starts or removes them
};
Leaving LeavingOf(const ClusterView& view);

bool IsVoter(const ClusterView& view, const NodeId& node);

// The name of a member, or the id of what is none (any more).
std::string NameOf(const ClusterState& state, const NodeId& node);
// How many seconds the rest takes if it goes on as it did; nullopt: not known yet.
std::optional<double> SecondsLeft(std::uint64_t done, std::uint64_t total, double seconds);

}  // namespace carillon
