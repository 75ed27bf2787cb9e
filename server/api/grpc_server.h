#pragma once

#include <memory>
#include <string>

#include "base/status.h"
#include "server/api/acceptor.h"
#include "server/catalog/catalog_service.h"
#include "server/feed/group_service.h"
#include "server/local/follow_service.h"
#include "server/members/collector_reports.h"
#include "server/peer/peer_server.h"
#include "server/query/query_service.h"
#include "server/shell/server_core.h"

namespace carillon {

class IngestService;
class MemberReports;

// The gRPC side of a node: EventsService, ClusterService, health, reflection. Threads: gRPC's own.
class GrpcServer {
 public:
  // Takes connections from `acceptor`, and gives those of other nodes to `peers`; nullptr: they are
  // closed. Without `queries` no SQL is answered, without `groups` no members of groups.
  // Without `members` nobody says what they do, or hears what collectors say. All outlive the
  // server. `door`: as that of the acceptor's mode. Without `catalog` there are no definitions, and
  // no bucket is protected. Without `ingest` there is no PutSecond.
  static StatusOr<std::unique_ptr<GrpcServer>> Start(
      std::unique_ptr<Acceptor> acceptor, ServerCore* core, PeerServer* peers = nullptr,
      QueryService* queries = nullptr, GroupService* groups = nullptr,
      MemberReports* members = nullptr, const TlsDoor& door = {}, CatalogService* catalog = nullptr,
      IngestService* ingest = nullptr, const FollowCallOptions& follow = {});
  virtual ~GrpcServer() = default;  // Stop

  // "HOST:PORT" as bound.
  virtual const std::string& address() const = 0;

  // Accepts nothing more, lets calls under way end for `grace`, then cuts them off.
  virtual void Stop(Duration grace) = 0;
};

}  // namespace carillon
