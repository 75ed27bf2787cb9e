#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <thread>

#include "base/time/clock.h"

// The kinds of a node's work, and the threads that do them. Live work goes first, and bulk work
// gets what is left (docs/design/0030-classes-of-work.md). Threads: any, at once.
namespace carillon {

enum class WorkKind : std::uint8_t {
  // Live.
  kRequests,   // sockets, TLS, and the core; also every thread without a kind, such as gRPC's
  kWrites,     // posted events, and the disks' logs
  kReads,      // recent seconds, and the checks of commits
  kIndex,      // RocksDB's flushes
  kFollowers,  // views, hooks, consumer groups, and alerts
  kUpkeep,     // gossip, expiry, and health
  // Bulk.
  kQueries,
  kUrgentColumns,  // new and deleted events of buckets that are being queried
  kColumns,        // all other column files, and counts
  kLists,          // long lists of manifests
  kHistory,        // older chunks
  kJobs,           // deletions and bucket removals
  kRepair,         // comparisons of replicas, and surveys of the store
  kCompaction,     // of the index
  kScrub,
};
inline constexpr std::size_t kWorkKinds = static_cast<std::size_t>(WorkKind::kScrub) + 1;

bool IsBulk(WorkKind kind);
// Kinds that wait in one FairQueue get time in proportion to their weights.
int WeightOf(WorkKind kind);

// Gives the calling thread a name of at most 15 bytes, and the priority of `kind`. From now on its
// CPU time counts for `kind`. A repeated call changes only the kind, and must keep the class.
//
// A new thread inherits its starter's priority, and cannot raise it. So a bulk thread must not
// start a live one.
void ClassifyThread(WorkKind kind, const char* name);
// Starts a thread that calls ClassifyThread, and then `work`. `name` is a literal.
std::thread StartThread(WorkKind kind, const char* name, std::function<void()> work);

WorkKind KindOfThread();
// A bulk thread can lose the CPU for long, so it must not take over work that live threads await.
inline bool IsBulkThread() {
  return IsBulk(KindOfThread());
}

// The CPU time of this process by the name of each kind. No value ever falls. Cost: a small file
// for each thread without a kind.
std::map<std::string, double> CpuSecondsByWork();

// How long the threads that serve requests and writes have run, and have waited for a core. Both
// are 0 if the kernel does not report them. Cost: a small file for each such thread.
struct CpuDemand {
  Duration ran{};
  Duration waited{};
};
CpuDemand CpuDemandOfWrites();

// Times one pass of a periodic survey whose cost grows with the store. Use it on one thread.
class SurveyTimer {
 public:
  SurveyTimer();
  // The pause before the next pass, at least `least`. With it, the survey takes at most a fiftieth
  // of a core, and a fifth of a disk's time.
  Duration Rest(Duration least) const;

 private:
  const Instant began_;
  const Duration cpu_before_;
};

}  // namespace carillon
