#pragma once

#include <memory>
#include <string>

#include "base/status.h"
#include "server/api/frame_calls.h"
#include "server/api/grpc_server.h"
#include "server/feed/group_service.h"
#include "server/http/http_server.h"
#include "server/local/node_runtime.h"
#include "server/members/member_reports.h"
#include "server/peer/peer_server.h"
#include "server/query/query_service.h"
#include "server/shell/server_core.h"

namespace carillon {

// All of carillond but its command line: a node of a ring of its own on a new directory, which
// serves gRPC, frames, and HTTP on ports of loopback.
class WholeNode {
 public:
  // `requests`: null: they are not watched.
  static StatusOr<std::unique_ptr<WholeNode>> Start(
      std::shared_ptr<RequestLog> requests = std::make_shared<RequestLog>(RequestLog::Options()));
  ~WholeNode();

  const std::string& grpc_address() const { return grpc_->address(); }  // and of frames
  std::uint16_t http_port() const { return http_->port(); }
  ServerCore* core() { return core_.get(); }
  std::string data_directory() const { return directory_ + "/data"; }

  // All that was under way is done and written then. No call may follow but data_directory().
  void Stop();

  // Changes the cluster state, and waits for it.
  Status Change(std::function<StatusOr<ClusterState>(const ClusterState&)> change);

 private:
  WholeNode() = default;

  std::string directory_;
  Metrics acceptor_metrics_;
  // Outlive the core: it may hold a request of theirs.
  std::unique_ptr<FrameCalls> calls_;
  std::unique_ptr<PeerServer> peers_;
  std::unique_ptr<ServerCore> core_;
  std::unique_ptr<NodeRuntime> runtime_;
  std::unique_ptr<QueryService> queries_;
  std::unique_ptr<FollowerService> followers_;
  std::unique_ptr<GroupService> groups_;
  std::unique_ptr<CatalogService> catalog_;
  std::unique_ptr<MemberReports> members_;
  std::unique_ptr<HttpServer> http_;
  std::unique_ptr<GrpcServer> grpc_;
};

}  // namespace carillon
