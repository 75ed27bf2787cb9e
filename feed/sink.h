#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "feed/checkpoint.h"
#include "feed/groups/leases.h"
#include "feed/subscription.h"

namespace carillon {

// A second is delivered this many seconds after its end, because commits may still be in flight.
inline constexpr std::uint64_t kDeliveryDelay = 2;
// How long version 0.2 remembered what a hook or a consumer group had delivered, in seconds.
inline constexpr std::uint64_t kOldLookBack = 9 * kDaySeconds;

// The time until a second of the wall clock begins; a short pause if it has begun.
Duration UntilSecond(std::uint64_t second, const Clock& clock);
// The time until the oldest second in `pending` may be delivered, which is `delay` seconds after
// its end. If `pending` is empty, returns kNoTurn, an endless pause.
Duration UntilDue(const EpochSet& pending, const Clock& clock,
                  std::uint64_t delay = kDeliveryDelay);

// What a hook, a consumer group, or a view does with the changes of its bucket.
//
// A sink is told which seconds may have changed, and some of them may be unchanged. It lists them,
// and compares them with its records of what it has already handled. Two nodes may run the same
// sink for a while, so it stores its records as VersionedDocuments. ABORTED from any call means
// that another node has written them: the sink is then unloaded, and loaded again.
//
// Threads: one caller at a time. A call may wait for the cluster.
class Sink {
 public:
  // How long one call of Follow (a turn) works before it gives way to other followers.
  static constexpr Duration kTimeSlice = std::chrono::milliseconds(200);

  struct Turn {
    // The seconds of the bucket that may have changed. The sink removes from this set those that it
    // has handled.
    EpochSet* pending = nullptr;
    // Every commit that was acknowledged before this wall-clock second is handled, or its second is
    // in `pending`. 0: not known, because of the error in `trouble`.
    std::uint64_t known_until = 0;
    Status trouble;
    std::string loss = {};  // a warning, if a loss may have taken events before the sink had them
  };

  // Describes the work that the sink has left unfinished after a call of Follow.
  struct Backlog {
    std::optional<std::uint64_t> since;        // the second in which the oldest work became due
    std::string trouble;                       // why it fails; empty: it does not
    std::optional<std::uint64_t> firing = {};  // of an alert: the number of its rows that fire
    // Of a hook or a group: the oldest second with events that it has not delivered yet.
    std::optional<std::uint64_t> undelivered = {};
    std::optional<BatchLeases::Lease> oldest_lease = {};  // of a group
    std::optional<std::uint64_t> position = {};  // of a hook or a group: the next new second
  };

  virtual ~Sink() = default;

  // Reads the sink's saved state from the cluster, when this node starts to run the follower.
  // Returns the second before which the follower ignores changes; it becomes Checkpoint::floor if
  // that is not set yet.
  virtual StatusOr<std::uint64_t> Load(const Checkpoint& checkpoint) = 0;
  // Handles the seconds in `turn.pending`, for up to about kTimeSlice. Returns the pause before the
  // next call if the bucket does not change; kNoTurn: call again only after a change or a request.
  virtual StatusOr<Duration> Follow(const Turn& turn) = 0;
  // Writes the sink's progress so far to the cluster, so that the next node to run it does not
  // repeat that work.
  virtual Status Flush() { return OkStatus(); }
  // Asks whether the sink has finished `hour`, which has no changed seconds left to handle. If so,
  // it returns a number that only the sink interprets, and that is saved with the hour
  // (Checkpoint::Entry::note). nullopt: work is left, so the next node that runs the follower must
  // examine the hour.
  virtual std::optional<std::uint64_t> NoteIfDone(std::uint64_t hour) const = 0;
  // Returns since when the sink has had unfinished work, and why that work fails, if it does.
  // `pending`: the seconds that the last call of Follow did not handle.
  virtual Backlog BacklogOf(const EpochSet& pending) const;
  // The follower was removed or redefined while this node ran it. Unload follows.
  virtual void End() {}
  // Drops the state that Load has read into memory, if any. Client requests that wait for this sink
  // fail with `why`.
  virtual void Unload(const Status& why) = 0;
};

}  // namespace carillon
