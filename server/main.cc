// carillond: a node of a Carillon cluster.
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>

#include <fmt/ranges.h>
#include <CLI/CLI.hpp>

#include "base/chunk/basic_bucket_store.h"
#include "base/model/chunk_key.h"
#include "base/process/log.h"
#include "base/process/log_output.h"
#include "base/process/process_tuning.h"
#include "base/process/quick_build.h"
#include "base/process/resource_limits.h"
#include "net/http/socket_address.h"
#include "ring/changes/migration.h"
#include "server/absent_members.h"
#include "server/api/frame_calls.h"
#include "server/api/grpc_server.h"
#include "server/catalog/alerts.h"
#include "server/catalog/catalog_service.h"
#include "server/cluster_formation.h"
#include "server/cluster_network.h"
#include "server/config.h"
#include "server/copy_monitor.h"
#include "server/descriptor_plan.h"
#include "server/feed/awaited_query.h"
#include "server/feed/dictionary_keeper.h"
#include "server/feed/group_service.h"
#include "server/feed/hook_post.h"
#include "server/http/http_server.h"
#include "server/ingest/ingest_service.h"
#include "server/ingest/plain_json.h"
#include "server/local/node_runtime.h"
#include "server/members/cluster_log.h"
#include "server/members/collector_exchange.h"
#include "server/node_certificates.h"
#include "server/node_checks.h"
#include "server/node_signals.h"
#include "server/node_status.h"
#include "server/node_stop.h"
#include "server/peer/peer_server.h"
#include "server/query/counts/count_keeper.h"
#include "server/query/query_service.h"
#include "server/query/run/matching_seconds.h"
#include "server/restart_record.h"
#include "server/shell/rights_watch.h"
#include "server/shell/server_core.h"
#include "server/start_wait.h"
#include "server/start_warnings.h"
#include "server/writer_monitor.h"

