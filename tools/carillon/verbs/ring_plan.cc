#include <chrono>
#include <cstdio>
#include <memory>

#include <fmt/ranges.h>

#include "ring/changes/staged_order.h"
#include "ring/report/plan_json.h"
#include "ring/report/ring_summary.h"
#include "tools/carillon/ring/plan_report.h"
#include "tools/carillon/ring/transfer_report.h"
#include "tools/carillon/verbs/ring_verbs.h"

namespace carillon {
namespace {

constexpr auto kFollowInterval = std::chrono::milliseconds(500);
constexpr int kFailuresAtMost = 20;  // in a row, while moves are followed

struct PlanOptions {
  bool look = false;
  bool accept_loss = false;
};

struct CommitOptions {
  std::string id;
  bool yes = false;
  bool wait = false;
};

Outcome RunPlan(Session* session, const PlanOptions& options) {
  ASSIGN_OR_RETURN(ClusterAdmin* const admin, session->admin());
  ASSIGN_OR_RETURN(const ClusterView view, admin->View());
  const auto planned = admin->Plan(options.look, options.accept_loss);
  if (planned.status().code() == StatusCode::kFailedPrecondition && view.state->staged.empty()) {
    return FailedPrecondition(
        "{}; say first what is to change: carillon ring rebalance (a better placement, or more "
        "copies after n_val was raised), ring leave NODE, and others",
        Message(planned.status()));
  }
  RETURN_IF_ERROR(planned.status());
  return session->out().Write(session->json() ? PlanJson(*planned) : PlanText(*planned));
}

// After everything has moved: waits until the members that leave are in the ring no more, and may
// be stopped. One that is dead is named, and not waited for. False: `stop`.
StatusOr<bool> FollowLeaving(Session* session, ClusterAdmin* admin, StateVersion since,
                             StopSignal* stop) {
  std::vector<std::string> left;
  int failures = 0;
  do {
    const auto view = admin->View();
    if (!view.ok()) {
      if (++failures >= kFailuresAtMost) return view.status();
      continue;
    }
    failures = 0;
    if (view->state->version < since) continue;
    const Leaving leaving = LeavingOf(*view);
    if (!leaving.busy.empty()) {
      if (left.empty() && !session->json()) {
        PrintError(fmt::format("{} still hands off what it holds for others",
                               fmt::join(leaving.busy, ", ")));
      }
      left = leaving.busy;
      continue;
    }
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
  } while (!stop->WaitUntil(SystemClock().Now() + kFollowInterval));
  return false;
}

bool IsConfirmed(const ClusterState& state) {
  std::string text;
  for (const StagedChange& change : state.staged) {
    text += fmt::format("  {}\n", Describe(state, change));
  }
  return Confirm(text + "Carry this out?");
}

Outcome RunCommit(Session* session, const CommitOptions& options) {
  ASSIGN_OR_RETURN(ClusterAdmin* const admin, session->admin());
  ASSIGN_OR_RETURN(const ClusterView view, admin->View());
  if (!view.state->plan) return FailedPrecondition("no plan is saved: carillon ring plan");
  const std::string saved = ToString(view.state->plan->id);
  const std::string& id = options.id.empty() ? saved : options.id;
  if (id != saved) return Aborted("plan {} is not the one that is saved, {}", id, saved);
  if (!options.yes && IsTerminal(0) && !IsConfirmed(*view.state)) {
    return Cancelled("nothing was changed");
  }
  ASSIGN_OR_RETURN(const StateVersion version, admin->Commit(id));
  if (session->json()) {
    RETURN_IF_ERROR(
        session->out().Write(fmt::format("{{\"version\":{},\"plan\":\"{}\"}}\n", version, id)));
  } else {
    RETURN_IF_ERROR(session->out().Write(
        fmt::format("committed as version {}{}\n", version,
                    options.wait ? "" : "; follow it with: carillon ring transfers --watch")));
  }
  RETURN_IF_ERROR(session->out().Flush());
  if (!options.wait) return ExitCode::kDone;
  StopSignal stop;
  ASSIGN_OR_RETURN(const bool all_moved, FollowMoves(*session, admin, version, &stop));
  if (!all_moved) return ExitCode::kPartial;
  if (!session->json()) {
    RETURN_IF_ERROR(session->out().Write("nothing moves any more\n"));
    RETURN_IF_ERROR(session->out().Flush());
  }
  ASSIGN_OR_RETURN(const bool all_left, FollowLeaving(session, admin, version, &stop));
  return all_left ? ExitCode::kDone : ExitCode::kPartial;
}

}  // namespace

StatusOr<bool> FollowMoves(const Session& session, ClusterAdmin* admin, StateVersion since,
                           StopSignal* stop) {
  const bool draws = IsTerminal(2) && !session.json();
  const Instant began = SystemClock().Now();
  std::optional<MoveProgress> progress;
  int failures = 0;
  bool all_moved = false;
  do {
    const auto view = admin->View();
    if (!view.ok()) {
      if (++failures >= kFailuresAtMost) return view.status();
      continue;
    }
    failures = 0;
    if (view->state->version < since) continue;
    const std::size_t moving = MovesOf(*view->state).all();
    const std::chrono::duration<double> seconds = SystemClock().Now() - began;
    if (!progress) progress.emplace(moving);
    progress->Update(moving, seconds.count());
    if (draws) progress->UpdateBytes(admin->LeftToMove().value_or(TransfersLeft()));
    if (draws) fmt::print(stderr, "\r{}\033[K", progress->Line());
    all_moved = moving == 0;
  } while (!all_moved && !stop->WaitUntil(SystemClock().Now() + kFollowInterval));
  if (draws) fmt::print(stderr, "\r\033[K");
  return all_moved;
}

void AddRingPlans(Command* ring, Session* session) {
  auto plan_options = std::make_shared<PlanOptions>();
  Command plan =
      ring->AddVerb({"plan", "", "Show what a commit of the staged changes would do, and save it",
                     "Refuses what would not be safe, and says why.\n\n"
                     "  carillon ring plan\n"
                     "  carillon ring plan --look --format json"});
  plan.Flag("--look", &plan_options->look, "do not save it");
  plan.Flag("--accept-loss", &plan_options->accept_loss,
            "plan though something cannot be copied any more: it is given up");
  plan.OnRun([=] { return RunPlan(session, *plan_options); });

  auto commit_options = std::make_shared<CommitOptions>();
  Command commit =
      ring->AddVerb({"commit", "", "Carry out the saved plan",
                     "On a terminal it asks first. Exit code 3: Ctrl-C before all was done.\n\n"
                     "  carillon ring commit\n"
                     "  carillon ring commit 0b5f8a52-... --yes --wait"});
  commit.OptionalPositional("ID", &commit_options->id, "the plan's id: no other is carried out");
  commit.Flag("--yes", &commit_options->yes, "do not ask");
  commit.Flag("--wait", &commit_options->wait,
              "until nothing moves any more, and members that leave may be stopped");
  commit.OnRun([=] { return RunCommit(session, *commit_options); });
}

}  // namespace carillon
