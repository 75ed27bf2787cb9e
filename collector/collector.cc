#include "collector/collector.h"

#include <signal.h>

#include <atomic>
#include <cstdio>
#include <memory>

#include "base/check.h"
#include "base/loopback.h"
#include "base/process/log_output.h"
#include "base/process/machine_name.h"
#include "base/process/process_tuning.h"
#include "base/process/quick_build.h"
#include "base/process/resource_limits.h"
#include "base/text/units.h"
#include "client/client.h"
#include "client/write/dictionary_store.h"
#include "collector/agent.h"
#include "collector/agent_reporter.h"
#include "collector/archive_setup.h"
#include "collector/certificates.h"
#include "collector/dialects/forward_session.h"
#include "collector/dialects/relp_session.h"
#include "collector/dialects/syslog_session.h"
#include "collector/edge/agent_writes.h"
#include "collector/edge/edge_server.h"
#include "collector/edge/mirror.h"
#include "collector/edge/stream_server.h"
#include "collector/edge/tenant_directory.h"
#include "collector/forward_client.h"
#include "collector/own_problems.h"
#include "collector/pipeline/pipeline.h"
#include "collector/pipeline_numbers.h"
#include "collector/pipeline_setup.h"
#include "collector/quota_keeper.h"
#include "collector/replica.h"
#include "collector/ring_setup.h"
#include "collector/ring_store.h"
#include "collector/sizing.h"
#include "collector/status_page.h"
#include "collector/tenant/write_key.h"
#include "collector/tenant_follower.h"
#include "collector/user_agent_rules.h"
#include "ring/report/collector_status.h"
#include "ring/report/member_problems.h"
#include "ring/report/problem_log.h"
#include "storage/disk_watchdog.h"

namespace carillon {
namespace {

// How long a start waits for the ring's tenants when none were kept.
constexpr Duration kFirstTenants = std::chrono::seconds(2);
// How long a stop waits for the commits of the chunks that agents have just sent.
constexpr Duration kLastAgentWrites = std::chrono::seconds(2);
constexpr char kForward[] = "forward";
constexpr char kSyslog[] = "syslog";
constexpr char kRelp[] = "relp";

// Blocks the signals that are waited for in every thread, so that only the wait sees them.
sigset_t BlockSignals() {
  for (const int of_a_write : {SIGPIPE, SIGXFSZ}) ::signal(of_a_write, SIG_IGN);
  sigset_t signals;
  sigemptyset(&signals);
  for (const int one : {SIGTERM, SIGINT, SIGHUP}) sigaddset(&signals, one);
  ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  return signals;
}

std::vector<std::string_view> DialectNames() {
  std::vector<std::string_view> names = {kForward, kSyslog, kRelp};
  for (const Dialect* dialect : AllDialects()) names.push_back(dialect->name());
  return names;
}

std::unique_ptr<StreamSession> MakeForward(const std::string& shared_key,
                                           const std::shared_ptr<ForwardRepeats>& repeats) {
  ForwardOptions options{.repeats = repeats};
  if (!shared_key.empty()) {
    options.shared_keys = {shared_key};
    options.nonce = RandomSalt();
    options.user_salt = RandomSalt();
  }
  return std::make_unique<ForwardSession>(std::move(options));
}

const std::string& TenantsFile(const CollectorConfig& config, const std::string& file) {
  return config.tenants_file.empty() ? file : config.tenants_file;
}

// Everything that runs, in the order in which it starts.
class Collector {
 public:
  Collector(const CollectorConfig& config, std::string file)
      : config_(config),
        sizing_(SizeCollector(config, {.cores = UsableCores(), .memory_bytes = UsableMemory()})),
        file_(std::move(file)),
        metrics_(DialectNames()),
        user_agents_(config.user_agent_rules),
        watchdog_({SpoolOf(config)}) {}

  ~Collector() {
    watchdog_.Stop();
    if (agent_ != nullptr) agent_->Stop();
    if (agent_writes_) agent_writes_->Stop(Duration(0));
  }