namespace carillon {
namespace {

constexpr int kExitFailed = 1;
constexpr int kExitUsage = 2;
constexpr auto kStopGrace = std::chrono::seconds(5);

std::uint64_t MemoryBytesOf(const ServerConfig& config) {
  return config.memory_mib == 0 ? UsableMemory() : config.memory_mib << 20;
}

MemoryPlan MemoryPlanOf(const ServerConfig& config) {
  MemoryPlan plan = MemoryPlan::For(MemoryBytesOf(config), config.data.size());
  if (config.index_cache_mib != 0) plan.index_cache = config.index_cache_mib << 20;
  if (config.index_buffer_mib != 0) plan.index_buffer = config.index_buffer_mib << 20;
  return plan;
}

ServerCoreOptions CoreOptions(const ServerConfig& config) {
  constexpr std::uint64_t kMiB = 1 << 20;
  ServerCoreOptions options;
  for (const std::string& directory : config.data) {
    options.directories.push_back(std::filesystem::absolute(directory).lexically_normal());
    std::string& path = options.directories.back();
    if (path.size() > 1 && path.back() == '/') path.pop_back();
  }
  options.name = config.name;
  options.rack = config.rack;
  options.node.max_moving = config.max_moving;
  options.node.leave_notice = std::chrono::seconds(config.drain_seconds);
  options.node.sync.bytes_per_second = config.sync_mib_per_second * kMiB;
  options.node.sync.anti_entropy_period = std::chrono::seconds(config.anti_entropy_seconds);
  options.partition_bits = static_cast<std::uint32_t>(std::countr_zero(config.partitions));
  options.node.max_future_seconds = config.max_future_seconds;
  options.node.max_requests = config.max_requests;
  options.memory = MemoryPlanOf(config);
  options.node.max_value_bytes = options.memory.puts;
  options.threads.read_threads = config.read_threads;
  options.threads.scrub_bytes_per_second = config.scrub_mib_per_second * kMiB;
  options.store.scrub_round_bytes = std::uint64_t{128} << 30;
  options.index.cache_bytes = options.memory.index_cache;
  options.index.write_buffer_bytes = options.memory.index_buffer;
  options.store.segment_bytes = config.segment_mib * kMiB;
  options.store.allocate_bytes = config.allocate_mib * kMiB;
  options.store.ballast_bytes = config.ballast_mib * kMiB;
  options.store.index_bytes = (options.memory.index_buffer / kMiB / 2 + 8) * kMiB;
  options.clock_settle = std::chrono::seconds(config.clock_settle_seconds);
  options.store.min_free = static_cast<double>(config.min_free_percent) / 100;
  options.store.watermark_free = static_cast<double>(config.watermark_free_percent) / 100;
  options.requests = std::make_shared<RequestLog>(
      RequestLog::Options{.slow = std::chrono::milliseconds(config.slow_request_ms)});
  options.openness.while_no_users = config.insecure_listen_anywhere || ListensHere(config);
  options.openness.any_node = config.insecure_listen_anywhere;
  return options;
}

QueryOptions QueryOptionsOf(const ServerConfig& config, const ServerCoreOptions& core,
                            const NodeBudgets& budgets, FrameSecurity security) {
  sql::Limits limits = QueryOptions().limits;
  limits.budget = budgets.queries;
  return {.limits = std::move(limits),
          .cache_bytes = core.memory.query_caches,
          .count_cache_bytes = core.memory.count_cache,
          .column_cache_bytes = core.memory.column_cache,
          .security = std::move(security),
          .column_directories = core.directories,
          .column_percent = config.columns_percent,
          .column_threads = core.memory.column_threads,
          .disk_limit = {.min_free = std::max(core.store.min_free, core.store.watermark_free),
                         .ballast_bytes = core.store.ballast_bytes,
                         .index_bytes = core.store.index_bytes}};
}

// One for each core: they read, check, encrypt, and send the chunks of their connections.
std::size_t FrameThreads() {
  constexpr std::size_t kMaxThreads = 32;
  return std::min(UsableCores(), kMaxThreads);
}

std::shared_ptr<Metrics> MakeMetrics() {
  auto metrics = std::make_shared<Metrics>();
  metrics->SetVersion(CARILLON_VERSION);
  return metrics;
}

void Register(const QueryService& queries, ServerCore* core) {
  core->AddProblemSource(std::bind_front(&QueryService::ColumnProblems, &queries));
  Metrics* const metrics = core->metrics();
  metrics->AddGauge("column_lag_seconds", "How long stored events have waited for their columns.",
                    [&queries] { return static_cast<double>(queries.ColumnLagSeconds()); });
  metrics->AddCounter("decompressed_bytes_total",
                      "Stored bytes of the chunks opened for queries, column files, and hooks.",
                      [] { return static_cast<double>(opened_chunk_bytes.load()); });
  metrics->AddGauge("column_bytes", "Bytes of column files.",
                    [&queries] { return static_cast<double>(queries.column_bytes()); });
}

// The file and then the flags, as they are at the moment.
using ReadConfig = std::function<StatusOr<ServerConfig>()>;

// SIGHUP. Makes of `config` what can change while the node runs, and names what cannot.
void Reload(const ReadConfig& read, ServerConfig* config) {
  StatusOr<ServerConfig> wanted = read();
  if (wanted.ok()) {
    if (const Status status = Validate(*wanted); !status.ok()) wanted = status;
  }
  if (!wanted.ok()) {
    LogError("SIGHUP: the configuration stays as it was: {}", Message(wanted.status()));
    return;
  }
  config->log_level = wanted->log_level;
  SetLogLevel(*ParseLogLevel(config->log_level));
  LogInfo("SIGHUP: log_level = {}", config->log_level);
  const std::vector<std::string> others = Differences(*config, *wanted);
  if (others.empty()) return;
  LogWarning("SIGHUP: these keys change when the node starts again: {}", fmt::join(others, ", "));
}

// Waits until the cluster state of an earlier release is migrated, and calls `say_ready`: before
// the wait if other nodes must vote, because those may be started only after this one. Returns the
// signal that has stopped the node meanwhile, or 0.
int AwaitMigration(ServerCore* core, const SharedState& stored, const std::function<void()>& reload,
                   const std::function<void()>& say_ready) {
  const bool votes_alone = VotersOf(*stored) == std::vector{core->self()};
  if (!votes_alone) say_ready();
  const int signal = AwaitStop(reload, [core] { return !AwaitsMigration(*core->node()->state()); });
  if (signal != 0) return signal;
  if (AwaitsMigration(*stored)) {
    LogInfo("the cluster's format is upgraded from version {}", VersionOfLevel(stored->level));
  }
  for (const std::string& notice : NoticesOfKeptCopies(*stored, *core->node()->state())) {
    LogWarning("{}", notice);
  }
  if (votes_alone) say_ready();
  return 0;
}

int Fail(const Status& status) {
  PrintAfterLog(fmt::format("carillond: {}\n", Message(status)));
  return status.code() == StatusCode::kInvalidArgument ? kExitUsage : kExitFailed;
}

// A copy of a node's data directory that was started elsewhere must not pass for its restart.
Status CheckRunsOnce(const ClusterState& state, const NodeId& self, const std::string& address,
                     ClusterNetwork* network) {
  const Member* member = state.FindMember(self);
  if (member == nullptr || member->address.empty() || member->address == address) return OkStatus();
  if (!network->IsRunningAt(member->address, self)) return OkStatus();
  return FailedPrecondition(
      "{} runs at {}: this data directory is a copy of that node's, and only one of the two may "
      "run; to add a node, empty this data directory and start with --join; to move the node, stop "
      "that process first",
      member->name, member->address);
}

Status CheckStart(const ServerConfig& config, const std::string& address, ServerCore* core,
                  ClusterNetwork* network) {
  const SharedState state = core->node()->state();
  RETURN_IF_ERROR(CheckRunsOnce(*state, core->self(), address, network));
  WarnOfConfig(config, *state, core->self(), address);
  return OkStatus();
}

// For people, and for who started it: the addresses, and then "ready".
void SayReady(const ServerConfig& config, ServerCore* core, const GrpcServer& grpc,
              const HttpServer* http) {
  const StoreStats stats = core->store().stats();
  FlushLog();
  std::printf("carillond %s: node %s, cluster state %lu, %lu segments, %lu records recovered\n",
              config.name.c_str(), ToString(core->self().value()).c_str(),
              core->node()->state()->version.value(), stats.segments, stats.records_recovered);
  std::printf("grpc %s\n", grpc.address().c_str());
  if (http != nullptr) std::printf("http %s\n", http->address().c_str());
  std::printf("ready\n");
  std::fflush(stdout);
}

// nullptr: the configuration wants none.
StatusOr<std::unique_ptr<HttpServer>> StartHttp(const ServerConfig& config, const TlsDoor& door,
                                                ServerCore* core, QueryService* queries,
                                                MemberReports* members, CatalogService* catalog,
                                                std::shared_ptr<IngestService> ingest,
                                                const FollowCallOptions& follow) {
  if (config.http.empty()) return nullptr;
  HttpServerOptions options{.address = config.http,
                            .insecure_public = config.insecure_listen_anywhere,
                            .names = {config.http_names, OwnHostNames(config)},
                            .ingest = std::move(ingest),
                            .follow = follow.service,
                            .tls = door};
  options.limits.max_connections = config.max_connections;
  options.limits.max_followers = follow.max_calls;
  options.limits.max_bodies_bytes = MemoryPlanOf(config).request_bodies;
  ASSIGN_OR_RETURN(auto http, HttpServer::Start(options, core, queries, members, catalog));
  members->SetHttpAddress(http->address());
  return http;
}

// Requires: `config` is valid.
FollowerService::Options FollowerOptionsOf(const ServerConfig& config, ServerCore* core,
                                           QueryService* queries) {
  return {.allowed_hosts = *AllowedHosts::Parse(config.allowed_hosts, config.receiver_credentials),
          .run_query = AwaitedQueries(queries),
          .may_read = [core](const std::string& owner, const std::string& bucket) {
            return CheckAlertOwner(core->node()->state()->users, owner, bucket);
          }};
}

CatalogService::Parts CatalogPartsOf(const ServerConfig& config, ServerCore* core,
                                     const Runtime& runtime, QueryService* queries,
                                     GroupService* groups, MemberReports* members,
                                     const WriterMonitor* writers) {
  const AllowedHosts hosts =
      *AllowedHosts::Parse(config.allowed_hosts, config.receiver_credentials);
  return {.node = core->node(),
          .runtime = runtime,
          .gate = core->gate(),
          .take_batches = std::bind_front(&GroupService::Take, groups),
          .ask_sizes = [queries](auto done) { queries->counts()->AskSizes(std::move(done)); },
          .measure_buckets = std::bind_front(&MemberReports::AwaitBucketBytes, members),
          .run_query = AwaitedQueries(queries),
          .search_chunks = std::bind_front(FindMatchingSeconds, queries->parts()),
          .allowed_hosts = hosts,
          .post_alert = std::bind_front(PostAlert, hosts),
          .list_writers = std::bind_front(&WriterMonitor::List, writers),
          .absent_collectors = [=] { return members->collectors()->Absent(core->clock().Now()); },
          .has_dead_letters =
              [=] { return members->collectors()->HasDeadLetters(core->clock().Now()); }};
}

Acceptor::Options PortOptions(const ServerConfig& config, const TlsDoor& door) {
  return {.address = config.listen, .max_connections = config.max_connections, .tls = door.mode};
}

// Of a node that talks to others. `network` outlives the result.
ServerCoreOptions MemberOptions(const ServerConfig& config, const Acceptor& acceptor,
                                ClusterNetwork* network, const std::vector<std::string>& seeds,
                                const sigset_t& signals, const TlsDoor& door) {
  ServerCoreOptions options = CoreOptions(config);
  options.address = config.advertise.empty() ? acceptor.address() : config.advertise;
  options.open_peers = [network](const Uuid& cluster) { return network->Open(cluster); };
  if (seeds.empty()) return options;
  options.join = [seeds, signals, door](const Member& self) {
    return JoinAtSeeds(seeds, self, door, [&] { return IsStopped(signals); });
  };
  return options;
}

// In the order given.
template <typename... Services>
void StartAll(Services&... services) {
  (services.Start(), ...);
}

// In the order given.
template <typename... Services>
void StopAll(Services&... services) {
  (services.Stop(), ...);
}

// Requires: `node` takes no requests yet.
void SetPutChecks(NodeLoop* node, const FormationKeeper& formation,
                  const DictionaryKeeper& dictionaries) {
  node->SetPutCheck([formed = formation.check_formed(),
                     dictionary = dictionaries.PutCheck()](const PutChunkInput& put) {
    RETURN_IF_ERROR(formed());
    RETURN_IF_ERROR(CheckIsNotPlainJson(put.value));
    return dictionary(put);
  });
}

// Serves until SIGTERM or SIGINT. `seeds`: as FindSeeds returns them.
Status Serve(ServerConfig config, const ReadConfig& read_again, NodeCertificates* certificates,
             const std::vector<std::string>& seeds, const sigset_t& signals) {
  const TlsDoor& door = certificates->door();
  const std::shared_ptr<Metrics> metrics = MakeMetrics();
  // The port first: other nodes are told of it before there is a node.
  ASSIGN_OR_RETURN(auto acceptor, Acceptor::Listen(PortOptions(config, door), metrics.get()));
  ClusterNetwork network(acceptor->address(), GossipKeyOf(config), door);
  ServerCoreOptions core_options = MemberOptions(config, *acceptor, &network, seeds, signals, door);
  core_options.metrics = metrics;
  PlanDescriptors(config, &core_options);
  // These outlive the node: it may hold a request of theirs to its end.
  std::unique_ptr<FrameCalls> calls;
  std::unique_ptr<PeerServer> peers;
  ASSIGN_OR_RETURN(const auto core, ServerCore::Open(core_options));
  RETURN_IF_ERROR(CheckStart(config, core_options.address, core.get(), &network));
  TaskGroup::Task recording_of_losses = RecordingOfLosses(core.get(), config.data);
  network.Register(metrics.get());
  certificates->Register(core.get());
  network.SetSink(core->node());
  RightsWatch rights(core->self(), core->node(), network.peers(), core->gate());
  NodeRuntime runtime(core->node(), &core->clock());
  QueryService queries(core->node(), &core->store(), &runtime, core->self(),
                       QueryOptionsOf(config, core_options, core->budgets(), SecurityOf(door)));
  Register(queries, core.get());
  FollowerService followers(queries.parts(), FollowerOptionsOf(config, core.get(), &queries));
  GroupService groups(queries.parts(), &followers);
  DictionaryKeeper dictionaries(runtime.parts());
  FormationKeeper formation(core.get(), &runtime.scheduler, config.expected_nodes);
  SetPutChecks(core->node(), formation, dictionaries);
  NodeStop stop(core.get());
  MemberReports members(core.get(), core_options.directories, SecurityOf(door));
  WriterMonitor writers(core.get(), &members, runtime.parts());
  CatalogService catalog(
      CatalogPartsOf(config, core.get(), runtime.parts(), &queries, &groups, &members, &writers));
  writers.SetCopies(catalog.copies());
  CopyMonitor copies(core.get(), runtime.parts(), catalog.copies());
  CollectorExchange collectors(core.get(), &members, core_options.directories.front());
  const SharedState stored = core->node()->state();
  ClusterLog log(*stored);
  RegisterStatus(
      {core.get(), &members, &followers, &network, OtherSeed(config, core_options.address)});
  AbsentMembers absent(core.get(), &network, &runtime.scheduler);
  if (config.expected_nodes <= 1) absent.AwaitCalls(config.listen);
  const FollowCallOptions follow{
      .service = std::make_shared<FollowService>(AskOf(core->node()), &core->clock()),
      .max_calls = MaxFollowersFor(MemoryBytesOf(config), config.max_connections)};
  const auto ingest = std::make_shared<IngestService>(
      core.get(), IngestOptions{MemoryPlanOf(config).request_bodies, config.max_future_seconds});
  ASSIGN_OR_RETURN(const auto http, StartHttp(config, door, core.get(), &queries, &members,
                                              &catalog, ingest, follow));
  calls =
      std::make_unique<FrameCalls>(core->node(), core->metrics(), core->gate(), &queries, &members,
                                   &groups, core->budgets().responses, followers.hook_calls());
  peers = PeerServer::Start(&network, calls.get(), core->metrics(), core->self(), FrameThreads(),
                            door, core->gate(), absent.OnLeft());
  ASSIGN_OR_RETURN(const auto grpc,
                   GrpcServer::Start(std::move(acceptor), core.get(), peers.get(), &queries,
                                     &groups, &members, door, &catalog, ingest.get(), follow));
  network.LearnAddresses(core->View());
  RecordStart(core.get(), core_options.directories.front());
  core->node()->Start();
  StartAll(rights, absent);
  TaskGroup checks(&runtime.scheduler);
  checks.Add(ChecksOf(core.get(), &network, certificates, &members, &log));
  checks.Add(SeedSearchOf(config, core_options.address, core.get(), network.peers()));
  checks.Add(AddressCheckOf(config, core.get(), network.peers()));
  checks.Add(ReleaseOfFreeMemory());
  const auto reload = [&] { Reload(read_again, &config); };
  int signal = AwaitMigration(core.get(), stored, reload,
                              [&] { SayReady(config, core.get(), *grpc, http.get()); });
  if (signal == 0) {
    queries.StartBackgroundWork();
    StartAll(followers, dictionaries, copies, writers, formation);
    checks.Add({.name = "list of collectors", .step = [&collectors] { return collectors.Step(); }});
    checks.Add(AnnouncementsOf(core.get()));
    checks.Add(std::move(recording_of_losses));
    signal = AwaitStop(reload);
  }
  LogInfo("stopping on signal {}", signal);
  StopAll(checks, absent);
  collectors.Save();
  RecordCleanStop(core_options.directories.front());
  stop.Drain(std::chrono::seconds(config.drain_seconds), http.get(), grpc.get(), kStopGrace);
  StopAll(formation, catalog, followers, dictionaries, copies, writers, queries, members);
  stop.AwaitPorts();
  peers->Stop();
  core->node()->Stop(kStopGrace);
  network.Stop();
  return core->Stop();
}

Status Run(const ServerConfig& config, const ReadConfig& read_again) {
  const sigset_t signals = BlockNodeSignals();
  std::vector<std::string> directories = config.data;
  if (!config.certs.empty()) directories.push_back(config.certs);
  RETURN_IF_ERROR(AwaitMounts(directories, [&] { return IsStopped(signals); }));
  RETURN_IF_ERROR(CheckSomeDiskIsMounted(config.data));
  WarnIfUnreachable(config);
  ASSIGN_OR_RETURN(const auto certificates, NodeCertificates::Open(config));
  const auto is_stopped = [&] {
    certificates->Poll();  // the wait may outlast them
    return IsStopped(signals);
  };
  RETURN_IF_ERROR(AwaitAddresses({config.listen, config.http}, is_stopped));
  ASSIGN_OR_RETURN(
      const std::vector<std::string> seeds,
      FindSeeds(config, CoreOptions(config).directories, certificates->door(), is_stopped));
  return Serve(config, read_again, certificates.get(), seeds, signals);
}

// --init: makes the data directories of a new cluster's first node, and says what to do next.
Status Init(const ServerConfig& config, const std::string& file) {
  const ServerCoreOptions options = CoreOptions(config);
  ASSIGN_OR_RETURN(const SharedState state, ServerCore::Prepare(options));
  const Member& member = state->members.front();
  std::printf("cluster %s: %zu partitions, one member\n", ToString(state->cluster).c_str(),
              state->partitions());
  std::printf("node %s %s in rack %s\n", member.name.c_str(), ToString(member.node.value()).c_str(),
              member.rack.c_str());
  std::string command = "carillond";
  if (!file.empty()) command += " --config " + file;
  for (const std::string& directory : options.directories) {
    std::printf("made %s\n", directory.c_str());
    command += " --data " + directory;
  }
  if (member.name != ServerConfig().name) command += " --name " + member.name;
  std::printf("start it:  %s\n", command.c_str());
  std::printf("others join:  carillond --data DIR --name NAME --join HOST:PORT\n");
  return OkStatus();
}

// What one run is for.
struct Purpose {
  bool check = false;
  bool print = false;
  bool init = false;
};

int Do(const ReadConfig& read, const std::string& file, const Purpose& what) {
  const StatusOr<ServerConfig> found = read();
  if (!found.ok()) return Fail(found.status());
  const ServerConfig& config = *found;
  if (what.print) {
    std::fputs(DocumentConfig(config).c_str(), stdout);
    return 0;
  }
  if (const Status status = Validate(config); !status.ok()) return Fail(status);
  if (!what.init && !config.http.empty()) {
    const Status status = ParseSocketAddress(config.http).status();
    if (!status.ok()) return Fail(Annotate(status, "http"));
  }
  if (what.check) {
    // They are read only when a cluster is founded or joined, so that others start with any.
    for (const auto& [key, name] : {std::pair("name", config.name), {"rack", config.rack}}) {
      if (const Status status = CheckName(key, name); !status.ok()) return Fail(status);
    }
    if (const Status status = NodeCertificates::Check(config); !status.ok()) return Fail(status);
    std::puts("the configuration is good");
    return 0;
  }
  if (what.init && !JoinAddresses(config).empty()) {
    return Fail(
        InvalidArgument("--init makes a new cluster: a node that joins one needs no --init"));
  }
  StartLogging({.level = what.init ? LogLevel::kError : *ParseLogLevel(config.log_level),
                .json = config.log_json});
  if (const auto notice = QuickBuildNotice()) LogInfo("{}", *notice);
  const Status status = what.init ? Init(config, file) : Run(config, read);
  return status.ok() ? 0 : Fail(status);
}

int Main(int argc, char** argv) {
  const ServerConfig defaults;
  std::string file;
  Purpose what;
  std::optional<std::uint64_t> partitions, expected_nodes;
  CLI::App app{
      "carillond: a node of Carillon, the distributed, time-bucketed event store.\n"
      "`carillond --data DIR` needs nothing else.",
      "carillond"};
  app.add_option("--config", file, "Read a TOML file first; flags given here win");
  std::vector<std::string> data;
  std::string listen, http, name, level, join, advertise, rack, certs;
  app.add_option("--data", data, "Data directory; repeat for several disks");
  auto* listen_option =
      app.add_option("--listen", listen, "gRPC on HOST:PORT (default " + defaults.listen + ")");
  auto* http_option = app.add_option(
      "--http", http, "HTTP on HOST:PORT (default " + defaults.http + "); '' for none");
  app.add_option("--name", name, "Name of this node (default " + defaults.name + ")");
  app.add_option("--join", join, "For a new node: join the cluster of the nodes at HOST:PORT,...");
  app.add_option("--expected-nodes", expected_nodes,
                 "Number of nodes in --join; they form the cluster by themselves");
  app.add_option("--advertise", advertise,
                 "HOST:PORT at which others reach this node (default: --listen)");
  app.add_option("--rack", rack, "Failure domain of a new node (default " + defaults.rack + ")");
  app.add_option("--log-level", level, "debug, info, warning, error (default info)");
  app.add_option("--certs", certs,
                 "Use TLS, with the certificates in this directory (carillon certs)");
  bool json = false, anywhere = false;
  app.add_flag("--log-json", json, "Log lines as JSON objects");
  app.add_flag("--insecure-listen-anywhere", anywhere, "Allow other than loopback without TLS");
  app.add_option(
      "--partitions", partitions,
      fmt::format("Of a new cluster: partitions of the ring, a power of two (default {})",
                  defaults.partitions));
  app.add_flag("--init", what.init,
               "Create the data directory of a new cluster's first node, and exit");
  app.add_flag("--check-config", what.check, "Check the configuration, print any errors, and exit");
  app.add_flag("--print-config", what.print,
               "Print every key with its meaning and its value, and stop");
  app.set_version_flag("-V,--version", "carillond " CARILLON_VERSION);
  app.footer(
      "Stops cleanly on SIGTERM and SIGINT; SIGHUP reads log_level again. Exit codes: 0 stopped, 1 "
      "failed, 2 usage.");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : kExitUsage;
  }
  const ReadConfig read = [&]() -> StatusOr<ServerConfig> {
    ServerConfig config;
    if (!file.empty()) RETURN_IF_ERROR(LoadConfig(file, &config));
    if (!data.empty()) config.data = data;
    if (listen_option->count() > 0) config.listen = listen;
    if (http_option->count() > 0) config.http = http;
    if (!name.empty()) config.name = name;
    if (!level.empty()) config.log_level = level;
    if (!join.empty()) config.join = {join};
    if (expected_nodes) config.expected_nodes = *expected_nodes;
    if (!advertise.empty()) config.advertise = advertise;
    if (!rack.empty()) config.rack = rack;
    if (!certs.empty()) config.certs = certs;
    if (partitions) config.partitions = *partitions;
    if (json) config.log_json = true;
    if (anywhere) config.insecure_listen_anywhere = true;
    return config;
  };
  return Do(read, file, what);
}

}  // namespace
}  // namespace carillon

int main(int argc, char** argv) {
  ::setenv("GRPC_VERBOSITY", "NONE", 0);  // else whoever fails to shake hands fills the log
  ::umask(S_IRWXG | S_IRWXO);             // its files hold events and password hashes
  carillon::TuneProcess();
  return carillon::Main(argc, argv);
}
