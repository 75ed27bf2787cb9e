#pragma once

#include <cstdint>
#include <optional>

#include "base/model/epoch_set.h"
#include "base/time/clock.h"

namespace carillon {

// Decides when one follower runs on this node (has a turn), and collects the changes for that turn.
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
  void HandleNews(const EpochSet& changed, bool has_gap);
  void HandleRequest() { has_request_ = true; }

  bool is_owner() const { return inbox_.is_owner; }
  bool IsDue(Instant now) const;

  // Marks a turn as scheduled. The follower is not due again until that turn ends. Requires: IsDue.
  void Schedule() { is_running_ = true; }
  Inbox Begin();
  // The changes that have arrived since Begin. They stay for the next turn.
  const Inbox& inbox() const { return inbox_; }
  // Ends a turn. `again_after`: the pause until the next turn, if no change or request comes first;
  // nullopt: the turn failed.
  void End(std::optional<Duration> again_after, Instant now);

 private:
  Inbox inbox_;
  bool has_request_ = false;
  bool is_running_ = false;
  std::uint64_t failures_ = 0;  // in a row
  Instant again_at_ = Instant::max();
};

// For Subscription::End: only a change or a request gives the follower another turn.
inline constexpr Duration kNoTurn = Duration::max();

}  // namespace carillon
