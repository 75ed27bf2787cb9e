#include "server/cluster_formation.h"

#include <unistd.h>

#include <atomic>
#include <future>
#include <memory>
#include <set>
#include <thread>

#include <fmt/ranges.h>

#include "base/contains.h"
#include "base/model/problem_table.h"
#include "base/process/log.h"
#include "base/process/log_pace.h"
#include "base/random.h"
#include "server/api/acceptor.h"
#include "server/node/membership/formation.h"
#include "server/node/node.h"
#include "server/node/node_view.h"
#include "server/node/seed_calls.h"
#include "server/peer/peer_client.h"
#include "server/peer/peer_server.h"
#include "server/shell/start_files.h"

namespace carillon {
namespace {

// A probe is an empty EchoRequest. A node without a cluster replies with version 0, and with this
// prefix before the id of its process. A member of any release replies with its state's version.
constexpr std::string_view kNoClusterPrefix = "no cluster ";
constexpr Duration kProbeTimeout = std::chrono::seconds(3);
constexpr Duration kFormationPause = std::chrono::milliseconds(500);

// Answers other nodes while this one has no cluster.
class NoClusterSink final : public PeerSink {
 public:
  explicit NoClusterSink(const Uuid& process) : process_(process) {}

  void HandlePeer(PeerSender /*sender*/, PeerMessage message,
                  std::function<void(PeerReply)> done) override {
    if (!std::holds_alternative<EchoRequest>(message)) {
      return done({.status = Unavailable("this node has no cluster yet")});
    }
    done({.status = OkStatus(),
          .value = EchoReply{.payload = std::string(kNoClusterPrefix) + ToString(process_)}});
  }
  void HandleGossip(GossipMessage /*message*/, std::string /*address*/) override {}

