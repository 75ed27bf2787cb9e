#include "tests/sim/cluster/first_start_scenario.h"

#include "ring/changes/staging.h"
#include "ring/report/cluster_view.h"
#include "tests/sim/cluster/cluster_scenario.h"
#include "tests/sim/cluster/first_start.h"
#include "tests/sim/support/quiet_log.h"

namespace carillon {
namespace {

constexpr std::uint64_t kKinds = 6;
constexpr std::uint64_t kWaitSeconds = 30;
constexpr ClusterSettings kCalm = {.writes_per_second = 0,
                                   .fault_every_ms = 0,
                                   .crashes = false,
                                   .pauses = false,
                                   .cuts = false,
                                   .slow_disks = false,
                                   .clock_jumps = false};

class FirstStartWorld {
 public:
  FirstStartWorld(std::uint64_t seed, const SimOptions& options)
      : shared_(seed, kCalm, ClusterMutationsOf(options.mutation), options.verbose),
        peers_(&shared_) {
    for (std::size_t i = 0; i < 2; ++i) {
      nodes_.push_back(std::make_unique<ClusterNode>(i, &shared_, &peers_));
      peers_.Add(nodes_.back().get());
    }
  }

  SimResult Run();

 private:
  // What happens to a start, by the seed.
  enum class Fault {
    kStopsAlone,
    kStopsJoining,
    kStopsAtMessage,
    kFailsAlone,
    kFailsJoining,
    kNone
  };

  ClusterNode& founder() { return *nodes_[0]; }
  ClusterNode& joiner() { return *nodes_[1]; }
  void RunFor(std::uint64_t time) {
    const std::uint64_t until = shared_.events.now() + time;
    while (shared_.events.RunNext(until)) {
    }
  }
  void Hurt(SimulatedFileSystem* files, bool stops);
  void RunStart(FirstStart* start);
  void StartUntilItRuns(FirstStart* start, std::string_view who);
  Status Ask(Input input, RequestId request);
  Status Change(std::function<StatusOr<ClusterState>(const ClusterState&)> change);
  void PlanAndCommit();
  void ExpectChanges(std::string_view when);
  void CheckRing();
  void LoseState();
  SimResult Result(const FirstStart& joins) const;

