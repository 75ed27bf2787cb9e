#include "server/shell/server_core.h"

#include <algorithm>

#include "base/process/log.h"
#include "ring/report/cluster_problems.h"
#include "ring/report/ring_summary.h"
#include "server/node/node.h"
#include "server/node/node_view.h"
#include "server/shell/core_problems.h"
#include "server/shell/start_files.h"
#include "server/shell/store_effects.h"
#include "storage/data_directory.h"
#include "storage/disk_watchdog.h"

namespace carillon {
namespace {

constexpr auto kStopGrace = std::chrono::seconds(5);

NodeStartOptions StartOptions(const ServerCoreOptions& options) {
  return {.self = {.node = NodeId(RandomUuid()),
                   .name = options.name,
                   .address = options.address,
                   .rack = options.rack},
          .new_cluster = RandomUuid(),
          .partition_bits = options.partition_bits,
          .may_ask = options.join != nullptr};
}

StoreIdentity IdentityOf(const OpenNode& open) {
  return {.cluster = open.identity.cluster, .node = open.identity.node};
}

struct StoreNumber {
  const char* name;
  const char* help;
  bool counter;
  double (*read)(const StoreStats&);
};

constexpr StoreNumber kStoreNumbers[] = {
    {"segments", "Segment files on disk.", false,
     [](const StoreStats& s) { return static_cast<double>(s.segments); }},
    {"segment_bytes", "Bytes of segment files, space allocated ahead included.", false,
     [](const StoreStats& s) { return static_cast<double>(s.segment_bytes); }},
    {"segments_missing", "Segments that are gone, or whose header is damaged.", false,
     [](const StoreStats& s) { return static_cast<double>(s.segments_missing); }},
    {"records_quarantined", "Damaged records that are not served.", false,
     [](const StoreStats& s) { return static_cast<double>(s.records_quarantined); }},
    {"records_repaired_total", "Damaged records that were written anew.", true,
     [](const StoreStats& s) { return static_cast<double>(s.records_repaired); }},
    {"punched_bytes_total", "Bytes given back by dropping partitions.", true,
     [](const StoreStats& s) { return static_cast<double>(s.punched_bytes); }},
    {"records_recovered", "Records replayed from the log at the last start.", false,
     [](const StoreStats& s) { return static_cast<double>(s.records_recovered); }},
    {"index_rebuilds_total", "Times an index was rebuilt from the segments.", true,
     [](const StoreStats& s) { return static_cast<double>(s.index_rebuilds); }},
    {"segments_expired_total", "Segments removed because their ttl had passed.", true,
     [](const StoreStats& s) { return static_cast<double>(s.segments_expired); }},
    {"segments_dropped_for_space_total", "Segments removed before their ttl, for space.", true,
     [](const StoreStats& s) { return static_cast<double>(s.segments_dropped_for_space); }},
    {"segment_live_bytes", "Disk space of the records in segments that are not known to be dead.",
     false, [](const StoreStats& s) { return static_cast<double>(s.live_bytes); }},
    {"segment_dead_bytes", "Disk space of dead records, by the last survey of the index.", false,
     [](const StoreStats& s) { return static_cast<double>(s.dead_bytes); }},
    {"merge_pending", "1 while a survey of dead bytes or a merge is due or running.", false,
     [](const StoreStats& s) { return s.merge_pending ? 1.0 : 0.0; }},
    {"segments_merged_total", "Segments removed by a merge.", true,
     [](const StoreStats& s) { return static_cast<double>(s.segments_merged); }},
    {"merged_bytes_total", "Bytes of records written again by merges and for longer ttls.", true,
     [](const StoreStats& s) { return static_cast<double>(s.merged_bytes); }},
    {"commit_batches_total", "Group commits.", true,
     [](const StoreStats& s) { return static_cast<double>(s.batches); }},
    {"log_syncs_total", "fdatasync calls on the log for writes.", true,
     [](const StoreStats& s) { return static_cast<double>(s.syncs); }},
    {"log_appended_bytes_total", "Bytes of records appended to the log.", true,
     [](const StoreStats& s) { return static_cast<double>(s.appended_bytes); }},
    {"disk_full", "1 while new data is refused because a disk is full.", false,
     [](const StoreStats& s) { return s.disk_full ? 1.0 : 0.0; }},
    {"disk_failed", "1 while a disk refuses writes although it is not full.", false,
     [](const StoreStats& s) { return s.failed ? 1.0 : 0.0; }},
};

void RegisterIdentityNumbers(Metrics* metrics, const NodeLoop* node) {
  metrics->AddGauge("duplicate_members",
                    "Nodes that ran as two processes at once in the last minute.", [node] {
                      std::size_t duplicates = 0;
                      node->Look([&duplicates](const Node& it) {
                        const ClusterView view = ViewOf(it, SystemClock().Now(), 0);
                        for (const MemberHealth& health : view.health) {
                          duplicates += health.duplicate ? 1 : 0;
                        }
                      });
                      return static_cast<double>(duplicates);
                    });
  metrics->AddGauge("identity_refused",
                    "1 while this process must not act as its node: its data directory is a copy.",
                    [node] {
                      bool refused = false;
                      node->Look([&refused](const Node& it) { refused = it.ring().refused(); });
                      return refused ? 1.0 : 0.0;
                    });
}

void RegisterNumbers(Metrics* metrics, const Store* store, const NodeLoop* node) {
  for (const StoreNumber& number : kStoreNumbers) {
    const auto read = [store, number] { return number.read(store->stats()); };
    if (number.counter) {
      metrics->AddCounter(number.name, number.help, read);
    } else {
      metrics->AddGauge(number.name, number.help, read);
    }
  }
  metrics->AddGauge("requests_in_flight", "Requests the node is working on.",
                    [node] { return static_cast<double>(node->counters().in_flight); });
  metrics->AddCounter("requests_refused_busy_total",
                      "Requests refused because too much was under way, or over a quota.",
                      [node] { return static_cast<double>(node->counters().refused_busy); });
  metrics->AddCounter("peer_requests_stale_total",
                      "Requests of other nodes refused because they were made under an older ring.",
                      [node] { return static_cast<double>(node->counters().stale_requests); });
  metrics->AddCounter("syncs_total", "Pulls of partitions from other nodes that ended.",
                      [node] { return static_cast<double>(node->counters().syncs); });
  metrics->AddCounter("sync_chunks_total", "Chunks that pulls brought to this node.",
                      [node] { return static_cast<double>(node->counters().sync_chunks); });
  metrics->AddCounter("sync_bytes_total", "Bytes of chunks that pulls brought to this node.",
                      [node] { return static_cast<double>(node->counters().sync_bytes); });
  metrics->AddCounter("claims_mine_total", "Event ids that this node checked, and that were new.",
                      [node] { return static_cast<double>(node->counters().claims.mine); });
  metrics->AddCounter("claims_taken_total",
                      "Event ids that this node checked, and that were duplicates.",
                      [node] { return static_cast<double>(node->counters().claims.taken); });
  metrics->AddCounter(
      "claims_undecided_total",
      "Event ids that this node could not check, because too few replicas responded.",
      [node] { return static_cast<double>(node->counters().claims.undecided); });
  metrics->AddCounter("sync_claims_total", "Claims that pulls brought to this node.",
                      [node] { return static_cast<double>(node->counters().sync_claims); });
  metrics->AddCounter(
      "handoffs_total",
      "Partitions that this node held as a fallback, and has handed to their replicas.",
      [node] { return static_cast<double>(node->counters().handoffs); });
  metrics->AddGauge("ring_level", "The format version that the cluster uses; 10 stands for 0.10.",
                    [node] { return static_cast<double>(node->state()->level); });
  metrics->AddGauge("cluster_state_version", "Version of the cluster state of this node.",
                    [node] { return static_cast<double>(node->state()->version.value()); });
  metrics->AddGauge("clock_ahead_seconds",
                    "How far this machine's clock is ahead of the other nodes' clocks, while the "
                    "node uses their time; otherwise 0.",
                    [node] {
                      Duration ahead{};
                      node->Look([&ahead](const Node& it) { ahead = it.clocks().ahead(); });
                      return std::chrono::duration<double>(ahead).count();
                    });
  RegisterIdentityNumbers(metrics, node);
}

void RegisterDiskLoad(Metrics* metrics, const StoreThreads* threads) {
  metrics->AddCounter(
      "disk_write_seconds_total", "Time in which disks were written to or synced, all together.",
      [threads] { return std::chrono::duration<double>(threads->disk_load().busy).count(); });
  metrics->AddGauge("disk_waiting_bytes", "Bytes that wait to be written to a disk.",
                    [threads] { return static_cast<double>(threads->disk_load().waiting_bytes); });
  metrics->AddGauges("scrub_round_end_timestamp_seconds",
                     "When the scrub last finished verifying each data directory.", "directory",
                     [threads] {
                       Metrics::Numbers numbers;
                       for (const auto& [directory, at] : threads->store().stats().scrubbed_at) {
                         numbers[directory] = static_cast<double>(at);
                       }
                       return numbers;
                     });
}

void RegisterSpace(Metrics* metrics, const StoreOptions& store) {
  const auto add = [&](const char* name, const char* help, auto number) {
    metrics->AddGauges(name, help, "directory", [directories = store.directories, number] {
      Metrics::Numbers numbers;
      for (const DirectorySpace& space : SpaceOfDirectories(directories)) {
        numbers[space.path] = static_cast<double>(number(space));
      }
      return numbers;
    });
  };
  add("disk_free_bytes", "Free bytes of the file system of each data directory.",
      [](const DirectorySpace& space) { return space.free_bytes; });
  add("disk_size_bytes", "Size of the file system of each data directory.",
      [](const DirectorySpace& space) { return space.bytes; });
  add("disk_reserved_bytes", "With fewer free bytes, new data is refused (min_free_percent).",
      [min_free = store.min_free](const DirectorySpace& space) {
        return static_cast<std::uint64_t>(min_free * static_cast<double>(space.bytes));
      });
}

// What the node says that these requests wait for.
std::vector<RequestWait> WaitsOf(const NodeLoop& loop, RequestId first, RequestId last) {
  const Instant now = SystemClock().Now();
  std::vector<RequestWait> waits;
  loop.Look([&](const Node& node) {
    for (const LongWait& one : node.LongWaitsOf(first, last, now)) {
      waits.push_back({.what = one.peer ? NameOf(node.state(), *one.peer) : "the disk",
                       .began = one.began,
                       .ended = one.ended.value_or(now),
                       .goes_on = !one.ended});
    }
  });
  return waits;
}

void Watch(RequestLog* requests, const NodeLoop* node, Metrics* metrics) {
  requests->SetWaitsOf([node](std::uint64_t first, std::uint64_t last) {
    return WaitsOf(*node, RequestId(first), RequestId(last));
  });
  metrics->AddCounter("slow_requests_total",
                      "Requests of clients that took longer than slow_request_ms.",
                      [requests] { return static_cast<double>(requests->slow_requests()); });
}

}  // namespace

StatusOr<std::unique_ptr<ServerCore>> ServerCore::Open(ServerCoreOptions options) {
  if (options.directories.empty()) return InvalidArgument("a node needs a data directory");
  FileSystem* files = MachineFileSystem();
  ASSIGN_OR_RETURN(const OpenNode open,
                   RunStart(files, options.directories, StartOptions(options), options.join));
  if (!open.note.empty()) LogInfo("{}", open.note);
  auto core = std::unique_ptr<ServerCore>(new ServerCore(options.clock_settle));
  core->metrics_ = options.metrics ? options.metrics : std::make_shared<Metrics>();
  core->self_ = NodeId(open.identity.node);
  core->indexes_ = NewRocksdbFactory(options.index);
  core->ring_files_ = std::make_unique<RingFiles>(files, options.directories[open.directory]);
  StoreOptions store = options.store;
  store.files = files;
  store.directories = options.directories;
  core->ConnectStore(&store);
  store.identity = IdentityOf(open);
  store.random_seed = RandomSeed();
  store.partition_bits = open.state->partition_bits;
  ASSIGN_OR_RETURN(core->store_, Store::Open(store));
  ASSIGN_OR_RETURN(auto saved, core->ring_files_->Load());
  if (!saved || !saved->state)
    return DataLoss("the cluster state file disappeared while the node was starting");
  SavedRing ring = *std::move(saved);
  core->ApplyToStore(*ring.state);
  ASSIGN_OR_RETURN(std::vector<HeardSeal> seals, LoadSeals(*core->store_));
  core->threads_ = std::make_unique<StoreThreads>(core->store_.get(), options.threads);
  options.node.self = core->self_;
  options.node.random_seed = RandomSeed();
  options.node.address = options.address;
  const Member* member = ring.state->FindMember(core->self_);
  const auto last_life = member == nullptr ? BootId{} : member->life;
  ASSIGN_OR_RETURN(options.node.boot, core->ring_files_->BeginLife(RandomSeed(), last_life));
  ring.lives.push_back(options.node.boot.id);
  PeerTransport* peers = nullptr;
  if (options.open_peers) {
    ASSIGN_OR_RETURN(peers, options.open_peers(open.identity.cluster));
  }
  core->node_ = std::make_unique<NodeLoop>(
      std::make_unique<Node>(options.node, std::move(ring), std::move(seals), core->clock_.Read()),
      core->threads_.get(), &core->clock_,
      [it = core.get()](const auto& what) {
        RETURN_IF_ERROR(it->ring_files_->Save(what));
        if (const auto* state = std::get_if<SharedState>(&what)) it->ApplyToStore(**state);
        return OkStatus();
      },
      peers);
  core->has_node_ = true;
  core->WatchDisks(options.directories);
  RegisterNumbers(core->metrics_.get(), core->store_.get(), core->node_.get());
  RegisterDiskLoad(core->metrics_.get(), core->threads_.get());
  RegisterSpace(core->metrics_.get(), store);
  core->AddProblemSource([it = core.get(), store](const std::string& name) {
    return ProblemsOfCore(*it->node_, *it->store_, store, name);
  });
  core->budgets_ = std::make_unique<NodeBudgets>(options.memory);
  RegisterBudgets(core->metrics_.get(), *core->budgets_);
  core->requests_ = options.requests;
  if (core->requests_) Watch(core->requests_.get(), core->node_.get(), core->metrics_.get());
  core->gate_ = std::make_unique<AccessGate>(
      AccessGate::Options{.state = [node = core->node_.get()] { return node->state().state; },
                          .openness = options.openness,
                          .audit = std::make_shared<AuditLog>(options.directories[open.directory]),
                          .requests = core->requests_.get()});
  return core;
}

ServerCore::ServerCore(Duration clock_settle) : clock_(&SystemClock(), clock_settle) {}

void ServerCore::ConnectStore(StoreOptions* store) {
  store->indexes = indexes_.get();
  store->clock = &clock_;
  announcer_ = std::make_unique<RemovalAnnouncer>(self_, *store);
  store->knows_time = [this] { return clock_.SettledNow().has_value(); };
  store->is_node_down = [this] { return IsAnyNodeDown(); };
  store->is_system_bucket = std::bind_front(&RemovalAnnouncer::IsSystem, announcer_.get());
  store->announce_removal = std::bind_front(&RemovalAnnouncer::Announce, announcer_.get());
}

void ServerCore::WatchDisks(const std::vector<std::string>& directories) {
  watchdog_ = std::make_unique<DiskWatchdog>(directories);
  watchdog_->Start(std::bind_front(&NodeLoop::HandleDiskStall, node_.get()));
  AddProblemSource([this](const std::string& name) {
    bool has_withdrawn = false;
    node_->Look([&](const Node& node) { has_withdrawn = node.disks().has_withdrawn(); });
    return ProblemsOfStalls(name, watchdog_->stalls(), has_withdrawn);
  });
}

void ServerCore::ApplyToStore(const ClusterState& state) {
  store_->SetTtlChanges(state.ttl_changes);
  announcer_->HandleState(state);
}

bool ServerCore::IsAnyNodeDown() const {
  return !has_node_ || !std::ranges::all_of(View().health, IsWell);
}

StatusOr<SharedState> ServerCore::Prepare(const ServerCoreOptions& options) {
  if (options.directories.empty()) return InvalidArgument("a node needs a data directory");
  FileSystem* files = MachineFileSystem();
  NodeStartOptions start = StartOptions(options);
  start.told_to_found = true;
  ASSIGN_OR_RETURN(const OpenNode open, RunStart(files, options.directories, start, nullptr));
  for (const std::string& directory : options.directories) {
    RETURN_IF_ERROR(OpenDataDirectory(files, directory, IdentityOf(open), RandomUuid()).status());
  }
  return open.state;
}

ServerCore::~ServerCore() {
  (void)Stop();
}  // errors were logged

Status ServerCore::Readiness() const {
  if (stopping_) return Unavailable("stopping");
  RETURN_IF_ERROR(gate_->CheckStateIsTrusted());
  for (const ClusterProblem& problem : OwnProblems()) {
    if (problem.stops_node) return Unavailable("{}", ToString(problem));
  }
  // It still serves, but will refuse every request from the moment that it has left.
  const SharedState state = node_->state();
  const Member* const member = state->FindMember(self_);
  if (member != nullptr && member->role == MemberRole::kLeaving) {
    return Unavailable("{} is leaving the ring", member->name);
  }
  return OkStatus();
}

ClusterView ServerCore::View(std::size_t history) const {
  ClusterView view;
  node_->Look([&](const Node& node) { view = ViewOf(node, clock_.Now(), history); });
  return view;
}

void ServerCore::AddProblemSource(ProblemSource source) {
  const std::lock_guard lock(sources_mutex_);
  problem_sources_.push_back(std::move(source));
}

ClusterProblems ServerCore::OwnProblems() const {
  std::unique_lock lock(sources_mutex_);
  const std::vector<ProblemSource> sources = problem_sources_;
  lock.unlock();
  const std::string name = NameOf(*node_->state(), self_);
  ClusterProblems problems;
  for (const ProblemSource& source : sources) {
    for (ClusterProblem& problem : source(name)) problems.push_back(std::move(problem));
  }
  return problems;
}

bool ServerCore::ReachesMajority() const {
  std::vector<NodeId> alive;
  node_->Look([&alive](const Node& node) { alive = *PlanFactsOf(node).alive; });
  const std::vector<NodeId> voters = VotersOf(*node_->state());
  const auto heard = std::count_if(voters.begin(), voters.end(), [&](const NodeId& voter) {
    return std::find(alive.begin(), alive.end(), voter) != alive.end();
  });
  return 2 * static_cast<std::size_t>(heard) > voters.size();
}

Status ServerCore::Stop() {
  if (stopping_.exchange(true) || store_ == nullptr) return OkStatus();
  if (node_ != nullptr) node_->Stop(kStopGrace);
  if (watchdog_ != nullptr) watchdog_->Stop();
  if (threads_ != nullptr) threads_->Stop();
  if (requests_ != nullptr) requests_->SetWaitsOf(nullptr);
  const Status closed = store_->Close();
  if (!closed.ok()) LogError("closing the store: {}", ToString(closed));
  return closed;
}

}  // namespace carillon