  Status Start() {
    ASSIGN_OR_RETURN(tenants_,
                     TenantDirectory::Open(TenantsFile(config_, file_), config_.open, &metrics_));
    ASSIGN_OR_RETURN(certificates_, CollectorCertificates::Open(config_));
    certificates_->Register(&metrics_);
    certificates_->Poll();
    tls_ = certificates_->of_ports();
    RETURN_IF_ERROR(Connect());
    const std::string spool = SpoolOf(config_);
    ASSIGN_OR_RETURN(replica_, Replica::Open(config_.peers.replica, spool, tls_, &metrics_));
    RETURN_IF_ERROR(replica_->Restore());
    ASSIGN_OR_RETURN(agent_, Agent::Open(AgentOf(config_), DefaultTenant(config_), spool));
    PipelineOptions options = PipelineOptionsOf(config_, agent_.get(), replica_->copies());
    if (!config_.archive.empty()) {
      ASSIGN_OR_RETURN(archiver_, OpenArchive(config_, spool, ring_, &clock_, &metrics_));
      options.archive = archiver_->log();
    }
    options.clock = &clock_;
    options.store = store_.get();
    options.max_waiting_bytes = sizing_.waiting_bytes;
    options.dictionaries = dictionaries_;
    options.is_shared = [this] { return tenants_->Current()->table->size() > 1; };
    options.max_chunk_bytes_of = [this](std::string_view bucket) {
      return MaxChunkBytesOf(&tenants_->Current()->buckets, bucket);
    };
    ASSIGN_OR_RETURN(pipeline_, Pipeline::Open(std::move(options)));
    RETURN_IF_ERROR(StartTenants());
    numbers_ = std::make_unique<PipelineNumbers>(pipeline_.get(), &metrics_);
    reception_ = std::make_unique<Reception>(tenants_.get(), pipeline_.get(), &clock_, &metrics_);
    reception_->SetAck({.level = *ParseAckLevel(config_.ack),
                        .timeout = std::chrono::milliseconds(config_.ack_timeout_ms)});
    if (others_ != nullptr) reception_->LeaveIdsToOthers();
    PollUserAgents();
    agent_->Start(reception_.get(), pipeline_.get(), &metrics_);
    ASSIGN_OR_RETURN(TrustedProxies proxies, TrustedProxies::Parse(config_.trusted_proxies));
    agent_writes_.emplace(pipeline_.get(), store_.get(), &clock_, config_.dc);
    reception_->SetChunkIntake(&*agent_writes_);
    if (!config_.mirror.empty()) {
      ASSIGN_OR_RETURN(mirror_, Mirror::Start({.url = config_.mirror}));
      AddMirrorNumbers(*mirror_, &metrics_);
    }
    host_ = std::make_unique<EdgeHost>(EdgeHostOptions{
        .limits = LimitsOf(config_, sizing_),
        .proxies = std::move(proxies),
        .tls = tls_,
        .reception = reception_.get(),
        .agents = &relay_,
        .agent_writes = &*agent_writes_,
        .serve_metrics = config_.admin.empty() && IsLoopback(config_.http),
        .mirror = mirror_.get(),
        .mirror_per_million = static_cast<std::uint32_t>(config_.mirror_percent * 10'000),
        .metrics = &metrics_,
        .not_ready = [this] { return NotReady(); },
        .check_spool = [this] { return CheckSpool(); },
        .status = StatusSource(),
        .host_names = HostNamesOf(config_)});
    ASSIGN_OR_RETURN(server_, EdgeServer::Start({.address = config_.http,
                                                 .threads = sizing_.threads,
                                                 .backlog = static_cast<int>(config_.backlog)},
                                                host_.get()));
    RETURN_IF_ERROR(StartStreams());
    return StartAdmin();
  }

  void SayReady() const {
    const PipelineStats stats = pipeline_->stats();
    FlushLog();
    std::printf(
        "carillon-collector: %zu tenants, spool %s (%lu requests and %lu chunks left from "
        "before)\n",
        tenants_->Current()->table->size(), config_.spool.c_str(), stats.recovered_requests,
        stats.recovered_chunks);
    std::printf("http %s\n", server_->address().c_str());
    for (const Stream& stream : streams_) {
      std::printf("%s %s\n", stream.name.c_str(), stream.server->address().c_str());
    }
    if (const std::string& replica = replica_->address(); !replica.empty()) {
      std::printf("replica %s\n", replica.c_str());
    }
    if (admin_ != nullptr) std::printf("admin %s\n", admin_->address().c_str());
    std::printf("ready\n");
    std::fflush(stdout);
    if (tenants_->Current()->table->size() == 0) {
      LogWarning(
          "there are no tenants: every request is refused until one exists (`carillon tenant "
          "create`, or --open TENANT for a test)");
    }
  }

  // Until a signal to stop, or the pipeline's failure.
  Status Serve(const sigset_t& signals) {
    Report();
    watchdog_.Start([this](Duration waited) {
      spool_hangs_ = waited >= DiskStall::kGiveUpAfter;
      follower_->SetStatus(page_->Render(SystemClock().Now()));  // the loop below may hang too
    });
    const timespec look_every{.tv_sec = 1, .tv_nsec = 0};
    constexpr std::uint64_t kReleaseEvery = 10;  // seconds; a large request leaves much free memory
    for (std::uint64_t turn = 1;; ++turn) {
      if (turn % kReleaseEvery == 0) ReleaseFreeMemory();
      const int received = ::sigtimedwait(&signals, nullptr, &look_every);
      if (received == SIGTERM || received == SIGINT) {
        LogInfo("stopping on signal {}", received);
        return OkStatus();
      }
      RETURN_IF_ERROR(pipeline_->stats().failure);
      RETURN_IF_ERROR(CheckSpoolExists(SpoolOf(config_)));
      const StatusOr<bool> read =
          received == SIGHUP ? StatusOr<bool>(ReloadNow()) : tenants_->ReloadIfChanged();
      if (!read.ok()) {
        LogError("cannot reload the tenants file, so the tenants stay as they were: {}",
                 Message(read.status()));
      } else if (*read) {
        LogInfo("tenants read again: {}", tenants_->Current()->table->size());
      }
      agent_writes_->Tick();
      PollUserAgents();
      LogClockError();
      SampleBacklog();
      LogEventProblems();
      certificates_->Poll();
      page_->Sample(SystemClock().Now());
      Report();
      if (quotas_->IsDue(SystemClock().Now())) KeepQuotas();
    }
  }

  Status Stop() {
    const auto grace = std::chrono::seconds(config_.drain_seconds);
    watchdog_.Stop();
    stopping_ = true;
    follower_->SetStatus(page_->Render(SystemClock().Now()));
    agent_->Stop();
    agent_writes_->Stop(kLastAgentWrites);
    server_->Stop(grace);
    for (const Stream& stream : streams_) stream.server->Stop(grace);
    KeepQuotas();
    const Status drained = pipeline_->Drain(grace);
    if (archiver_ != nullptr) {
      if (const Status written = archiver_->Drain(grace); !written.ok()) {
        LogWarning("archive: {}; they are written after the next start", Message(written));
      }
    }
    replica_->Stop();
    if (reporter_ != nullptr) reporter_->SayGoodbye(page_->Render(SystemClock().Now()));
    follower_->SayGoodbye(page_->Render(SystemClock().Now()));
    if (admin_ != nullptr) admin_->Stop(Duration(0));
    if (drained.code() == StatusCode::kDeadlineExceeded) {
      LogWarning("{}; it is sent at the next start", Message(drained));
      return OkStatus();
    }
    return drained;
  }

 private:
  struct Stream {
    std::string name;
    std::unique_ptr<EdgeHost> host;
    std::unique_ptr<StreamServer> server;
  };

  // To the ring, or to those that stand for it.
  Status Connect() {
    if (!config_.peers.send.to.empty() || IsAlone(config_)) {
      ASSIGN_OR_RETURN(auto others, ConnectToOthers(config_));
      others_ = others.get();
      store_ = std::move(others);
      if (IsAlone(config_) || IsForwardUrl(config_.peers.send.to.front())) return OkStatus();
      ASSIGN_OR_RETURN(reporter_, AgentReporter::Open(config_.peers.send, &clock_));
      return OkStatus();
    }
    ASSIGN_OR_RETURN(ClientOptions ring, RingOptions(config_));
    ASSIGN_OR_RETURN(auto client, Client::Connect(ring));
    ring_ = client.get();
    if (config_.dictionaries) dictionaries_ = DictionariesIn(ring_, !config_.archive.empty());
    store_ = std::make_unique<RingStore>(std::move(client), std::move(ring));
    return OkStatus();
  }

  Status StartStream(const char* name, const std::string& address,
                     std::function<std::unique_ptr<StreamSession>()> make,
                     StreamServerOptions::Datagrams datagrams = {}) {
    if (address.empty()) return OkStatus();
    const std::string& tenant = DefaultTenant(config_);
    const auto table = tenants_->Current()->table;
    if (table->Find(tenant) == table->size()) {
      if (Contact().reachable) {
        return InvalidArgument("stream_tenant = '{}': there is no such tenant", tenant);
      }
      LogWarning(
          "stream_tenant = '{}' is unknown: its events are refused until the cluster is reachable",
          tenant);
    }
    Stream stream{.name = name};
    stream.host = std::make_unique<EdgeHost>(EdgeHostOptions{.limits = LimitsOf(config_, sizing_),
                                                             .tls = tls_,
                                                             .reception = reception_.get(),
                                                             .metrics = &metrics_});
    ASSIGN_OR_RETURN(stream.server,
                     StreamServer::Start({.address = address,
                                          .dialect = name,
                                          .tenant = tenant,
                                          .make = std::move(make),
                                          .backlog = static_cast<int>(config_.backlog),
                                          .datagrams = datagrams},
                                         stream.host.get()));
    streams_.push_back(std::move(stream));
    return OkStatus();
  }

  Status StartStreams() {
    RETURN_IF_ERROR(StartStream(
        kForward, config_.forward,
        [key = config_.forward_shared_key, repeats = std::make_shared<ForwardRepeats>(
                                               RandomSeed())] { return MakeForward(key, repeats); },
        StreamServerOptions::Datagrams::kHeartbeats));
    // Who asks for TLS wants nothing in plain text.
    RETURN_IF_ERROR(StartStream(
        kSyslog, config_.syslog, [] { return std::make_unique<SyslogSession>(); },
        tls_ == nullptr ? StreamServerOptions::Datagrams::kSyslog
                        : StreamServerOptions::Datagrams::kNone));
    return StartStream(kRelp, config_.relp, [] { return std::make_unique<RelpSession>(); });
  }

  Status StartAdmin() {
    if (config_.admin.empty()) return OkStatus();
    admin_host_ =
        std::make_unique<EdgeHost>(EdgeHostOptions{.metrics = &metrics_,
                                                   .not_ready = [this] { return NotReady(); },
                                                   .status = StatusSource(),
                                                   .host_names = HostNamesOf(config_)});
    ASSIGN_OR_RETURN(
        admin_, EdgeServer::Start({.address = config_.admin, .threads = 1}, admin_host_.get()));
    return OkStatus();
  }

  // A tenant that wants them may have come, from the file or from the ring.
  void PollUserAgents() {
    if (user_agents_.Poll(WantsUserAgents(*tenants_->Current()->table), SystemClock().Now())) {
      reception_->SetUserAgents(user_agents_.parser());
    }
  }

  void Report() {
    std::string status = page_->Render(SystemClock().Now());
    if (reporter_ != nullptr) return reporter_->Report(std::move(status));
    follower_->SetStatus(std::move(status));
  }

  void LogClockError() {
    const std::optional<ClockError> error = clock_.error();
    if (!std::exchange(is_clock_wrong_, error.has_value()) && error) {
      LogWarning("this machine's {}", ToString(*error));
    }
  }

  void SampleBacklog() {
    const Instant now = SystemClock().Now();
    std::optional<Duration> unheard = Duration(0);
    if (reporter_ != nullptr) unheard = reporter_->SinceHeard();
    if (others_ == nullptr) unheard = follower_->SinceHeard();
    backlog_.Sample({.spool = pipeline_->stats(),
                     .unheard = unheard.value_or(Duration::max()),
                     .over_quota_bytes = agent_->OverQuotaBytes(now)},
                    now);
  }

  Status WriteError(const PipelineStats& stats) const {
    return stats.write_error.ok() ? agent_->WriteError() : stats.write_error;
  }

  // With taking events, and with passing them on.
  ClusterProblems EventProblems() const {
    const Status write_error = WriteError(pipeline_->stats());
    ClusterProblems problems = ProblemsOfIntake(metrics_.LastingFailures(), write_error);
    for (ClusterProblem& problem : backlog_.Current()) problems.push_back(std::move(problem));
    return problems;
  }

  // The other problems are logged where they are found.
  void LogEventProblems() {
    for (const auto& line : problem_log_.Observe(EventProblems(), SystemClock().Now())) {
      LogLine(line.level, line.text);
    }
  }

  ClusterProblems Problems() const {
    ClusterProblems problems = EventProblems();
    for (ClusterProblem& problem : certificates_->Problems())
      problems.push_back(std::move(problem));
    if (auto problem = user_agents_.Problem()) problems.push_back(*std::move(problem));
    for (ClusterProblem& problem : agent_->Problems()) problems.push_back(std::move(problem));
    for (ClusterProblem& problem :
         ProblemsOfStalls("", watchdog_.stalls(), /*has_withdrawn=*/false)) {
      problems.insert(problems.begin(), std::move(problem));  // nodes show only the first few
    }
    return problems;
  }

  Status CheckSpool() const {
    return spool_hangs_ ? Unavailable("the disk of the spool hangs") : OkStatus();
  }

  StatusOr<bool> ReloadNow() {
    RETURN_IF_ERROR(tenants_->Reload());
    return true;
  }

  std::string NotReady() const {
    const PipelineStats stats = pipeline_->stats();
    if (!stats.failure.ok()) return ToString(stats.failure);  // first: a failure is no goodbye
    if (stopping_) return kCollectorStopping;
    if (const Status spool = CheckSpool(); !spool.ok()) return std::string(Message(spool));
    if (const Status error = WriteError(stats); !error.ok()) return WriteErrorText(error);
    return stats.is_full ? "the spool is full" : "";
  }

  // What is kept of the last process, and what the ring says.
  Status StartTenants() {
    const std::string directory = SpoolOf(config_);
    quotas_ = std::make_unique<QuotaKeeper>(MachineFileSystem(), directory);
    tenants_->RestoreDays(quotas_->Load());
    ASSIGN_OR_RETURN(auto asks, TenantAsksOf(config_, tenants_.get(), &clock_, &relay_));
    follower_ = std::make_unique<TenantFollower>(TenantFollower::Options{
        .asks = std::move(asks),
        .hear = [this](const RingTenants& tenants) { tenants_->HearRing(tenants); },
        .directory = directory});
    follower_->HearKept();
    if (others_ == nullptr) follower_->Start(kFirstTenants);  // else there is nobody to ask
    page_ = std::make_unique<StatusPage>(
        StatusPage::Sources{.metrics = &metrics_,
                            .pipeline = [this] { return pipeline_->stats(); },
                            .tenants = [this] { return tenants_->Current(); },
                            .ring = [this] { return Contact(); },
                            .archive = ArchiveSource(),
                            .not_ready = [this] { return NotReady(); },
                            .name = [this] { return Name(); },
                            .today = [this] { return UsedToday(); },
                            .problems = [this] { return Problems(); },
                            .clock = &clock_,
                            .spool_limit_bytes = config_.spool_mib * kMiB,
                            .version = CARILLON_VERSION,
                            .process_id = process_id_},
        SystemClock().Now());
    metrics_.AddNumber("ring_reachable",
                       "1 if the cluster has answered in the last few seconds, otherwise 0.",
                       [this] { return Contact().reachable ? 1.0 : 0.0; });
    metrics_.AddFamily("problems",
                       "The problems that this collector reports, by kind and severity.",
                       [this] { return SamplesOfProblems(Problems()); });
    metrics_.AddNumber("tenants", "Tenants that the collector knows.",
                       [this] { return static_cast<double>(tenants_->Current()->table->size()); });
    metrics_.AddNumber(
        "tenants_refused",
        "Tenants and write keys defined in the cluster that this collector cannot use.",
        [this] { return static_cast<double>(tenants_->Current()->refused.size()); });
    return OkStatus();
  }

  std::function<std::string()> StatusSource() const {
    return [page = page_.get()] { return page->Render(SystemClock().Now()); };
  }

  std::function<ArchiveState()> ArchiveSource() const {
    if (archiver_ == nullptr) return nullptr;
    return [archiver = archiver_.get()] {
      ArchiverStats stats = archiver->stats();
      return ArchiveState{.place = archiver->place(),
                          .files = stats.files,
                          .left_out = stats.left_out,
                          .oldest = stats.oldest,
                          .trouble = std::move(stats.trouble)};
    };
  }

  RingContact Contact() const {
    const PipelineStats stats = pipeline_->stats();
    return others_ == nullptr ? ContactOf(*follower_, stats)
                              : ContactOf(*others_, !IsAlone(config_), stats);
  }

  // HOST:PORT. Cloned machines have the same name, so the status also has the process's id.
  std::string Name() const {
    const std::string& address = server_->address();
    return MachineName() + address.substr(address.rfind(':'));
  }

  DayUses UsedToday() const {
    DayUses uses = tenants_->UsedDays();
    const std::uint64_t today = WallSeconds(clock_.WallNow()) / 86'400;
    std::erase_if(uses, [today](const auto& one) { return one.second.day != today; });
    return uses;
  }

  void KeepQuotas() {
    const Status kept = quotas_->Save(tenants_->UsedDays(), SystemClock().Now());
    if (!kept.ok()) LogWarning("cannot save the usage of daily quotas: {}", ToString(kept));
  }

  const CollectorConfig config_;
  const CollectorSizing sizing_;
  const std::string file_;
  std::atomic<bool> stopping_{false};
  ClusterClock clock_{UnsettledTime::kIgnore};
  bool is_clock_wrong_ = false;  // as the log has it
  ProblemLog problem_log_;
  BacklogProblem backlog_;
  const std::uint64_t process_id_ = RandomSeed();
  AgentRelay relay_{&clock_};
  std::unique_ptr<AgentReporter> reporter_;  // null unless it sends to collectors
  CollectorMetrics metrics_;
  UserAgentRules user_agents_;
  DiskWatchdog watchdog_;
  std::atomic<bool> spool_hangs_{false};
  std::unique_ptr<TenantDirectory> tenants_;
  std::unique_ptr<CollectorCertificates> certificates_;
  const TlsFiles* tls_ = nullptr;  // of certificates_; null: the ports have no TLS
  std::unique_ptr<ChunkStore> store_;
  std::optional<DictionaryStore> dictionaries_;  // of the ring
  Client* ring_ = nullptr;                       // of store_, if that is the ring
  const ChunkClient* others_ = nullptr;          // store_, if it is one
  std::unique_ptr<Archiver> archiver_;           // may be null
  std::unique_ptr<Replica> replica_;
  std::unique_ptr<Agent> agent_;  // its positions outlive the pipeline
  std::unique_ptr<QuotaKeeper> quotas_;
  std::unique_ptr<TenantFollower> follower_;
  std::unique_ptr<StatusPage> page_;
  std::unique_ptr<Pipeline> pipeline_;
  std::unique_ptr<PipelineNumbers> numbers_;
  std::optional<AgentWrites> agent_writes_;
  std::unique_ptr<Reception> reception_;
  std::unique_ptr<Mirror> mirror_;
  std::unique_ptr<EdgeHost> host_;
  std::unique_ptr<EdgeServer> server_;
  std::vector<Stream> streams_;
  std::unique_ptr<EdgeHost> admin_host_;
  std::unique_ptr<EdgeServer> admin_;
};

}  // namespace

Status CheckCollector(const CollectorConfig& config, const std::string& file) {
  RETURN_IF_ERROR(Validate(config));
  if (!config.mirror.empty()) RETURN_IF_ERROR(CheckMirrorUrl(config.mirror));
  RETURN_IF_ERROR(Replica::Check(config.peers.replica));
  if (!config.peers.send.to.empty()) {
    RETURN_IF_ERROR(ConnectToOthers(config).status());
  }
  RETURN_IF_ERROR(RingOptions(config).status());
  // systemd runs this check before each start, so what a collector survives is only a warning.
  if (!config.archive.empty()) RETURN_IF_ERROR(CheckArchive(config));
  RETURN_IF_ERROR(CollectorCertificates::Check(config));
  CollectorMetrics metrics({});
  ASSIGN_OR_RETURN(const auto tenants,
                   TenantDirectory::Open(TenantsFile(config, file), config.open, &metrics));
  UserAgentRules(config.user_agent_rules)
      .Poll(WantsUserAgents(*tenants->Current()->table), SystemClock().Now());
  return OkStatus();
}

Status RunCollector(const CollectorConfig& config, const std::string& file) {
  RETURN_IF_ERROR(Validate(config));
  StartLogging({.level = *ParseLogLevel(config.log_level), .json = config.log_json});
  if (const auto notice = QuickBuildNotice()) LogInfo("{}", *notice);
  const sigset_t signals = BlockSignals();
  (void)RaiseDescriptorLimit();  // best effort: else there are fewer connections
  Collector collector(config, file);
  RETURN_IF_ERROR(collector.Start());
  collector.SayReady();
  const Status served = collector.Serve(signals);
  const Status stopped = collector.Stop();
  return served.ok() ? stopped : served;
}

}  // namespace carillon
