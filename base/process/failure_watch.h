#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "base/model/lasting_failure.h"
#include "base/status.h"
#include "base/time/clock.h"

namespace carillon {

// Whether the server is to blame for `status`. It is not for a client's own mistake, for a quota,
// or for a client that has hung up.
bool IsServerFailure(const Status& status);

// Counts the outcomes of a process's requests and connections, and finds failures that last. It
// needs to know no cause.
//
// A *spell* is a run of failures of one bucket and kind of traffic. The next failure continues the
// spell if it begins within kMaxGap, or within kMaxIdleGap if nothing has succeeded in between. A
// spell *lasts* when it is kLasting long, and at least one attempt in kMaxAttemptsPerFailure has
// failed. It is reported until the next failure is overdue.
//
// An error with a retry hint only slows its client down. So a spell of such errors ends with any
// success.
//
// Threads: any. Cost: a success takes no lock while there is no spell. Memory: kMaxSpells.
class FailureWatch {
 public:
  static constexpr Duration kLasting = std::chrono::seconds(30);
  static constexpr Duration kMaxGap = std::chrono::seconds(15);
  static constexpr Duration kMaxIdleGap = std::chrono::seconds(35);
  // A spell is reported at least so long after its last failure.
  static constexpr Duration kMinReported = std::chrono::seconds(5);
  static constexpr std::uint64_t kMaxAttemptsPerFailure = 100;
  static constexpr std::size_t kMaxSpells = 256;  // further buckets count as unknown

  struct Attempt {
    Traffic traffic = Traffic::kWrites;
    std::string_view bucket = {};  // empty: not known
    Duration took{};
  };
  // An attempt has ended at `now`. An error that is no IsServerFailure counts for nothing.
  void Add(const Attempt& attempt, const Status& status, Instant now);

  // At most one entry for each kind of traffic.
  std::vector<LastingFailure> Lasting(Instant now) const;

 private:
  struct Spell {
    Instant first_began;
    Instant last_began;
    Instant last_ended;
    Instant reported_until = {};
    bool has_succeeded = false;  // since the last failure
    std::uint64_t failures = 0;
    std::uint64_t attempts = 0;
    std::string error = {};

    bool Lasts(Instant now) const;
  };
  // The kind of traffic, the bucket, and whether the errors have a retry hint.
  using Key = std::tuple<Traffic, std::string, bool>;

  // These need mutex_ held.
  void AddSuccess(Traffic traffic, std::string_view bucket);
  void AddFailure(const Attempt& attempt, const Status& status, Instant now);

  std::atomic<bool> has_spells_{false};
  mutable std::mutex mutex_;  // guards what follows
  std::map<Key, Spell> spells_;
  Instant swept_at_;
};

}  // namespace carillon
