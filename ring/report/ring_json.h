#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ring/report/cluster_problems.h"

// The ring as JSON: what `carillon --format json ring ...` prints and /v1/ring answers. Pure.
namespace carillon {

class JsonWriter;

// Writes the array that is the value of a key "problems".
void WriteProblems(const ClusterProblems& problems, JsonWriter* json);
// Writes the keys "troubles", with a sentence for each problem, and "problems".
void WriteTroublesAndProblems(const ClusterProblems& problems, JsonWriter* json);

std::string StatusJson(const RingStatus& status);
std::string MembersJson(const ClusterView& view);
std::string HistoryJson(const ClusterView& view);

// What one member said of its pulls, or why it said nothing.
struct MemberPulls {
  std::string name;
  std::string error;  // empty: it was asked, and answered
  std::vector<PullView> pulls;
  std::size_t waiting = 0;
  std::size_t foreign = 0;  // partitions it holds and is no home of
  // What it is still to get of partitions that it becomes a home of; nullopt: not known.
  std::optional<std::map<PartitionId, std::uint64_t>> bytes_left = {};
};
std::uint64_t SumOf(const std::map<PartitionId, std::uint64_t>& bytes);

// Until nothing moves any more; nullopt: not known.
struct TransfersLeft {
  std::optional<std::uint64_t> bytes;
  std::optional<double> seconds;
  double bytes_per_second = 0;  // the recent rate of all members together
};
std::string TransfersJson(const ClusterState& state, const std::vector<MemberPulls>& members,
                          const std::optional<TransfersLeft>& left = {});

}  // namespace carillon
