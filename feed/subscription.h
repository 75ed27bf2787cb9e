#pragma once

#include <cstdint>
#include <optional>

#include "base/model/epoch_set.h"
#include "base/time/clock.h"

namespace carillon {

// Decides when one follower, such as a view or a hook, runs on this node, and collects the changed
// seconds of its bucket for that run. One run is called a turn.
//
//   idle --changes, a request, its timer, a new owner--> due --Schedule, Begin--> running --End--+
//     ^------------------------------------------------------------------------------------------+
//
// A follower has at most one turn at a time. After a turn that failed, changes and the timer (set
// by End) wait for a backoff; requests do not. Only the node that owns the follower runs it, and
// other nodes collect nothing for it. Pure. One caller at a time.
class Subscription {
 public:
  static constexpr Duration kFirstPause = std::chrono::milliseconds(250);
  static constexpr Duration kLongestPause = std::chrono::seconds(5);

  struct Inbox {
    bool is_owner = false;
    bool was_lost = false;  // since the last turn: another node may have worked meanwhile
    bool has_gap = false;
    EpochSet changed;
  };

  void SetOwner(bool is_owner);
  // Makes the follower load its stored state again, as a new owner does.
  void Restart();
  void HandleNews(const EpochSet& changed, bool has_gap);
  void HandleRequest() { has_request_ = true; }

  bool is_owner() const { return inbox_.is_owner; }
  bool IsDue(Instant now) const;

  // Records that a run of the follower is scheduled. IsDue is then false until End is called.
  // Requires: IsDue.
  void Schedule() { is_running_ = true; }
  Inbox Begin();
  // The changes that have arrived since Begin started the follower's latest run. They are kept for
  // its next run.
  const Inbox& inbox() const { return inbox_; }
  // Ends the follower's current run. `again_after`: the pause until its next run, if no change or
  // request comes first; nullopt: the run failed.
  void End(std::optional<Duration> again_after, Instant now);

 private:
  Inbox inbox_;
  bool has_request_ = false;
  bool is_running_ = false;
  std::uint64_t failures_ = 0;  // in a row
  Instant again_at_ = Instant::max();
};

// An endless pause, for Subscription::End: no timer is set, so the follower runs again only after a
// change of its bucket or a request.
inline constexpr Duration kNoTurn = Duration::max();

}  // namespace carillon