 private:
  const Uuid process_;
};

SeedAnswer SeedAnswerOf(const PeerReply& reply) {
  if (reply.version != StateVersion(0)) return {.kind = SeedAnswer::Kind::kInCluster};
  const auto* echo = std::get_if<EchoReply>(&reply.value);
  if (echo == nullptr || !echo->payload.starts_with(kNoClusterPrefix)) return {};
  const auto process = ParseUuid(std::string_view(echo->payload).substr(kNoClusterPrefix.size()));
  if (!process.ok()) return {};
  return {.kind = SeedAnswer::Kind::kNoCluster, .process = *process};
}

// Asks all addresses at once, on new connections.
std::vector<PeerReply> ProbeSeeds(const std::vector<std::string>& seeds, const Uuid& process,
                                  const TlsDoor& door) {
  std::vector<std::promise<PeerReply>> promises(seeds.size());
  PeerClient client(Uuid(), nullptr, door);
  for (std::size_t i = 0; i < seeds.size(); ++i) {
    client.Ask({.address = seeds[i],
                .sender = {.node = NodeId(process)},
                .message = EchoRequest{},
                .timeout = kProbeTimeout},
               [promise = &promises[i]](PeerReply reply) { promise->set_value(std::move(reply)); });
  }
  std::vector<PeerReply> replies;
  for (auto& promise : promises) replies.push_back(promise.get_future().get());
  return replies;
}

// Probes until the node can join or create a cluster. Returns as FindSeeds does.
StatusOr<std::vector<std::string>> ProbeUntilDecided(const std::vector<std::string>& seeds,
                                                     const Uuid& process, const TlsDoor& door,
                                                     const std::function<bool()>& is_stopped) {
  using Step = FormationStep::Kind;
  std::set<std::string> logged;
  for (; !is_stopped(); std::this_thread::sleep_for(kFormationPause)) {
    const std::vector<PeerReply> replies = ProbeSeeds(seeds, process, door);
    std::vector<SeedAnswer> answers;
    for (const PeerReply& reply : replies) answers.push_back(SeedAnswerOf(reply));
    const FormationStep step = NextFormationStep(process, answers);
    std::vector<std::string> named;
    for (const std::size_t seed : step.seeds) named.push_back(seeds[seed]);
    std::string reason;
    switch (step.kind) {
      case Step::kJoin:
      case Step::kFound:
        return named;
      case Step::kAwaitSeeds:
        reason = fmt::format("waiting for {} ({}); if that lasts, check `join` and the firewalls",
                             fmt::join(named, ", "), Message(replies[step.seeds.front()].status));
        break;
      case Step::kAwaitFounder:
        reason = fmt::format("waiting for {} to create the cluster", seeds.front());
        if (std::ranges::count(answers, process, &SeedAnswer::process) == 0) {
          reason +=
              "; `join` does not list this node, but all nodes need one list that has them all";
        }
        break;
      case Step::kAwaitDistinct:
        reason = fmt::format("`join` names a node twice: remove {}", fmt::join(named, ", "));
        break;
    }
    if (logged.insert(reason).second) LogInfo("forming a cluster: {}", reason);
  }
  return Cancelled("stopped by a signal");
}

std::function<Status()> FormedCheckOf(const NodeLoop* node, std::size_t expected_nodes) {
  return
      [node, expected_nodes, is_formed = std::make_shared<std::atomic<bool>>(false)]() -> Status {
        if (*is_formed) return OkStatus();
        const SharedState state = node->state();
        if (IsFormed(*state, expected_nodes)) {
          *is_formed = true;
          return OkStatus();
        }
        if (state->IsMoving())
          return Unavailable("the cluster is forming: its nodes copy their first replicas");
        return Unavailable("the cluster is forming: {} of {} nodes (expected_nodes) have joined",
                           state->members.size(), expected_nodes);
      };
}

}  // namespace

StatusOr<std::vector<std::string>> FindSeeds(const ServerConfig& config,
                                             const std::vector<std::string>& directories,
                                             const TlsDoor& door,
                                             const std::function<bool()>& is_stopped) {
  const std::vector<std::string> seeds = JoinAddresses(config);
  if (config.expected_nodes == 0) return seeds;
  switch (StageOf(LookAtDirectories(MachineFileSystem(), directories))) {
    case DirectoryStage::kUsed:
      return seeds;
    case DirectoryStage::kFounding:
      return std::vector<std::string>();
    case DirectoryStage::kNew:
      break;
  }
  const Uuid process = RandomUuid();
  NoClusterSink sink(process);
  Metrics metrics;
  const auto server = PeerServer::Start(&sink, nullptr, &metrics, NodeId(process), 1, door);
  ASSIGN_OR_RETURN(const auto acceptor,
                   Acceptor::Listen({.address = config.listen, .tls = door.mode}, &metrics));
  acceptor->Start(
      {.grpc = [](int /*listener*/, int connection, bool) { (void)::close(connection); },
       .frames = std::bind_front(&PeerServer::Take, server.get())});
  return ProbeUntilDecided(seeds, process, door, is_stopped);
}

StatusOr<SharedState> JoinAtSeeds(const std::vector<std::string>& seeds, const Member& self,
                                  const TlsDoor& door, const std::function<bool()>& is_stopped) {
  constexpr auto kTimeout = std::chrono::seconds(5);
  Status failure = InvalidArgument("`join` names only this node");
  for (const std::string& seed : seeds) {
    if (seed == self.address && seeds.size() > 1) continue;
    if (is_stopped()) return Cancelled("stopped by a signal");
    auto state = AskToJoin(seed, Uuid{}, self, kTimeout, door);
    if (state.ok()) return state;
    LogWarning("joining at {}: {}", seed, ToString(state.status()));
    failure = Annotate(state.status(), fmt::format("joining at {}", seed));
    const StatusCode code = failure.code();
    if (code != StatusCode::kUnavailable && code != StatusCode::kDeadlineExceeded) return failure;
  }
  if (seeds.size() > 1 && Contains(seeds, self.address)) {
    LogWarning(
        "no node in `join` has admitted this one; to form a new cluster, all need empty data "
        "directories and expected_nodes = {}",
        seeds.size());
  }
  return failure;
}

TaskGroup::Task SeedSearchOf(const ServerConfig& config, const std::string& address,
                             ServerCore* core, PeerTransport* peers) {
  static constexpr Duration kSearchEvery = std::chrono::seconds(2);
  const auto step = [address, core, peers, seeds = JoinAddresses(config)] {
    std::vector<AskPeer> calls;
    core->node()->Look(
        [&](const Node& node) { calls = SeedCallsOf(node, address, seeds, SystemClock().Now()); });
    for (AskPeer& call : calls) peers->Ask(std::move(call), [](const PeerReply& /*reply*/) {});
    return seeds.empty() ? kTaskDone : kSearchEvery;
  };
  return {.name = "search for the cluster", .first_pause = kSearchEvery, .step = step};
}

TaskGroup::Task AddressCheckOf(const ServerConfig& config, ServerCore* core, PeerTransport* peers) {
  static constexpr Duration kCheckEvery = std::chrono::seconds(5);
  // Without `to`, whichever node is there may answer.
  const auto ask = [core, peers](const std::string& address, std::function<void(PeerReply)> done) {
    const SharedState state = core->node()->state();
    peers->Ask({.address = address,
                .sender = {.cluster = state->cluster,
                           .node = core->self(),
                           .generation = state->generation,
                           .version = state->version},
                .message = EchoRequest{},
                .timeout = kProbeTimeout},
               std::move(done));
  };
  const auto pace = std::make_shared<LogPace>(1, std::chrono::minutes(1));
  const auto reaches_itself = std::make_shared<std::atomic<bool>>(false);
  const auto step = [=, seeds = JoinAddresses(config), advertised = config.advertise,
                     expected_nodes = config.expected_nodes] {
    const ClusterView view = core->View();
    const bool is_alone = view.state->members.size() == 1;
    if (IsFormed(*view.state, expected_nodes) && std::ranges::all_of(view.health, IsWell))
      return kTaskDone;
    // Behind NAT only the others may reach that address, so it is checked only while they do not.
    if (!advertised.empty() && !*reaches_itself) {
      ask(advertised, [=](const PeerReply& reply) {
        *reaches_itself = reply.version != StateVersion(0);
        if (*reaches_itself || !pace->Take(SystemClock().Now())) return;
        LogWarning("this node cannot reach itself at advertise = {}: {}", advertised,
                   Message(reply.status));
      });
    }
    for (const std::string& seed : is_alone ? seeds : std::vector<std::string>()) {
      ask(seed, [=](const PeerReply& reply) {
        if (reply.version == StateVersion(0) || reply.status.ok() ||
            !pace->Take(SystemClock().Now()))
          return;
        LogWarning(
            "{} in `join` belongs to another cluster, and clusters do not merge: keep one, and "
            "start the other nodes with empty data directories",
            seed);
      });
    }
    return kCheckEvery;
  };
  return {.name = "check of the addresses", .first_pause = kCheckEvery / 2, .step = step};
}

FormationKeeper::FormationKeeper(ServerCore* core, Scheduler* scheduler, std::size_t expected_nodes)
    : node_(core->node()),
      expected_nodes_(expected_nodes),
      check_formed_(FormedCheckOf(node_, expected_nodes)),
      tasks_(scheduler) {
  core->AddProblemSource(
      [core, expected_nodes, check = check_formed_](const std::string& node) -> ClusterProblems {
        const Status formed = check();
        if (formed.ok()) return {};
        std::string awaited;
        core->node()->Look([&](const Node& it) {
          awaited = AwaitedByFormation(it.state(), expected_nodes, RunningMembersOf(it));
        });
        return {{.kind = KnownKind("forming"),
                 .node = node,
                 .text = fmt::format("{} refuses writes while {}; it waits for {}", node,
                                     Message(formed), awaited),
                 .next = "carillon ring members",
                 .stops_node = true}};
      });
}

void FormationKeeper::Start() {
  tasks_.Add({.name = "formation", .step = [this] { return Step(); }});
}

StatusOr<Duration> FormationKeeper::Step() {
  if (check_formed_().ok()) return kTaskDone;
  const SharedState state = node_->state();
  std::set<NodeId> running;
  bool is_founder = false;
  node_->Look([&](const Node& node) {
    running = RunningMembersOf(node);
    is_founder = VotersOf(*state) == std::vector{node.self()};
  });
  if (!is_founder) return kFormationPause;
  const auto change = [expected = expected_nodes_, running = std::move(running),
                       id = RandomUuid()](const ClusterState& current) {
    return WithFirstPlan(current, expected, running, id);
  };
  const auto answer = std::make_shared<std::promise<Status>>();
  const RequestId request = node_->NewRequest();
  node_->Ask(request, RingChangeInput{.request = request, .change = change},
             [answer](const Answer& done) { answer->set_value(done.status); });
  const Status status = answer->get_future().get();
  if (status.ok()) return Duration::zero();
  if (status.code() != StatusCode::kUnavailable) return status;
  return kFormationPause;
}

}  // namespace carillon
