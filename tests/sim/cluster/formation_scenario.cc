#include "tests/sim/cluster/formation_scenario.h"

#include <algorithm>
#include <deque>
#include <set>

#include "server/node/membership/formation.h"
#include "server/node/node_view.h"
#include "tests/sim/cluster/first_start.h"
#include "tests/sim/support/quiet_log.h"

namespace carillon {
namespace {

constexpr std::uint64_t kFormationPause = 500 * kMillisecond;
constexpr std::uint64_t kProbeTimeout = 3 * kSecond;
constexpr std::uint64_t kFormationStormSeconds = 60;
constexpr std::uint64_t kFormationCalmSeconds = 120;

class FormationWorld {
 public:
  FormationWorld(std::uint64_t seed, const SimOptions& options)
      : shared_(seed, {.forms = true}, {}, options.verbose),
        peers_(&shared_),
        founds_on_silence_(!options.mutation.empty()),
        hosts_(2 + shared_.random.Below(4)) {}

  SimResult Run();

 private:
  // A machine, with a service manager that starts its process again and again.
  struct Host {
    ClusterNode* node = nullptr;   // with the current volume
    FirstStart* start = nullptr;   // null: none is under way
    std::optional<Uuid> probes;    // the process, while it has no cluster and asks the others
    std::uint64_t down_until = 0;  // of the service manager
    std::vector<SeedAnswer> answers;
    std::size_t unanswered = 0;
  };

  Uuid NewUuid();
  void GiveNewVolume(std::size_t number);
  void Kill(Host* host);
  void Harm();
  void Advance(std::size_t number);
  void BeginProcess(std::size_t number);
  void Probe(std::size_t from, std::size_t to);
  void HandleAnswers(std::size_t number);
  void BeginStart(std::size_t number, const std::vector<std::size_t>& seeds);
  void ProposeFirstPlan(ClusterNode* node);
  std::set<Uuid> FormedClusters() const;
  bool AreAllFormed() const;

