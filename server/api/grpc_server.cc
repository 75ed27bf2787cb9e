#include "server/api/grpc_server.h"

#include <grpcpp/grpcpp.h>
#include <grpcpp/health_check_service_interface.h>
#include <unistd.h>

#include "base/process/mailbox_thread.h"
#include "proto/transport.h"
#include "proto/wire.h"
#include "server/api/acceptor.h"
#include "server/api/admin_services.h"
#include "server/api/events_service.h"
#include "server/api/feed_grpc.h"
#include "server/api/group_grpc.h"
#include "server/api/grpc_credentials.h"
#include "server/api/query_grpc.h"
#include "server/api/reflection.h"

namespace carillon {
namespace {

// A client may ping as often as this, also while nothing is under way, and is no nuisance.
constexpr int kMinPingIntervalMs = 5000;

class AcceptingServer final : public GrpcServer {
 public:
  AcceptingServer(std::unique_ptr<Acceptor> acceptor, ServerCore* core, PeerServer* peers,
                  QueryService* queries, GroupService* groups, MemberReports* members,
                  const TlsDoor& door, CatalogService* catalog, IngestService* ingest,
                  const FollowCallOptions& follow)
      : acceptor_(std::move(acceptor)),
        door_(door),
        readers_(core->budgets().responses),
        events_(core, &readers_, ingest),
        feed_(core, follow),
        admin_(MakeAdminServices(core, members, catalog)),
        peers_(peers) {
    if (queries != nullptr) queries_.emplace(queries, core->metrics(), core->gate(), &readers_);
    if (groups != nullptr) groups_.emplace(groups, core->metrics(), core->gate());
  }
  ~AcceptingServer() override { Stop(Duration::zero()); }

  const std::string& address() const override { return acceptor_->address(); }

  Status Begin() {
    grpc::EnableDefaultHealthCheckService(true);
    grpc::ServerBuilder builder;
    builder.SetMaxReceiveMessageSize(static_cast<int>(wire::kMaxMessageBytes));
    builder.AddChannelArgument(GRPC_ARG_ENABLE_PER_MESSAGE_DECOMPRESSION, 0);  // see UnpackRequest
    builder.SetMaxSendMessageSize(-1);
    builder.AddChannelArgument(GRPC_ARG_MAX_CONCURRENT_STREAMS,
                               int{ConnectionWatch::kMaxOpenCalls});
    builder.AddChannelArgument(GRPC_ARG_MAX_METADATA_SIZE, 16 * 1024);
    builder.AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS,
                               kMinPingIntervalMs);
    // Without this gRPC counts 2 hours as the least interval while nothing is under way.
    builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
    for (const TransportArgument& argument : kTransportArguments) {
      builder.AddChannelArgument(argument.name, argument.value);
    }
    InterceptResponses(&builder);
    builder.RegisterService(&events_);
    builder.RegisterService(&feed_);
    builder.RegisterService(reflection_.get());
    for (const auto& service : admin_) builder.RegisterService(service.get());
    if (queries_) builder.RegisterService(&*queries_);
    if (groups_) builder.RegisterService(&*groups_);
    constexpr auto kFromDescriptors =
        grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD;
    connections_ = builder.experimental().AddExternalConnectionAcceptor(
        kFromDescriptors, grpc::InsecureServerCredentials());
    if (door_.takes_tls()) {
      encrypted_ = builder.experimental().AddExternalConnectionAcceptor(
          kFromDescriptors, GrpcCredentialsOf(door_.files));
    }
    server_ = builder.BuildAndStart();
    if (server_ == nullptr) return Internal("cannot start the gRPC server");
    Acceptor::Takers takers;
    takers.grpc = [this](int listener, int connection, bool encrypted) {
      const bool taken = giver_.Post({.listener = listener, .fd = connection, .tls = encrypted});
      if (!taken) (void)::close(connection);
    };
    giver_.Start(WorkKind::kRequests, "grpc-accept", [this] { GiveConnections(); });
    if (peers_ != nullptr) {
      takers.frames = std::bind_front(&PeerServer::Take, peers_);
    }
    takers.tick = std::bind_front(&ReaderWatch::EndStalled, &readers_);
    acceptor_->Start(std::move(takers));
    return OkStatus();
  }

  void Stop(Duration grace) override {
    feed_.EndFollows();
    // Before the acceptor, which cuts off who holds it up.
    for (const Connection& left : giver_.Stop()) (void)::close(left.fd);
    acceptor_->Stop();
    if (server_ == nullptr) return;
    server_->Shutdown(std::chrono::system_clock::now() +
                      std::chrono::duration_cast<std::chrono::system_clock::duration>(grace));
    server_->Wait();
    server_.reset();
  }

 private:
  struct Connection {
    int listener = -1;
    int fd = -1;
    bool tls = false;
  };

  void InterceptResponses(grpc::ServerBuilder* builder) {
    std::vector<std::unique_ptr<grpc::experimental::ServerInterceptorFactoryInterface>> factories;
    factories.push_back(readers_.NewInterceptors());
    builder->experimental().SetInterceptorCreators(std::move(factories));
  }

  // The call that gives gRPC a connection may take as long as its client goes on to speak.
  void GiveConnections() {
    while (const auto connections = giver_.Wait()) {
      for (const Connection& one : *connections) {
        grpc::experimental::ExternalConnectionAcceptor::NewConnectionParameters parameters;
        parameters.listener_fd = one.listener;
        parameters.fd = one.fd;
        (one.tls ? encrypted_ : connections_)->HandleNewConnection(&parameters);
      }
    }
  }

  const std::unique_ptr<Acceptor> acceptor_;
  const TlsDoor door_;
  ReaderWatch readers_;
  EventsService events_;
  FeedGrpc feed_;
  const std::unique_ptr<grpc::Service> reflection_ = MakeReflectionService();
  const std::vector<std::unique_ptr<grpc::Service>> admin_;
  std::optional<QueryGrpc> queries_;
  std::optional<GroupGrpc> groups_;
  PeerServer* const peers_;
  std::unique_ptr<grpc::experimental::ExternalConnectionAcceptor> connections_;
  std::unique_ptr<grpc::experimental::ExternalConnectionAcceptor> encrypted_;  // with TLS
  std::unique_ptr<grpc::Server> server_;
  MailboxThread<Connection> giver_;
};

}  // namespace

StatusOr<std::unique_ptr<GrpcServer>> GrpcServer::Start(
    std::unique_ptr<Acceptor> acceptor, ServerCore* core, PeerServer* peers, QueryService* queries,
    GroupService* groups, MemberReports* members, const TlsDoor& door, CatalogService* catalog,
    IngestService* ingest, const FollowCallOptions& follow) {
  auto server = std::make_unique<AcceptingServer>(std::move(acceptor), core, peers, queries, groups,
                                                  members, door, catalog, ingest, follow);
  RETURN_IF_ERROR(server->Begin());
  return server;
}

}  // namespace carillon
