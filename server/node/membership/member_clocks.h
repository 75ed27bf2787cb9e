#pragma once

#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/node/protocol/input.h"
#include "server/node/protocol/outbox.h"

namespace carillon {

// How far this machine's clock is ahead of the time to go by. `others`: how far each other clock is
// ahead of this machine's. `before`: what was decided the last time; nullopt: nothing yet.
//
// It is the middle of all clocks, this machine's included. Where there are two middles the node
// stays with what it went by; at its start it takes the earlier, by which less has expired.
// 0: this machine's clock is within MemberClocks::kTolerance.
Duration AheadOfMiddle(std::vector<Duration> others, std::optional<Duration> before);

// How far this machine's clock is ahead of the middle one of those that differ from it by more than
// MemberClocks::kSkewTolerance. 0: those are at most half of all clocks. `others`: as above.
Duration SkewOf(std::vector<Duration> others);

// The question for the time, as the payload of an EchoRequest. Version 0.1 sends it back as it is.
inline constexpr std::string_view kTimeQuestion = "time?";
// What an echo is answered with by a machine whose clock says `own`.
Bytes AnswerEcho(Bytes payload, WallTime own);
// nullopt: the answer of a member that does not know the question.
std::optional<WallTime> TimeOfEcho(const Bytes& payload);

// Finds out whether this machine's clock is right, by those of other members, and has the node go
// by theirs if it is not.
//
//   new --Start--> asking --all have answered, or the time is up--> known
//   known --a minute has passed, or somebody has set the clock--> asking
//
// The only member of a ring goes by its own clock. So does one that hears from nobody after its
// start, or only from members of version 0.1. Who knew the time and hears from nobody goes on as
// before.
//
// Pure. One owner at a time. Memory: O(kMostAsked).
class MemberClocks {
 public:
  static constexpr Duration kTolerance = std::chrono::minutes(5);
  // A larger difference is reported. Answers are whole seconds, and take up to kAnswerWithin.
  static constexpr Duration kSkewTolerance = std::chrono::seconds(5);
  static constexpr Duration kAskEvery = std::chrono::minutes(1);
  static constexpr Duration kAskAgain = std::chrono::seconds(5);  // while it is off, or not known
  static constexpr Duration kAnswerWithin = std::chrono::seconds(1);
  // After its start a node waits so long for the first answer of a member that is not dead.
  static constexpr Duration kPatience = std::chrono::seconds(10);
  static constexpr std::size_t kMostAsked = 8;

  void Start(Outbox* out);
  // Another node's answer; one that came too late changes nothing.
  void Handle(const PeerReplied& replied, Outbox* out);
  // Whether HandleTime has something to do.
  bool IsDue(const NodeTime& time) const {
    return state_ != State::kNew && (time.now >= due_ || (!IsAsking() && time.ahead != ahead_));
  }
  void HandleTime(Outbox* out);
  // nullopt: not started.
  std::optional<Instant> Deadline() const;

  // False between the start and the end of the first round: what has expired is not known.
  bool is_known() const { return state_ != State::kFirst; }
  // How far this machine's clock is ahead of what the node goes by.
  Duration ahead() const { return ahead_; }
  // Once: what was taken off it in this step, besides what the step's time has taken off already.
  Duration TakeChange() { return std::exchange(change_, Duration::zero()); }
  // What is wrong with this machine's clock, for people; empty: nothing.
  const std::string& trouble() const { return trouble_; }

 private:
  enum class State : std::uint8_t { kNew, kFirst, kAgain, kKnown };

  bool IsAsking() const { return state_ == State::kFirst || state_ == State::kAgain; }
  void Ask(Outbox* out);
  bool IsConfirmed(const NodeTime& time) const;
  void Conclude(Outbox* out);
  void GoBy(Duration ahead, bool knows_time, Outbox* out);
  void SayTrouble(Outbox* out);

  State state_ = State::kNew;
  Instant due_{};  // of the end of a round, or of the next
  Instant patient_until_{};
  std::size_t asked_ = 0;  // 0 while it is asking: nobody has answered, the next round is due soon
  std::set<OperationId> waits_for_;
  std::vector<Duration> answers_;  // how far each wall clock is ahead of this node's steady one
  bool heard_old_ = false;         // a member that does not know the question has answered
  bool confirmed_ = false;         // other clocks have decided, in this life
  SetClock told_;                  // the last one
  Duration ahead_{};
  Duration skew_{};  // as of SkewOf
  Duration change_{};
  std::string trouble_;
  std::optional<Instant> say_at_;  // to the log; nullopt: there is no trouble
};

}  // namespace carillon
