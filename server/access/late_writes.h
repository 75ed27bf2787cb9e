#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/time/clock.h"

namespace carillon {

// Finds a bucket whose live writers have fallen far behind a busy cluster. Such writers keep their
// backlog to themselves, so no single request is slow. All of this must hold:
//
//   * The bucket's newest written second was current, and has advanced ever since without a pause
//     of kMaxPause. That excludes old events, a wrong clock, and the backlog after an outage.
//   * That second has been at least kFarBehind for a whole kPeriod.
//   * The node had a write in progress for half of that period. That excludes a writer that is slow
//     by itself.
//
// Pure. One caller at a time. Memory: at most kMaxBuckets; further buckets are not watched.
class LateWrites {
 public:
  static constexpr Duration kCurrent = std::chrono::seconds(4);  // from the second's start
  static constexpr Duration kMaxPause = std::chrono::seconds(8);
  static constexpr Duration kFarBehind = std::chrono::seconds(10);
  static constexpr Duration kPeriod = std::chrono::seconds(15);
  static constexpr std::size_t kMaxBuckets = 1024;

  struct Write {
    Epoch second;  // of its chunks
    Duration took{};
  };
  // A put or a commit has ended. `wall` is the same moment as `now`.
  void Add(const std::string& bucket, const Write& write, Instant now, WallTime wall);

  struct Backlog {
    std::string bucket;
    Duration behind{};
  };
  // The bucket that is furthest behind, of those that meet the conditions.
  std::optional<Backlog> Longest(Instant now) const;

 private:
  struct Bucket {
    Epoch newest;
    Instant newest_began;  // on the steady clock, so that setting the wall clock changes nothing
    Instant advanced_at;
    // While the bucket is far behind: the start of the current period, and busy_ at that time.
    std::optional<Instant> period_began = {};
    Duration busy_before{};
    bool is_overloaded = false;  // in the last complete period

    bool HasPaused(Instant now) const { return now - advanced_at >= kMaxPause; }
  };

  void Advance(Bucket* bucket, Epoch second, Instant now) const;

  std::map<std::string, Bucket> buckets_;
  Duration busy_{};  // the total time with a write in progress, or somewhat less
  Instant last_end_;
  Instant swept_at_;
};

}  // namespace carillon