  ClusterShared shared_;
  ClusterPeers peers_;
  std::vector<std::unique_ptr<ClusterNode>> nodes_;
  std::uint64_t buckets_ = 0;
};

// The call that `seed` names fails once, or the machine stops after the operation that it names.
void FirstStartWorld::Hurt(SimulatedFileSystem* files, bool stops) {
  const std::uint64_t place = shared_.seed / kKinds;
  if (stops) return files->StopAfter(files->operations() + place % 120);
  const auto call = static_cast<DiskCall>(place % (kDiskCalls - 1));
  static constexpr StatusCode kCodes[] = {StatusCode::kUnavailable, StatusCode::kResourceExhausted};
  files->FailCalls(call, 1 + place / (kDiskCalls - 1) % 8, kCodes[place % 2]);
}

void FirstStartWorld::RunStart(FirstStart* start) {
  start->Begin();
  for (std::uint64_t second = 0; second < 3 * kWaitSeconds && !start->outcome(); ++second) {
    RunFor(kSecond);
  }
}

// The same command again, as a service manager does.
void FirstStartWorld::StartUntilItRuns(FirstStart* start, std::string_view who) {
  for (int tries = 0; tries < 3; ++tries) {
    RunStart(start);
    if (start->outcome() && start->outcome()->ok()) return;
  }
  shared_.Complain(fmt::format("{} does not start again: {}", who,
                               start->outcome() ? ToString(*start->outcome()) : "no end"));
}

Status FirstStartWorld::Ask(Input input, RequestId request) {
  std::optional<Status> outcome;
  founder().Ask(request, std::move(input), [&outcome](const Answer& it) { outcome = it.status; });
  for (std::uint64_t second = 0; second < kWaitSeconds && !outcome; ++second) RunFor(kSecond);
  return outcome.value_or(DeadlineExceeded("no answer"));
}

Status FirstStartWorld::Change(std::function<StatusOr<ClusterState>(const ClusterState&)> change) {
  const RequestId request = founder().NewRequest();
  return Ask(RingChangeInput{.request = request, .expected = {}, .change = std::move(change)},
             request);
}

void FirstStartWorld::PlanAndCommit() {
  Uuid id;
  id.bytes[3] = 9;
  if (shared_.mutations.counts_unheard) {
    (void)Change([id](const ClusterState& state) -> StatusOr<ClusterState> {
      ASSIGN_OR_RETURN(const ChangePlan plan, MakePlan(state, {}));
      return WithPlanSaved(state, plan, id);
    });
    (void)Change([id](const ClusterState& state) { return WithPlanCommitted(state, id); });
    return;
  }
  const RequestId request = founder().NewRequest();
  const Status planned =
      Ask(PlanInput{.request = request, .id = id, .save = true, .facts = {}}, request);
  shared_.Tell("planned: {}", ToString(planned));
  if (!planned.ok()) return;
  (void)Change([id](const ClusterState& state) { return WithPlanCommitted(state, id); });
}

void FirstStartWorld::ExpectChanges(std::string_view when) {
  const RequestId request = founder().NewRequest();
  const std::string name = fmt::format("b{}", ++buckets_);
  const Status made =
      Ask(CreateBucketInput{.request = request, .name = name, .properties = {}}, request);
  if (!made.ok())
    shared_.Complain(fmt::format("{}: the ring cannot change: {}", when, ToString(made)));
}

void FirstStartWorld::CheckRing() {
  for (const auto& node : nodes_) {
    const ClusterState& state = node->node().state();
    if (state.cluster != founder().node().state().cluster) {
      shared_.Complain(fmt::format("node {} has a ring of its own", node->number()));
    }
    if (state.members.size() != 2 || state.FindMember(node->id()) == nullptr) {
      shared_.Complain(
          fmt::format("node {} sees {} members", node->number(), state.members.size()));
    }
    for (const Member& member : state.members) {
      if (member.role == MemberRole::kNormal) continue;
      shared_.Complain(fmt::format("{} is {}", member.name, ToString(member.role)));
    }
  }
}

// Of the joiner, which has a vote by now; its data are whole.
void FirstStartWorld::LoseState() {
  joiner().Crash();
  for (const std::string& file : joiner().machine()->files.Files()) {
    const bool is_of_ring = file.starts_with("/data/cluster-state") || file == "/data/boots";
    if (is_of_ring) joiner().machine()->files.Lose(file);
  }
  const bool is_told = shared_.seed / kKinds % 2 == 0;
  FirstStart start(&shared_, &joiner(),
                   is_told ? std::function([this] { return &founder(); }) : nullptr);
  RunStart(&start);
  if (!start.outcome() || start.outcome()->ok()) {
    shared_.Complain("a node goes on that has lost what it knew of its ring, votes and all");
  }
}

SimResult FirstStartWorld::Result(const FirstStart& joins) const {
  return {.trace_hash = shared_.trace,
          .violations = shared_.violations,
          .counts = {{"events", shared_.events.events()}, {"messages", joins.messages()}}};
}

SimResult FirstStartWorld::Run() {
  const auto fault = static_cast<Fault>(shared_.seed % kKinds);
  FirstStart founds(&shared_, &founder(), nullptr);
  FirstStart joins(&shared_, &joiner(), [this] { return &founder(); });
  if (fault == Fault::kStopsAlone || fault == Fault::kFailsAlone) {
    Hurt(&founder().machine()->files, fault == Fault::kStopsAlone);
    RunStart(&founds);
    founder().machine()->files.ClearFaults();
  }
  if (!founder().is_up()) StartUntilItRuns(&founds, "the founder");
  if (!founder().is_up()) return Result(joins);
  founder().machine()->files.ClearFaults();
  if (fault == Fault::kStopsJoining || fault == Fault::kFailsJoining) {
    Hurt(&joiner().machine()->files, fault == Fault::kStopsJoining);
  }
  if (fault == Fault::kStopsAtMessage) joins.KillAtMessage(shared_.seed / kKinds % 3);
  RunStart(&joins);
  joiner().machine()->files.ClearFaults();
  if (!joiner().is_up()) {
    RunFor(shared_.random.Below(15 * kSecond));
    if (shared_.seed / kKinds % 2 == 0) PlanAndCommit();
    ExpectChanges("while the joiner is down");
    const auto let_in = FindMemberNamed(*shared_.ring.newest(), "n1");
    StartUntilItRuns(&joins, "the joiner");
    if (let_in.ok() && *let_in != joiner().id()) {
      shared_.Complain("a node was let in, and does not know as whom");
    }
  }
  RunFor(5 * kSecond);
  PlanAndCommit();
  RunFor(20 * kSecond);
  ExpectChanges("with both");
  if (joiner().is_up()) CheckRing();
  if (fault == Fault::kNone && joiner().is_up()) LoseState();
  return Result(joins);
}

SimResult RunSeed(std::uint64_t seed, const SimOptions& options) {
  if (!options.verbose) QuietLog();
  return FirstStartWorld(seed, options).Run();
}

}  // namespace

Scenario FirstStartScenario() {
  return {.name = "first-start",
          .help = "first starts, alone and joining, killed and hurt at every step, then repeated",
          .run = RunSeed,
          .mutations = {"founds_over_identity", "asks_unnamed", "names_before_state",
                        "forgets_votes", "counts_unheard"}};
}

}  // namespace carillon
