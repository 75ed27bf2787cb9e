#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/cluster/cluster_workload.h"

namespace carillon {

// Writers that come and go: each announces itself, writes to the second that it is, seals one after
// the other, and leaves. Most then return under the same name. Lists, and readers of ranges who
// take their time, say which seconds are complete:
//   A1 a complete second has all that writers add to it who were live when it was first asked
//   for, also what they add later.
class SealingWriters {
 public:
  using Nodes = std::vector<std::unique_ptr<ClusterNode>>;
  SealingWriters(ClusterShared* shared, const Nodes* nodes, ClusterWorkload* workload)
      : shared_(shared), nodes_(nodes), workload_(workload) {}

  // Nothing, unless the settings want some.
  void Start();
  void Stop() { stopped_ = true; }
  // When all is over: complains of what is not so.
  void Check() const;

 private:
  struct Writer {
    std::string name;
    Epoch mark;                      // complete, or sealed under its name, when it came
    std::uint64_t announced_at = 0;  // 0: not yet
    std::uint64_t leaves_at = 0;
    Epoch sealed;
    std::multiset<Epoch> open;  // seconds that it is writing to
    bool sealing = false;
  };
  struct Line {
    std::size_t writer = 0;
    Epoch epoch;
    std::string key;
  };
  struct Seen {  // a second that was called complete
    std::uint64_t asked_at = 0;
    Epoch epoch;
    std::set<std::string> keys;
  };

  Epoch Now() const;
  // Without `former`, the writer has a new name.
  void Begin(const Writer* former = nullptr);
  void Announce(std::size_t index, const SecondsAnswer& list);
  void CatchUp(std::size_t index);
  void Work(std::size_t index);
  void Write(std::size_t index, Epoch epoch);
  void SealNext(std::size_t index);
  void Leave(std::size_t index);
  void ReadSlowly();
  void HandleComplete(std::uint64_t asked_at, Epoch mark);
  bool WasCompleteBefore(std::uint64_t time, Epoch epoch) const;
  void HandleList(std::uint64_t asked_at, const SecondsAnswer& list);

  ClusterShared* const shared_;
  const Nodes* const nodes_;
  ClusterWorkload* const workload_;
  std::vector<std::unique_ptr<Writer>> writers_;
  std::vector<Line> lines_;
  std::vector<Seen> seen_;
  std::map<std::uint64_t, Epoch> complete_;  // by the time of the question
  bool stopped_ = false;
};

}  // namespace carillon
