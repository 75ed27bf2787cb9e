#pragma once

#include <map>
#include <string>

#include "ring/report/cluster_view.h"
#include "server/http/router.h"

// GET /v1/cluster: what this node sees of the cluster.
namespace carillon {

// One object; members are named, not numbered.
// `http`: the members' HTTP addresses, as far as they are known.
std::string ClusterJson(const ClusterView& view, const std::map<NodeId, std::string>& http = {});

void HandleCluster(const RouteContext& context, HttpRequest request, Reply reply);

}  // namespace carillon
