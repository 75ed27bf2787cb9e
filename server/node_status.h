#pragma once

#include <string>

#include "server/cluster_network.h"
#include "server/feed/follower_service.h"
#include "server/members/member_reports.h"
#include "server/shell/server_core.h"

namespace carillon {

struct StatusParts {  // all live until the node's APIs have stopped
  ServerCore* core = nullptr;
  MemberReports* members = nullptr;
  FollowerService* followers = nullptr;
  const ClusterNetwork* network = nullptr;
  std::string join;  // of the configuration; empty: none, or the node's own address
};

// Adds the problems that the services in `parts` report to the node's list of problems, and
// registers the metrics of that list and of the followers. Call once, before the APIs start.
void RegisterStatus(const StatusParts& parts);

}  // namespace carillon
