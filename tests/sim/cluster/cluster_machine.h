#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <variant>
#include <vector>

#include "server/node/membership/ring_control.h"
#include "server/shell/node_clock.h"
#include "server/shell/store_effects.h"
#include "storage/store.h"
#include "tests/sim/cluster/event_queue.h"
#include "tests/sim/support/simulated_file_system.h"
#include "tests/sim/support/simulated_key_value.h"

namespace carillon {

// The wall clock of one machine: the world's, off by so much.
class MachineClock final : public Clock {
 public:
  explicit MachineClock(const EventQueue* events) : events_(events) {}
  Instant Now() const override { return Instant(Elapsed() + kBegin); }
  WallTime WallNow() const override { return WallTime(kWallBegin + Elapsed() + offset); }

  static constexpr Duration kBegin = std::chrono::seconds(1'000);
  static constexpr std::chrono::seconds kWallBegin{1'700'000'000};
  Duration offset{};

 private:
  std::chrono::microseconds Elapsed() const {
    return std::chrono::microseconds(events_->now() + events_->suspended());
  }

  const EventQueue* events_;
};

// A machine's disk: the store on it, and what the node saved of the ring.
struct ClusterMachine {
  static constexpr std::uint64_t kMinMergeBytes = 1 << 10;

  ClusterMachine(const EventQueue* events, const StoreIdentity& identity, std::uint64_t seed)
      : clock(events), identity(identity), seed(seed) {}

  Status Open();
  // Gives the store those of the saved state.
  void SetTtlChanges() const;
  // The process ends; with it, what was not synced, in some manner.
  void Crash(CrashManner manner, Random* random);

  // What the store answers to effects: pages are small, so that there are many.
  StoreEffects effects() const { return StoreEffects(store.get(), 16); }
  // Everything of a partition, chunks and lines.
  std::vector<SyncEntry> AllOf(PartitionId partition) const;

  MachineClock clock;
  StoreIdentity identity;
  std::uint64_t seed;
  SimulatedFileSystem files;
  SimulatedKeyValueFactory indexes{&files};
  std::unique_ptr<NodeClock> node_clock;  // of the process
  std::unique_ptr<Store> store;           // null: not running
  SavedRing saved;                        // state null: knows no cluster yet
  std::uint64_t boots = 0;
  bool sync_failed = false;
  bool quick_expiry = false;  // segments close and expire within seconds
  std::uint64_t quick_grace_seconds = 1;
  bool ignores_longer_ttl = false;
};

}  // namespace carillon
