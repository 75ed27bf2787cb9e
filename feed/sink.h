#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "feed/checkpoint.h"
#include "feed/subscription.h"

namespace carillon {

// A second is delivered this many seconds after its end, because commits may still be in flight.
inline constexpr std::uint64_t kDeliveryDelay = 2;
// How long version 0.2 remembered what a hook or a consumer group had delivered, in seconds.
inline constexpr std::uint64_t kOldLookBack = 9 * kDaySeconds;

// The time until a second of the wall clock begins; a short pause if it has begun.
Duration UntilSecond(std::uint64_t second, const Clock& clock);
// The time until the first second of `pending` is due for delivery; kNoTurn if it is empty.
Duration UntilDue(const EpochSet& pending, const Clock& clock,
                  std::uint64_t delay = kDeliveryDelay);

// What a hook, a consumer group, or a view does with the changes of its bucket.
//
// A sink is told which seconds may have changed, and some of them may be unchanged. It lists them,
// and compares them with its own records. Two nodes may run the same sink for a while, so it stores
// its records as VersionedDocuments. ABORTED from any call means that another node has written
// them: the sink is then unloaded, and loaded again.
//
// Threads: one caller at a time. A call may wait for the cluster.
class Sink {
 public:
  // How long one call of Follow (a turn) works before it gives way to other followers.
  static constexpr Duration kTimeSlice = std::chrono::milliseconds(200);

  struct Turn {
    // The seconds to look at. The sink erases those that it has handled.
    EpochSet* pending = nullptr;
    // `pending` covers every commit that was acknowledged before this second. 0: not known, because
    // of the error in `trouble`.
    std::uint64_t known_until = 0;
    Status trouble;
  };

  // The work that is left after a turn.
  struct Backlog {
    std::optional<std::uint64_t> since;        // the second in which the oldest work became due
    std::string trouble;                       // why it fails; empty: it does not
    std::optional<std::uint64_t> firing = {};  // of an alert: the number of its rows that fire
  };

  virtual ~Sink() = default;

  // Reads the sink's stored records when this node takes the follower over. Returns the second
  // before which changes are to be ignored; it becomes Checkpoint::floor if that is not set yet.
  virtual StatusOr<std::uint64_t> Load(const Checkpoint& checkpoint) = 0;
  // Handles pending seconds for a while (one turn). Returns the pause before the next call if
  // nothing changes, or kNoTurn if only a change or a request needs another call.
  virtual StatusOr<Duration> Follow(const Turn& turn) = 0;
  // Stores what it has handled so far.
  virtual Status Flush() { return OkStatus(); }
  // Called for an hour without pending seconds. If the sink has finished the hour, returns a number
  // of its own choice, which the checkpoint stores with the hour. nullopt: work is left in the
  // hour, so a node that takes the follower over must examine it.
  virtual std::optional<std::uint64_t> NoteIfDone(std::uint64_t hour) const = 0;
  // Returns the work that is left. `pending`: the seconds that the last turn did not handle.
  virtual Backlog BacklogOf(const EpochSet& pending) const;
  // Drops the loaded state, if any, and fails the waiting requests with `why`.
  virtual void Unload(const Status& why) = 0;
};

}  // namespace carillon
