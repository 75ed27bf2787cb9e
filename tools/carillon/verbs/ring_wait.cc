#include <chrono>
#include <cstdio>
#include <memory>

#include <fmt/ranges.h>

#include "ring/report/ring_summary.h"
#include "tools/carillon/ring/transfer_report.h"
#include "tools/carillon/verbs/ring_verbs.h"

namespace carillon {
namespace {

constexpr auto kPollInterval = std::chrono::milliseconds(500);
constexpr int kMaxFailures = 20;  // in a row

// After everything has moved: waits until the members that leave are in the ring no more, and may
// be stopped. One that is dead is named, and not waited for. False: the wait ended early.
StatusOr<bool> FollowLeaving(Session* session, ClusterAdmin* admin, const RingWait& wait) {
  std::vector<std::string> left;
  Leaving leaving;
  const auto have_left = [&](const ClusterView& view) {
    leaving = LeavingOf(view);
    if (leaving.busy.empty()) return true;
    if (left.empty() && !session->json()) {
      PrintError(fmt::format("waiting for {} to hand off data of other nodes",
                             fmt::join(leaving.busy, ", ")));
    }
    left = leaving.busy;
    return false;
  };
  ASSIGN_OR_RETURN(const bool all_left, PollRing(admin, wait, have_left));
  if (!all_left) return false;
  for (const std::string& name : leaving.dead) {
    PrintError(fmt::format(
        "{} is dead and stays in the ring until it runs again, or until carillon ring remove {}",
        name, name));
  }
  if (!left.empty() && !session->json()) {
    RETURN_IF_ERROR(session->out().Write(
        fmt::format("{} left the ring and may be stopped\n", fmt::join(left, ", "))));
  }
  return true;
}

}  // namespace

StatusOr<bool> PollRing(ClusterAdmin* admin, const RingWait& wait,
                        const std::function<bool(const ClusterView&)>& is_done) {
  int failures = 0;
  do {
    const auto view = admin->View();
    failures = view.ok() ? 0 : failures + 1;
    if (failures >= kMaxFailures) return view.status();
    if (view.ok() && view->state->version >= wait.since && is_done(*view)) return true;
  } while (SystemClock().Now() < wait.deadline &&
           !wait.stop->WaitUntil(SystemClock().Now() + kPollInterval));
  return false;
}

StatusOr<bool> FollowMoves(const Session& session, ClusterAdmin* admin, const RingWait& wait) {
  const bool draws = IsTerminal(2) && !session.json();
  const Instant began = SystemClock().Now();
  MoveProgress progress(0);
  bool asks_for_bytes = true;  // an older node does not report them
  bool was_paused = false;
  StatusOr<bool> all_moved = PollRing(admin, wait, [&](const ClusterView& view) {
    const std::size_t moving = MovesOf(*view.state).all();
    if (moving == 0) return true;
    if (!std::exchange(was_paused, view.state->paused) && view.state->paused) {
      if (draws) fmt::print(stderr, "\r\033[K");
      PrintWarning("moves are paused: carillon ring resume");
    }
    if (!draws) return false;
    progress.Update(moving, std::chrono::duration<double>(SystemClock().Now() - began).count());
    if (asks_for_bytes) {
      const StatusOr<TransfersLeft> left = admin->LeftToMove();
      if (left.ok()) progress.UpdateBytes(*left);
      asks_for_bytes = left.status().code() != StatusCode::kUnimplemented;
    }
    fmt::print(stderr, "\r{}\033[K", progress.Line());
    return false;
  });
  if (draws) fmt::print(stderr, "\r\033[K");
  return all_moved;
}

Outcome WaitForRing(Session* session, ClusterAdmin* admin, StateVersion since, Instant deadline) {
  StopSignal stop;
  const RingWait wait{.stop = &stop, .since = since, .deadline = deadline};
  ASSIGN_OR_RETURN(const bool all_moved, FollowMoves(*session, admin, wait));
  if (!all_moved) return ExitCode::kPartial;
  if (!session->json()) {
    RETURN_IF_ERROR(session->out().Write("nothing moves any more\n"));
    RETURN_IF_ERROR(session->out().Flush());
  }
  ASSIGN_OR_RETURN(const bool all_left, FollowLeaving(session, admin, wait));
  return all_left ? ExitCode::kDone : ExitCode::kPartial;
}

Instant DeadlineAfter(std::uint64_t seconds) {
  constexpr std::uint64_t kMaxSeconds = std::uint64_t{10} * 365 * 24 * 3600;
  if (seconds == 0 || seconds > kMaxSeconds) return Instant::max();
  return SystemClock().Now() + std::chrono::seconds(seconds);
}

void AddRingWait(Command* ring, Session* session) {
  auto seconds = std::make_shared<std::uint64_t>(0);
  Command verb =
      ring->AddVerb({"wait", "", "Wait until no partition moves, and leaving members have left",
                     "Exit code 3: the time of --for has passed, or Ctrl-C ended the wait.\n\n"
                     "  carillon ring wait --for 2h"});
  verb.TimeSpan("--for", seconds.get(), "wait at most so long; 0: no limit");
  verb.OnRun([=]() -> Outcome {
    ASSIGN_OR_RETURN(ClusterAdmin* const admin, session->admin());
    ASSIGN_OR_RETURN(const ClusterView view, admin->View());
    return WaitForRing(session, admin, view.state->version, DeadlineAfter(*seconds));
  });
}

}  // namespace carillon
