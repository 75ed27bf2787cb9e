#include "collector/edge/stream_server.h"

#include "base/process/log.h"
#include "collector/edge/heartbeats.h"
#include "collector/edge/stream_connection.h"
#include "collector/edge/syslog_datagrams.h"

namespace carillon {
namespace {

class StreamService final : public LoopService {
 public:
  explicit StreamService(const StreamContext& context) : context_(context) {}
  std::shared_ptr<Connection> NewConnection(int descriptor) override {
    return std::make_shared<StreamConnection>(descriptor, context_);
  }

 private:
  const StreamContext context_;
};

}  // namespace

class StreamServer::Runtime {
 public:
  Runtime(StreamServerOptions options, EdgeHost* host)
      : options_(std::move(options)),
        context_{.host = host, .options = &options_, .scratch = &scratch_} {}

  Status Open() {
    const auto make = [this](SocketLoop* loop) {
      context_.loop = loop;
      return std::make_unique<StreamService>(context_);
    };
    ASSIGN_OR_RETURN(
        server_,
        SocketServer::Open({.address = options_.address, .threads = 1, .backlog = options_.backlog},
                           context_.host, make));
    // It goes on without when the port is taken: TCP is there.
    if (const Status status = OpenDatagrams(); !status.ok()) LogWarning("{}", Message(status));
    server_->Start();
    return OkStatus();
  }

  SocketServer* server() { return server_.get(); }

 private:
  Status OpenDatagrams() {
    if (options_.datagrams == StreamServerOptions::Datagrams::kHeartbeats) {
      ASSIGN_OR_RETURN(const auto heartbeats, Heartbeats::Open(context_.loop, server_->address()));
      heartbeats->Start();
    }
    if (options_.datagrams == StreamServerOptions::Datagrams::kSyslog) {
      ASSIGN_OR_RETURN(const auto syslog, SyslogDatagrams::Open(context_, server_->address()));
      syslog->Start();
    }
    return OkStatus();
  }

  const StreamServerOptions options_;
  ReceptionScratch scratch_;
  StreamContext context_;
  std::unique_ptr<SocketServer> server_;
};

StatusOr<std::unique_ptr<StreamServer>> StreamServer::Start(StreamServerOptions options,
                                                            EdgeHost* host) {
  auto runtime = std::make_unique<Runtime>(std::move(options), host);
  RETURN_IF_ERROR(runtime->Open());
  return std::unique_ptr<StreamServer>(new StreamServer(std::move(runtime)));
}

StreamServer::StreamServer(std::unique_ptr<Runtime> runtime) : runtime_(std::move(runtime)) {}
StreamServer::~StreamServer() {
  Stop(Duration(0));
}

std::string StreamServer::address() const {
  return ToString(runtime_->server()->address());
}

void StreamServer::Stop(Duration grace) {
  runtime_->server()->Stop(grace);
}

}  // namespace carillon
