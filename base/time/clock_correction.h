#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/time/clock.h"

namespace carillon {

// The time as a node reports it.
struct ClusterTime {
  WallTime wall;
  bool is_settled = false;  // Clock::SettledNow

  // From and to milliseconds since 1970, as messages have it. nullopt: `ms` is 0, or no time.
  static std::optional<ClusterTime> OfMs(std::uint64_t ms, bool is_settled);
  std::uint64_t ms() const;
};

// How a machine's clock differs from the cluster's time.
struct ClockError {
  double ahead_seconds = 0;
  bool is_corrected = false;  // the program uses the cluster's time
};
// "clock is 2 h 00 min ahead of the cluster's time, which is used instead".
std::string ToString(const ClockError& error);

// What to do with a time that has not settled, so that the node's clock may be the wrong one.
enum class UnsettledTime : std::uint8_t {
  kIgnore,
  kUseIfEarlier,  // fewer events have expired at the earlier time
  kUse,
};

// Decides which time a program outside the nodes uses: its machine's, or the cluster's.
//
// The machine's clock stands while any node agrees with it, so one wrong node changes nothing.
// Otherwise the cluster's time counts, and runs on with the steady clock, also through an outage.
// A jump of the machine's clock is ignored until a node confirms it, or none has answered for
// kFresh: the machine may have been suspended.
//
// Pure. One caller at a time. Memory: an entry for each source.
class ClockCorrection {
 public:
  static constexpr Duration kTolerance = std::chrono::seconds(5);
  static constexpr Duration kFresh = std::chrono::seconds(30);
  static constexpr Duration kMaxRoundTrip = std::chrono::seconds(10);  // slower answers are ignored

  // The clocks of the machine.
  struct Local {
    Instant now;
    WallTime wall;
  };

  explicit ClockCorrection(UnsettledTime unsettled) : unsettled_(unsettled) {}

  // The endpoint number `source` has answered a request that began at `asked`.
  void Hear(std::size_t source, const ClusterTime& time, Instant asked, const Local& local);

  // The time to use.
  WallTime TimeAt(const Local& local) const;
  // The cluster's time, to pass on. nullopt: no node has reported it within kFresh.
  std::optional<ClusterTime> ClusterTimeAt(const Local& local) const;
  // nullopt: the machine's clock is right, or was not compared since it was last set.
  std::optional<ClockError> ErrorAt(const Local& local) const;

 private:
  // The bounds of a node's WallOffset against this machine's steady clock.
  struct Sample {
    Duration least{};
    Duration most{};
    Instant at{};
    bool is_settled = false;

    Duration DistanceTo(Duration offset) const;
  };
  bool MayUse(const Sample& sample) const;

  const UnsettledTime unsettled_;
  std::map<std::size_t, Sample> samples_;  // the fresh ones, by source
  std::optional<Sample> nearest_;          // to the machine's clock
  std::optional<Duration> used_;  // the WallOffset of the time to use; nullopt: the machine's
  Instant heard_at_{};
  Duration machine_{};     // its WallOffset at heard_at_
  bool is_wrong_ = false;  // the machine's clock, at heard_at_
};

}  // namespace carillon
