#include "tools/bench/local_cluster.h"

#include <algorithm>
#include <fstream>
#include <thread>

#include "base/time/clock.h"
#include "client/admin/cluster_admin.h"
#include "tools/bench/other_program.h"
#include "tools/carillon/one_ring.h"

namespace carillon {
namespace {

constexpr auto kRingTimeout = std::chrono::minutes(3);
constexpr auto kAskInterval = std::chrono::milliseconds(100);

Status AwaitRing(const ClientOptions& connection, Duration timeout = kRingTimeout) {
  ASSIGN_OR_RETURN(const auto admin, ClusterAdmin::Connect(connection));
  const Instant deadline = SystemClock().Now() + timeout;
  StateVersion committed;
  Status why = OkStatus();
  while (SystemClock().Now() < deadline) {
    const auto done = AdvanceToOneRing(admin.get(), connection.endpoints.size(), &committed);
    if (done.ok() && *done) return OkStatus();
    why = done.status();
    std::this_thread::sleep_for(kAskInterval);
  }
  if (why.ok()) why = DeadlineExceeded("not all nodes have joined");
  return Annotate(why, "the nodes have not become one ring");
}

}  // namespace

StatusOr<std::unique_ptr<LocalCluster>> LocalCluster::Start(std::size_t nodes,
                                                            const std::string& parent,
                                                            const Options& options) {
  auto cluster = std::unique_ptr<LocalCluster>(new LocalCluster());
  ASSIGN_OR_RETURN(cluster->directory_, TemporaryDirectory::Make(parent));
  RETURN_IF_ERROR(cluster->SetConfig(options.config));
  cluster->tls_ = options.tls;
  for (std::size_t i = 0; i < nodes; ++i) RETURN_IF_ERROR(cluster->AddNode());
  RETURN_IF_ERROR(AwaitRing(cluster->connection()));
  return cluster;
}

Status LocalCluster::SetConfig(const std::string& config) const {
  const std::string path = directory_->path() + "/node.toml";
  if (!(std::ofstream(path) << config << std::flush)) return Unavailable("cannot write {}", path);
  return OkStatus();
}

Status LocalCluster::AddNode() {
  if (tls_) RETURN_IF_ERROR(MakeCertificate(nodes_.size()));
  RETURN_IF_ERROR(StartNode(nodes_.size(), "127.0.0.1:0"));
  endpoints_.push_back(nodes_.back()->address());
  return OkStatus();
}

Status LocalCluster::Grow() {
  RETURN_IF_ERROR(AddNode());
  return AwaitRing(connection(), std::chrono::hours(1));
}

Status LocalCluster::MakeCertificate(std::size_t node) const {
  const std::string program = ProgramDirectory() + "/carillon";
  const std::string certs = directory_->path() + "/certs";
  const std::string log = certs + ".log";
  if (node == 0) {
    RETURN_IF_ERROR(RunProgram({program, "certs", "init", "--dir", certs}, log).status());
  }
  const std::string name = fmt::format("node{}", node + 1);
  return RunProgram({program, "certs", "node", name, "--host", "127.0.0.1", "--dir", certs}, log)
      .status();
}

Status LocalCluster::StartNode(std::size_t node, const std::string& listen) {
  const std::string name = fmt::format("node{}", node + 1);
  std::vector<std::string> arguments = {ProgramDirectory() + "/carillond",
                                        "--config",
                                        directory_->path() + "/node.toml",
                                        "--name",
                                        name,
                                        "--data",
                                        DataOf(node),
                                        "--listen",
                                        listen,
                                        "--http",
                                        "127.0.0.1:0",
                                        "--log-level",
                                        "warning"};
  if (node > 0) arguments.insert(arguments.end(), {"--join", endpoints_.front()});
  if (tls_) arguments.insert(arguments.end(), {"--certs", CertsOf(node)});
  ASSIGN_OR_RETURN(auto started, ChildProcess::Start(arguments, DataOf(node) + ".log"));
  nodes_.push_back(std::move(started));
  return OkStatus();
}

ClientOptions LocalCluster::connection() const {
  ClientOptions options{.endpoints = endpoints_};
  if (tls_) options.login.certs = directory_->path() + "/certs/user-admin";
  return options;
}

std::string LocalCluster::DataOf(std::size_t node) const {
  return fmt::format("{}/node{}", directory_->path(), node + 1);
}

std::string LocalCluster::CertsOf(std::size_t node) const {
  return tls_ ? fmt::format("{}/certs/node{}", directory_->path(), node + 1) : "";
}

std::vector<std::string> LocalCluster::DataOfAll() const {
  std::vector<std::string> all;
  for (std::size_t i = 0; i < endpoints_.size(); ++i) all.push_back(DataOf(i));
  return all;
}

std::vector<std::string> LocalCluster::HttpAddresses() const {
  std::vector<std::string> all;
  for (const auto& node : nodes_) all.push_back(node->http_address());
  return all;
}

std::vector<int> LocalCluster::pids() const {
  std::vector<int> all;
  for (const auto& node : nodes_) all.push_back(node->pid());
  return all;
}

void LocalCluster::Stop() {
  for (const auto& node : nodes_) node->Terminate();  // all at once; then each is waited for
  nodes_.clear();
}

StatusOr<Duration> LocalCluster::Restart() {
  Stop();
  Duration longest{};
  for (std::size_t i = 0; i < endpoints_.size(); ++i) {
    const Instant began = SystemClock().Now();
    RETURN_IF_ERROR(StartNode(i, endpoints_[i]));
    longest = std::max<Duration>(longest, SystemClock().Now() - began);
  }
  RETURN_IF_ERROR(AwaitRing(connection()));
  return longest;
}

LocalCluster::~LocalCluster() {
  Stop();
}

}  // namespace carillon
