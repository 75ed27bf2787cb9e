#pragma once

#include <array>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/process/log_pace.h"
#include "base/process/mailbox_thread.h"
#include "base/status.h"
#include "base/time/clock.h"
#include "collector/pipeline/chunk_store.h"
#include "collector/pipeline/claim_buckets.h"
#include "collector/pipeline/claim_stage.h"
#include "collector/pipeline/kept_request.h"

namespace carillon {

class Sealer;

// Of counts by tenant: names; those that come later are together under kOtherTenants.
inline constexpr std::size_t kMaxTenantStats = 1000;
inline constexpr char kOtherTenants[] = "(others)";

struct DeduplicatorOptions {
  ChunkStore* store = nullptr;
  const Clock* clock = nullptr;
  ClaimLimits limits;
  Sealer* sealer = nullptr;              // sends the probes; null: they succeed
  std::function<bool()> spool_has_room;  // see ClaimStage::SetSpoolHasRoom
};

// How long calls took: those of up to kCallSeconds[i] are counted in within[i], and in all that
// follow.
inline constexpr std::array<double, 10> kCallSeconds = {0.002, 0.005, 0.01, 0.025, 0.05,
                                                        0.1,   0.25,  0.5,  1,     2};
struct ClaimCallTimes {
  std::array<std::uint64_t, kCallSeconds.size()> within{};
  std::uint64_t calls = 0;
  double seconds = 0;
};

struct DeduplicatorStats {
  ClaimCounts all;
  std::map<std::string, ClaimCounts, std::less<>> tenants;
  ClaimCallTimes calls;                // that were answered
  std::uint64_t waiting_requests = 0;  // for verdicts
  Duration overdue{0};                 // ClaimStage::OverdueFor
  // Events that went on unchecked, until none has for 10 minutes.
  std::uint64_t lately_unchecked = 0;
};

// The thread between the intake and the packer that has the ids of events claimed in the ring, and
// says which events are dropped: carries out what ClaimStage decides. What claims nothing goes
// through on the caller's thread.
//
// Threads: any, at once.
class Deduplicator {
 public:
  using Deliver = std::function<void(std::vector<KeptRequest>)>;

  // What the options point to outlives it. `deliver` is called on its thread or on a caller's, and
  // must not block.
  Deduplicator(DeduplicatorOptions options, Deliver deliver);
  ~Deduplicator();  // Stop

  void Start();
  void Add(std::vector<KeptRequest> requests);
  // All requests of this group have been added.
  void EndGroup(ClaimOwner owner);

  // Until all that was added is delivered, or for `grace`. False: something still waits.
  bool WaitUntilIdle(Duration grace);
  // What waits stays in the intake. Calls under way are not waited for, and not heard of; a bucket
  // that is being made is.
  void Stop();

  DeduplicatorStats stats() const;

 private:
  using Input = std::function<void(Deduplicator*, Instant, ClaimEffects*)>;

  Duration TimeToDeadline() const;
  void Loop();
  void AddNow(KeptRequest request, Instant now, ClaimEffects* effects);
  void Perform(ClaimEffects effects);
  void Count(const ClaimEffects& effects);
  void Send(const ClaimCall& call);
  void Send(const ProbeCall& probe);

  const DeduplicatorOptions options_;
  const Deliver deliver_;
  // The thread's own.
  ClaimStage stage_;
  Instant unchecked_at_;
  bool store_has_claims_ = true;  // another collector, to which an agent sends, has none
  LogPace duplicates_{1, std::chrono::minutes(1)};
  std::unordered_map<std::uint64_t, KeptRequest> held_;  // by number

  mutable std::mutex mutex_;  // guards what follows
  std::condition_variable idle_;
  DeduplicatorStats stats_;

  ClaimBuckets buckets_;
  MailboxThread<Input> thread_;  // last: it uses all of the above
};

}  // namespace carillon
