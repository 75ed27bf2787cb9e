#include <memory>
#include <optional>
#include <thread>

#include "base/contains.h"
#include "base/text/units.h"
#include "client/retry.h"
#include "ring/report/ring_summary.h"
#include "tools/carillon/ring/plan_report.h"
#include "tools/carillon/ring/resize.h"
#include "tools/carillon/verbs/ring_verbs.h"

namespace carillon {
namespace {

struct ResizeOptions {
  std::string nodes;
  bool grow_only = false;
  bool shrink_only = false;
  bool yes = false;
  std::uint64_t seconds = 0;
};

// Returns a view in which nothing moves, and enough nodes have joined. nullopt: the wait ended
// early.
StatusOr<std::optional<ClusterView>> WaitUntilResizable(const Session& session, ClusterAdmin* admin,
                                                        std::size_t nodes, Instant deadline) {
  StopSignal stop;
  const RingWait wait{.stop = &stop, .deadline = deadline};
  std::optional<ClusterView> ready;
  ASSIGN_OR_RETURN(const bool all_moved, FollowMoves(session, admin, wait));
  if (!all_moved) return ready;
  Status printed;
  const auto awaited = [&](const ClusterView& view) -> std::string {
    if (view.state->IsMoving()) return "partitions move";
    const Status status = ChangesToResize(view, nodes).status();
    if (status.code() != StatusCode::kUnavailable) {
      ready = view;
      return "";
    }
    if (Message(status) != Message(printed)) PrintError(Message(status));
    printed = status;
    return std::string(Message(status));
  };
  RETURN_IF_ERROR(PollRing(admin, wait, awaited).status());
  return ready;
}

Status ConfirmLeaves(const ClusterState& state, const std::vector<StagedChange>& leaves) {
  std::string names;
  for (const StagedChange& leave : leaves) {
    names += (names.empty() ? "" : ", ") + NameOf(state, leave.node);
  }
  if (!IsTerminal(0)) return FailedPrecondition("{} would leave the ring: add --yes", names);
  return Confirm(fmt::format("Remove {} from the ring?", names)) ? OkStatus()
                                                                 : Cancelled("nothing was changed");
}

// Stages `changes`, and saves a plan that contains no other change.
StatusOr<PlannedChange> PlanResize(ClusterAdmin* admin, const ClusterState& state,
                                   const std::vector<StagedChange>& changes) {
  for (const StagedChange& change : changes) {
    if (Contains(state.staged, change)) continue;
    RingChange request;
    request.kind = change.kind;
    request.node = ToString(change.node.value());
    RETURN_IF_ERROR(admin->Stage(request).status());
  }
  ASSIGN_OR_RETURN(PlannedChange planned, admin->Plan(false, false));
  ASSIGN_OR_RETURN(const ClusterView view, admin->View());
  if (!std::ranges::is_permutation(view.state->staged, changes) ||
      RingSize(*view.state) != RingSize(state)) {
    return Aborted("the ring was changed during the resize: see carillon ring status");
  }
  return planned;
}

// Plans and commits `changes`, which were chosen for `state`. ABORTED: the cluster state is newer
// than `state`, and a step was refused; other changes may be needed now, or none.
StatusOr<StateVersion> CommitResize(Session* session, ClusterAdmin* admin,
                                    const ClusterState& state,
                                    const std::vector<StagedChange>& changes) {
  const StatusOr<PlannedChange> planned = PlanResize(admin, state, changes);
  const StatusCode code = planned.status().code();
  if (code == StatusCode::kFailedPrecondition || code == StatusCode::kAlreadyExists ||
      code == StatusCode::kNotFound) {
    ASSIGN_OR_RETURN(const ClusterView now, admin->View());
    if (now.state->version > state.version) return Aborted("{}", Message(planned.status()));
  }
  RETURN_IF_ERROR(planned.status());
  if (!session->json()) RETURN_IF_ERROR(session->out().Write(ChangesText(*planned)));
  return CommitPlan(session, admin, planned->id, "");
}

// One attempt. ABORTED: as of CommitResize.
Outcome TryResize(Session* session, const ResizeOptions& options, std::uint64_t nodes,
                  Instant deadline) {
  ASSIGN_OR_RETURN(ClusterAdmin* const admin, session->admin());
  if (options.shrink_only) {
    ASSIGN_OR_RETURN(const std::optional<ClusterView> first, FirstView(admin, deadline));
    if (!first) return ExitCode::kPartial;
    const ClusterView& before = *first;
    // Nodes that are leaving must not be stopped yet.
    if (RingSize(*before.state) <= nodes && LeavingOf(before).busy.empty()) {
      PrintError("no node has to leave; nothing was changed");
      return ExitCode::kDone;
    }
    nodes = std::min<std::uint64_t>(nodes, RingSize(*before.state));
  }
  ASSIGN_OR_RETURN(const auto ready, WaitUntilResizable(*session, admin, nodes, deadline));
  if (!ready) return ExitCode::kPartial;
  const ClusterView& view = *ready;
  const std::size_t size = RingSize(*view.state);
  if (size == nodes || (size > nodes && options.grow_only)) {
    PrintError(fmt::format("the ring has {}; nothing was changed", Counted(size, "node")));
    return WaitForRing(session, admin, view.state->version, deadline);
  }
  ASSIGN_OR_RETURN(const std::vector<StagedChange> changes, ChangesToResize(view, nodes));
  if (size > nodes && !options.yes) RETURN_IF_ERROR(ConfirmLeaves(*view.state, changes));
  ASSIGN_OR_RETURN(const StateVersion version, CommitResize(session, admin, *view.state, changes));
  return WaitForRing(session, admin, version, deadline);
}

// Others change the cluster state too: a cluster that forms by itself, an admin, or a second run of
// the same script.
Outcome RunResize(Session* session, const ResizeOptions& options) {
  ASSIGN_OR_USAGE(const std::uint64_t nodes, ParseDecimal("NODES", options.nodes, kMaxMembers));
  if (nodes == 0) return UsageError(InvalidArgument("NODES must be at least 1"));
  const Instant deadline = DeadlineAfter(options.seconds);
  Backoff backoff({.max_attempts = 10}, RandomSeed());
  while (true) {
    Outcome outcome = TryResize(session, options, nodes, deadline);
    if (outcome.status.code() != StatusCode::kAborted) return outcome;
    const std::optional<Duration> pause = backoff.Next(outcome.status, Duration::max());
    if (!pause) return outcome;
    std::this_thread::sleep_for(*pause);
  }
}

}  // namespace

void AddRingResize(Command* ring, Session* session) {
  auto options = std::make_shared<ResizeOptions>();
  Command verb = ring->AddVerb(
      {"resize", "", "Bring the ring to a number of nodes: stage, plan, commit, and wait",
       "To grow, it waits until enough nodes have started with --join. To shrink, it lets the\n"
       "nodes with the last names leave. It changes nothing if the ring has that size.\n"
       "Exit code 3: the time of --for has passed, or Ctrl-C ended the wait.\n\n"
       "  carillon ring resize 5 --for 2h\n"
       "  carillon ring resize 3 --yes"});
  verb.Positional("NODES", &options->nodes, "the number of nodes");
  verb.Flag("--grow-only", &options->grow_only, "do nothing if the ring has more nodes than NODES");
  verb.Flag("--shrink-only", &options->shrink_only,
            "do nothing if the ring has fewer nodes than NODES");
  verb.Flag("--yes", &options->yes, "do not ask before nodes leave");
  verb.TimeSpan("--for", &options->seconds, "maximum time to wait; 0: no limit");
  verb.OnRun([=] { return RunResize(session, *options); });
}

}  // namespace carillon
