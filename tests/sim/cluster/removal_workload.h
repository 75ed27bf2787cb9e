#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/cluster/cluster_node.h"

namespace carillon {

// Clients that commit chunks and remove every other one a little later, some with a chunk that
// takes its place in the same commit, each through any node.
//   I23 what is removed is listed by nobody, and is NOT_FOUND by key while nobody is away; in the
//       end it is removed at every home, also when the removal was stopped half-way.
//   I24 what nobody removed is there, and a chunk takes the place of another one exactly when that
//       one is removed.
class RemovalWorkload {
 public:
  using Nodes = std::vector<std::unique_ptr<ClusterNode>>;
  RemovalWorkload(ClusterShared* shared, const Nodes* nodes) : shared_(shared), nodes_(nodes) {}

  void Start();
  void Stop() { stopped_ = true; }
  // What it gave up on may still reach a home at any time. After this it has.
  void RepeatGivenUp();
  bool is_idle() const { return under_way_ == 0; }
  // What is wrong with the stores, once all is at rest.
  void CheckAll(const ClusterState& state) const;

  std::uint64_t committed() const { return committed_; }
  std::uint64_t removed() const { return removed_; }

 private:
  struct Chunk {
    ChunkInfo info;
    Bytes value;
    std::string replaces;  // the key of the one that it takes the place of; empty: none
    bool committed = false;
    bool removal_tried = false;
    bool removed = false;
  };
  using Then = std::function<void(const Status&)>;

  void ScheduleNext();
  std::string NewChunk(Epoch epoch, const std::string& replaces);
  void Put(const std::string& key, Then then);
  void Remove(const std::string& key);
  // Adds `added`, unless it is empty, and removes `removed`, unless it is.
  void Commit(const std::string& added, const std::string& removed, Then then);
  void TryUntilDone(std::function<Input(RequestId)> input, std::uint64_t tries, Then then);
  void CheckRemoved(const std::string& key);
  ClusterNode* AnyNode();

  ClusterShared* const shared_;
  const Nodes* const nodes_;
  std::map<std::string, Chunk> chunks_;
  std::vector<std::function<Input(RequestId)>> given_up_;
  std::uint64_t last_ = 0;
  std::uint64_t under_way_ = 0;
  std::uint64_t committed_ = 0;
  std::uint64_t removed_ = 0;
  bool stopped_ = false;
};

}  // namespace carillon
