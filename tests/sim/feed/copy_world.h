#pragma once

#include <functional>
#include <optional>
#include <string>

#include "feed/services/replication/replication_service.h"
#include "tests/sim/feed/sim_process.h"

namespace carillon {

// Two clusters, each with faults and admins of its own. The writers and deleters of a FeedLedger
// work on the source. A scenario is a script that runs on a fiber; its first error is the
// violation.
class CopyWorld {
 public:
  // `source_ttl`: of the source's bucket at first, in seconds; 0: forever.
  CopyWorld(std::uint64_t seed, const SimOptions& options, std::uint64_t source_ttl = 0,
            const ClusterMutations& source_mutations = {});
  virtual ~CopyWorld() = default;

  // Once.
  SimResult Run();

 protected:
  static constexpr std::uint64_t kStorm = 40 * kSecond;

  // The rest is for fibers. Run waits for those of Spawn, which must end when is_over().
  void Spawn(std::function<void()> work);
  bool is_over() const { return is_over_; }
  bool is_storm() const { return events_.now() < storm_end_ && !is_over_; }
  // False: the run is over.
  bool Pause(std::uint64_t time) { return !is_over_ && fibers_.Sleep(time) && !is_over_; }
  std::uint64_t Below(std::uint64_t limit) { return shared_->random.Below(limit); }

  // Faults strike for `time`. Returns when the writers and deleters have ended, too.
  Status RunStorm(const std::function<void()>& start_services, std::uint64_t time = kStorm);
  // Repeats `attempt` until it is OK. Otherwise returns its last error, after `what`.
  Status Eventually(std::string_view what, const std::function<Status()>& attempt,
                    std::uint64_t seconds = ClusterWorld::kCalmSeconds);
  // `attempt` must fail with a message that contains `reason`. It is repeated after errors that may
  // pass.
  Status ExpectRefusal(std::string_view reason, const std::function<Status()>& attempt);

  // Of a process that lives until the run is over.
  SimClient Connect(SimCluster* cluster);
  // In the storm, a process is killed after a while. The result fails from then on.
  std::function<Status()> NewLife();

  // Runs the service until `life` fails, or the service does. The source is behind a slow link.
  Status Replicate(SimCluster* from, SimCluster* to, const std::function<Status()>& life,
                   const std::string& bucket = kSimBucketOfFeed);
  // Keeps a replication from the source to the target running, until the service refuses to go on.
  void StartReplication();

  static StatusOr<EventIds> ReadEvents(SimCluster* cluster,
                                       const std::string& bucket = kSimBucketOfFeed);
  StatusOr<EventIds> AwaitEvents(SimCluster* cluster, const std::string& bucket = kSimBucketOfFeed);
  static Status ExpectEvents(SimCluster* cluster, const EventIds& wanted,
                             const std::string& bucket = kSimBucketOfFeed);
  // Of all seconds in the source. `where`: as in DeletionRequest.
  Status DeleteInSource(const std::optional<std::string>& where);
  Status ShortenTtlOfSource();

  const std::string mutation_;
  EventQueue events_;
  Fibers fibers_{&events_};
  SimCluster source_;
  SimCluster target_;
  ClusterShared* const shared_ = source_.world.shared();
  SimEnvironment environment_{shared_, &fibers_};
  FeedLedger ledger_{shared_, &fibers_, &source_.store};
  bool is_cut_ = false;       // the link to the source of a replication
  Status refusal_;            // that has ended a service of StartReplication
  std::uint64_t checks_ = 0;  // of a copy that was still changing
  std::uint64_t kills_ = 0;

 private:
  virtual Status RunScript() = 0;

  bool HasViolations();
  void RunFor(std::uint64_t time);

  std::uint64_t storm_end_ = 0;
  std::uint64_t refusals_ = 0;
  std::size_t running_ = 0;  // fibers of Spawn
  bool is_calm_ = false;
  bool is_over_ = false;
};

}  // namespace carillon