  ClusterShared shared_;
  ClusterPeers peers_;
  const bool founds_on_silence_;
  std::vector<Host> hosts_;
  // Of all times, as events refer to them.
  std::deque<ClusterNode> nodes_;
  std::deque<FirstStart> starts_;
  std::uint64_t founded_ = 0;
};

Uuid FormationWorld::NewUuid() {
  Uuid uuid;
  for (auto& byte : uuid.bytes) byte = static_cast<std::uint8_t>(shared_.random.Next());
  return uuid;
}

void FormationWorld::GiveNewVolume(std::size_t number) {
  hosts_[number].node = &nodes_.emplace_back(number, &shared_, &peers_);
}

void FormationWorld::Kill(Host* host) {
  if (host->start != nullptr && !host->start->outcome()) host->start->Kill();
  host->node->Crash();
  *host = {.node = host->node,
           .down_until = shared_.events.now() + shared_.random.Below(6 * kSecond)};
}

void FormationWorld::Harm() {
  const std::size_t number = shared_.random.Below(hosts_.size());
  const std::uint64_t kind = shared_.random.Below(6);
  if (kind == 0) return shared_.network.Split();
  if (kind <= 2) return shared_.network.Heal();
  Kill(&hosts_[number]);
  if (kind == 3 && shared_.seed % 2 == 1) {
    shared_.Tell("node {} loses its volume", number);
    GiveNewVolume(number);
  }
}

// What the process and its service manager do every kFormationPause.
void FormationWorld::Advance(std::size_t number) {
  shared_.events.After(kFormationPause, [this, number] { Advance(number); });
  Host& host = hosts_[number];
  if (host.start != nullptr && host.start->outcome()) host.start = nullptr;
  if (host.start != nullptr || shared_.events.now() < host.down_until) return;
  if (host.node->is_up()) return ProposeFirstPlan(host.node);
  if (!host.probes) return BeginProcess(number);
  if (host.unanswered > 0) return;
  host.answers.assign(hosts_.size(), {});
  host.unanswered = hosts_.size();
  for (std::size_t to = 0; to < hosts_.size(); ++to) Probe(number, to);
}

void FormationWorld::BeginProcess(std::size_t number) {
  Host& host = hosts_[number];
  if (host.node->has_cluster()) return host.node->Start();
  std::vector<std::size_t> others;
  for (std::size_t other = 0; other < hosts_.size(); ++other) {
    if (other != number) others.push_back(other);
  }
  switch (StageOf(LookAtDirectories(&host.node->machine()->files, {"/data"}))) {
    case DirectoryStage::kUsed:
      return BeginStart(number, others);
    case DirectoryStage::kFounding:
      return BeginStart(number, {});
    case DirectoryStage::kNew:
      host.probes = NewUuid();
      return;
  }
}

// The answer may be stale when it arrives.
void FormationWorld::Probe(std::size_t from, std::size_t to) {
  const auto there = shared_.network.Delay(from, to, false);
  const auto back = shared_.network.Delay(to, from, false);
  const bool is_lost = !there || !back || *there + *back >= kProbeTimeout;
  const auto receive = [this, from, to, process = hosts_[from].probes](SeedAnswer answer) {
    if (hosts_[from].probes != process) return;
    if (founds_on_silence_ && answer.kind == SeedAnswer::Kind::kSilent) {
      answer = {.kind = SeedAnswer::Kind::kNoCluster, .process = NewUuid()};
    }
    hosts_[from].answers[to] = answer;
    if (--hosts_[from].unanswered == 0) HandleAnswers(from);
  };
  if (is_lost) return shared_.events.After(kProbeTimeout, [receive] { receive({}); });
  shared_.events.After(*there, [this, to, receive, delay = *back] {
    SeedAnswer answer;
    if (hosts_[to].node->is_up()) answer.kind = SeedAnswer::Kind::kInCluster;
    if (const auto& process = hosts_[to].probes) answer = {SeedAnswer::Kind::kNoCluster, *process};
    shared_.events.After(delay, [receive, answer] { receive(answer); });
  });
}

void FormationWorld::HandleAnswers(std::size_t number) {
  Host& host = hosts_[number];
  const FormationStep step = NextFormationStep(host.probes.value_or(Uuid()), host.answers);
  if (step.kind == FormationStep::Kind::kFound) {
    ++founded_;
    if (!FormedClusters().empty()) shared_.Complain("a cluster is created beside a formed one");
  } else if (step.kind != FormationStep::Kind::kJoin) {
    return;
  }
  host.probes.reset();
  BeginStart(number, step.seeds);
}

// Without `seeds` the node creates a cluster.
void FormationWorld::BeginStart(std::size_t number, const std::vector<std::size_t>& seeds) {
  std::function<ClusterNode*()> seed;
  if (!seeds.empty()) {
    seed = [this, seeds] { return hosts_[seeds[shared_.random.Below(seeds.size())]].node; };
  }
  Host& host = hosts_[number];
  host.node->Become(NodeId(NewUuid()));  // unless the volume has one
  host.start = &starts_.emplace_back(&shared_, host.node, std::move(seed));
  host.start->Begin();
}

void FormationWorld::ProposeFirstPlan(ClusterNode* node) {
  if (VotersOf(node->node().state()) != std::vector{node->id()}) return;
  const auto change = [expected = hosts_.size(), running = RunningMembersOf(node->node()),
                       id = NewUuid()](const ClusterState& state) {
    return WithFirstPlan(state, expected, running, id);
  };
  const RequestId request = node->NewRequest();
  node->Ask(request, RingChangeInput{.request = request, .change = change}, [](const Answer&) {});
}

// Those of which a volume has a state that takes writes.
std::set<Uuid> FormationWorld::FormedClusters() const {
  std::set<Uuid> formed;
  for (const Host& host : hosts_) {
    const SharedState& state = host.node->machine()->saved.state;
    if (state && IsFormed(*state, hosts_.size())) formed.insert(state->cluster);
  }
  return formed;
}

bool FormationWorld::AreAllFormed() const {
  return std::ranges::all_of(hosts_, [this](const Host& host) {
    return host.node->is_up() && IsFormed(host.node->node().state(), hosts_.size());
  });
}

SimResult FormationWorld::Run() {
  for (std::size_t number = 0; number < hosts_.size(); ++number) {
    GiveNewVolume(number);
    shared_.events.After(shared_.random.Below(5 * kSecond), [this, number] { Advance(number); });
  }
  const std::uint64_t harms_from = shared_.random.OneIn(2) ? 0 : shared_.random.Below(30);
  const bool must_form = shared_.seed % 2 == 0;
  const std::uint64_t end = kFormationStormSeconds + (must_form ? kFormationCalmSeconds : 10);
  for (std::uint64_t second = 0; second < end && shared_.violations.empty(); ++second) {
    if (second == kFormationStormSeconds) shared_.network.StopFaults();
    if (second > kFormationStormSeconds && AreAllFormed()) break;
    if (second >= harms_from && second < kFormationStormSeconds && shared_.random.OneIn(2)) {
      shared_.events.After(shared_.random.Below(kSecond), [this] { Harm(); });
    }
    while (shared_.events.RunNext((second + 1) * kSecond)) {
    }
    if (FormedClusters().size() > 1) shared_.Complain("two clusters take writes");
  }
  if (must_form && !AreAllFormed()) shared_.Complain("the cluster has not formed");
  return {.trace_hash = shared_.trace,
          .violations = shared_.violations,
          .counts = {{"events", shared_.events.events()},
                     {"clusters", founded_},
                     {"formed", FormedClusters().size()}}};
}

SimResult RunFormation(std::uint64_t seed, const SimOptions& options) {
  if (!options.verbose) QuietLog();
  return FormationWorld(seed, options).Run();
}

}  // namespace

Scenario FormationScenario() {
  return {.name = "formation",
          .help = "nodes with one configuration form a cluster, whatever fails",
          .run = RunFormation,
          .mutations = {"founds_on_silence"}};
}

}  // namespace carillon
