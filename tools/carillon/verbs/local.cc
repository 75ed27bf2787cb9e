#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>
#include <thread>

#include "base/model/problem_table.h"
#include "base/text/units.h"
#include "feed/services/replication/replication_service.h"
#include "ring/changes/ring_upgrade.h"
#include "tools/carillon/child_node.h"
#include "tools/carillon/one_ring.h"
#include "tools/carillon/replication_run.h"
#include "tools/carillon/ring/local_layout.h"
#include "tools/carillon/ring/ring_status.h"
#include "tools/carillon/verbs/ring_verbs.h"
#include "tools/carillon/verbs/verbs.h"

namespace carillon {
namespace {

constexpr auto kRingTimeout = std::chrono::minutes(2);  // for all to become one ring
constexpr auto kCatchUpTimeout = std::chrono::seconds(15);
constexpr auto kAskInterval = std::chrono::milliseconds(250);
constexpr auto kLookInterval = std::chrono::seconds(1);

struct LocalOptions {
  std::optional<std::uint64_t> nodes;
  std::optional<std::uint64_t> base_port;
  std::optional<std::uint64_t> dcs;
  std::string data;
};

constexpr std::uint64_t kDefaultNodes = 3;
constexpr std::uint64_t kDefaultBasePort = 7480;
constexpr std::uint64_t kMaxLocalDcs = 4;

const VerbText kLocalText = {
    .name = "local",
    .group = kForCluster,
    .description = "Run a cluster of several nodes on this machine, until Ctrl-C",
    .examples =
        "Starts carillond N times on loopback, joins the nodes to one ring, and prints their\n"
        "addresses. DIR keeps the data, the logs, and the ports, so the same command restarts the\n"
        "cluster. It is for trials: one disk holds all replicas. With --dcs 2 it starts two\n"
        "such clusters, for the dcs 1 and 2, which replicate the bucket events to each other.\n\n"
        "  carillon local --nodes 3 --data /tmp/three\n"
        "  carillon local --dcs 2 --nodes 1 --data /tmp/two",
};

// What this machine runs, and whether it was a ring before.
struct Cluster {
  std::string directory;
  std::string dc = {};  // empty: it is the only cluster
  std::vector<LocalNode> nodes;
  bool is_new = false;
};

StatusOr<Cluster> FindCluster(const LocalOptions& options) {
  std::ifstream file(options.data + "/local.json", std::ios::binary);
  if (!file) {
    ASSIGN_OR_RETURN(auto nodes, MakeLocalNodes(options.nodes.value_or(kDefaultNodes),
                                                options.base_port.value_or(kDefaultBasePort)));
    return Cluster{.directory = options.data, .nodes = std::move(nodes), .is_new = true};
  }
  const std::string text((std::istreambuf_iterator<char>(file)), std::istreambuf_iterator<char>());
  ASSIGN_OR_RETURN(auto nodes, ParseLocalFile(text));
  if (options.nodes && *options.nodes != nodes.size()) {
    return InvalidArgument("{} holds a cluster of {}", options.data, Counted(nodes.size(), "node"));
  }
  if (options.base_port && *options.base_port != nodes.front().grpc) {
    return InvalidArgument(
        "the cluster in {} has the ports from {} on, and its first port cannot be changed",
        options.data, nodes.front().grpc);
  }
  return Cluster{.directory = options.data, .nodes = std::move(nodes), .is_new = false};
}

// One cluster lies in the directory itself, and several in dc1, dc2, and so on.
StatusOr<std::vector<Cluster>> FindClusters(const LocalOptions& options) {
  const auto directory_of = [&](std::uint64_t dc) {
    return fmt::format("{}/dc{}", options.data, dc);
  };
  std::error_code error;
  std::uint64_t stored = 0;
  while (std::filesystem::exists(directory_of(stored + 1), error)) ++stored;
  if (std::filesystem::exists(options.data + "/local.json", error)) stored = 1;
  const std::uint64_t count = options.dcs.value_or(std::max<std::uint64_t>(stored, 1));
  if (count == 0 || count > kMaxLocalDcs)
    return InvalidArgument("--dcs must be 1 to {}", kMaxLocalDcs);
  if (stored != 0 && stored != count) {
    return InvalidArgument(
        "the directory {} holds {}: give that number with --dcs, or use another directory",
        options.data, Counted(stored, "dc"));
  }
  std::vector<Cluster> clusters;
  LocalOptions of_one = options;
  for (std::uint64_t dc = 1; dc <= count; ++dc) {
    if (count > 1) of_one.data = directory_of(dc);
    ASSIGN_OR_RETURN(Cluster cluster, FindCluster(of_one));
    if (count > 1) cluster.dc = std::to_string(dc);
    of_one.nodes = cluster.nodes.size();
    of_one.base_port = cluster.nodes.back().http + 1;
    clusters.push_back(std::move(cluster));
  }
  return clusters;
}

using Children = std::vector<std::unique_ptr<ChildProcess>>;

Status StartAll(const Cluster& cluster, const StopSignal& stop, Children* children) {
  const std::vector<LocalNode>& nodes = cluster.nodes;
  for (std::size_t i = 0; i < nodes.size() && !stop.IsRaised(); ++i) {
    const std::string log = fmt::format("{}/{}.log", cluster.directory, nodes[i].name);
    auto child = ChildProcess::Start(
        NodeArguments(ProgramDirectory() + "/carillond", cluster.directory, nodes, i), log);
    if (!child.ok())
      return Annotate(child.status(), fmt::format("{} (see {})", nodes[i].name, log));
    children->push_back(*std::move(child));
  }
  return OkStatus();
}

// Commits the joins of all nodes and waits until they own what they should.
Status MakeOneRing(const Session& session, ClusterAdmin* admin, std::size_t nodes,
                   StopSignal* stop) {
  const Instant deadline = SystemClock().Now() + kRingTimeout;
  Status why = OkStatus();
  StateVersion committed;
  while (SystemClock().Now() < deadline && !stop->IsRaised()) {
    const auto is_done = AdvanceToOneRing(admin, nodes, &committed);
    if (is_done.ok() && *is_done) return OkStatus();
    why = is_done.status();
    RETURN_IF_ERROR(FollowMoves(session, admin, {.stop = stop, .since = committed}).status());
    if (stop->WaitUntil(SystemClock().Now() + kAskInterval)) break;
  }
  if (stop->IsRaised()) return Cancelled("stopped");
  if (why.ok()) why = DeadlineExceeded("not all nodes have joined");
  return Annotate(why, "the local nodes have not become one ring");
}

bool HasCaughtUp(const RingStatus& status) {
  return MissingForLevel(status.view, status.view.state->level).empty() &&
         !std::ranges::contains(status.problems, ProblemKind(KnownKind("catching_up")),
                                &ClusterProblem::kind);
}

// So that `ring status` and `ring upgrade` succeed on each node after "ready": each must have heard
// the others. A cluster that refuses the call is not waited for.
Status AwaitCatchUp(Session* session, const Cluster& cluster, StopSignal* stop) {
  const Instant deadline = SystemClock().Now() + kCatchUpTimeout;
  for (const LocalNode& node : cluster.nodes) {
    session->options.endpoint = node.grpc_address();
    ASSIGN_OR_RETURN(const ClientOptions client, session->MakeClientOptions());
    ASSIGN_OR_RETURN(const auto admin, ClusterAdmin::Connect(client));
    while (SystemClock().Now() < deadline) {
      const StatusOr<RingStatus> status = admin->ViewWithProblems();
      if (!status.ok() || HasCaughtUp(*status)) break;
      if (stop->WaitUntil(SystemClock().Now() + kAskInterval)) return OkStatus();
    }
  }
  return OkStatus();
}

Status Remember(const std::string& directory, const std::vector<LocalNode>& nodes) {
  const std::string path = directory + "/local.json";
  std::ofstream file(path, std::ios::binary | std::ios::trunc);
  file << LocalFile(nodes);
  file.close();
  return file ? OkStatus() : Unavailable("{} cannot be written", path);
}

StatusOr<ClientOptions> ClientOptionsOf(Session* session, const Cluster& cluster) {
  session->options.endpoint = EndpointsOf(cluster.nodes);
  return session->MakeClientOptions();
}

Status PrintClusters(Session* session, const std::vector<Cluster>& clusters) {
  std::string text;
  for (const Cluster& cluster : clusters) {
    if (session->json()) {
      text += LocalFile(cluster.nodes);
      continue;
    }
    if (!cluster.dc.empty()) text += fmt::format("dc {0}: write to it with --dc {0}\n", cluster.dc);
    for (const LocalNode& node : cluster.nodes) {
      text += fmt::format("{}  grpc {}  http http://127.0.0.1:{}\n", node.name, node.grpc_address(),
                          node.http);
    }
    text += fmt::format("CARILLON_ENDPOINT={}\n", EndpointsOf(cluster.nodes));
  }
  if (!session->json()) text += "ready; Ctrl-C stops all\n";
  RETURN_IF_ERROR(session->out().Write(text));
  return session->out().Flush();
}

// Each cluster gets the dc of each other one.
StatusOr<std::vector<ReplicationRun>> LinksOf(Session* session,
                                              const std::vector<Cluster>& clusters) {
  std::vector<ReplicationRun> links;
  for (const Cluster& from : clusters) {
    for (const Cluster& to : clusters) {
      if (&from == &to) continue;
      ReplicationRun link{.options = {.bucket = "events", .dc = from.dc}};
      ASSIGN_OR_RETURN(link.source, ClientOptionsOf(session, from));
      ASSIGN_OR_RETURN(link.target, ClientOptionsOf(session, to));
      links.push_back(std::move(link));
    }
  }
  return links;
}

// Until the signal. A node that ends is told once, and not started again.
ExitCode Watch(const std::vector<Cluster>& clusters, Children* children, StopSignal* stop) {
  std::vector<std::string> names;
  for (const Cluster& cluster : clusters) {
    for (const LocalNode& node : cluster.nodes) {
      names.push_back(cluster.dc.empty() ? node.name : node.name + " of dc " + cluster.dc);
    }
  }
  std::vector<bool> told(names.size(), false);
  while (!stop->WaitUntil(SystemClock().Now() + kLookInterval)) {
    for (std::size_t i = 0; i < names.size(); ++i) {
      if (told[i] || !(*children)[i]->HasEnded()) continue;
      told[i] = true;
      if (!stop->IsRaised()) PrintError(fmt::format("{} has ended", names[i]));
    }
  }
  const bool one_ended = std::find(told.begin(), told.end(), true) != told.end();
  return one_ended ? ExitCode::kPartial : ExitCode::kDone;
}

Outcome RunLocal(Session* session, LocalOptions options) {
  std::error_code error;
  options.data = std::filesystem::absolute(options.data, error).lexically_normal().string();
  ASSIGN_OR_USAGE(const std::vector<Cluster> clusters, FindClusters(options));
  for (const Cluster& cluster : clusters) {
    std::filesystem::create_directories(cluster.directory, error);
    if (error) return Unavailable("cannot make {}: {}", cluster.directory, error.message());
  }
  StopSignal stop(StopSignal::Exit::kWhenDone);  // it waits for its nodes
  Children children;
  for (const Cluster& cluster : clusters) {
    RETURN_IF_ERROR(StartAll(cluster, stop, &children));
    if (stop.IsRaised()) return ExitCode::kPartial;
    if (!cluster.is_new) {
      RETURN_IF_ERROR(AwaitCatchUp(session, cluster, &stop));
      continue;
    }
    ASSIGN_OR_RETURN(const ClientOptions client, ClientOptionsOf(session, cluster));
    ASSIGN_OR_RETURN(const auto admin, ClusterAdmin::Connect(client));
    RETURN_IF_ERROR(MakeOneRing(*session, admin.get(), cluster.nodes.size(), &stop));
    RETURN_IF_ERROR(Remember(cluster.directory, cluster.nodes));
  }
  ASSIGN_OR_RETURN(const std::vector<ReplicationRun> links, LinksOf(session, clusters));
  RETURN_IF_ERROR(PrintClusters(session, clusters));
  std::vector<std::thread> services;
  services.reserve(links.size());
  for (const ReplicationRun& link : links) {
    services.emplace_back([&] {
      ReplicationService service(
          {.print = PrintError, .wait_until = [&](Instant time) { return stop.WaitUntil(time); }});
      const Status status = link.Run(std::bind_front(&ReplicationService::Serve, &service));
      if (!status.ok())
        PrintError(fmt::format("dc {} is not replicated: {}", link.options.dc, Message(status)));
    });
  }
  const ExitCode code = Watch(clusters, &children, &stop);
  for (std::thread& service : services) service.join();
  for (const auto& child : children) child->Terminate();  // all at once; then each is waited for
  return code;
}

}  // namespace

void AddLocal(CommandParser* parser, Session* session) {
  auto options = std::make_shared<LocalOptions>();
  Command verb = parser->root().AddVerb(kLocalText);
  verb.Value("--data", &options->data, "directory of the cluster; created if it is missing");
  verb.Value("--nodes", &options->nodes, "number of nodes, up to 32 (3)");
  verb.Value("--dcs", &options->dcs, "clusters that replicate to each other, up to 4 (1)");
  verb.Value("--base-port", &options->base_port, "first port; each node takes two (7480)");
  verb.OnRun([=]() -> Outcome {
    if (options->data.empty())
      return UsageError(InvalidArgument("--data is required: name a directory"));
    return RunLocal(session, *options);
  });
}

}  // namespace carillon
