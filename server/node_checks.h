#pragma once

#include "feed/scheduler.h"
#include "server/cluster_network.h"
#include "server/members/cluster_log.h"
#include "server/members/member_reports.h"
#include "server/node_certificates.h"
#include "server/shell/server_core.h"

// The periodic tasks of a node's process. All pointers outlive the task.
namespace carillon {

// Keeps addresses, certificates, the reports of other members, and the log up to date.
TaskGroup::Task ChecksOf(ServerCore* core, ClusterNetwork* network, NodeCertificates* certificates,
                         MemberReports* members, ClusterLog* log);

// Keeps the node's edges of early removal in the cluster state.
TaskGroup::Task AnnouncementsOf(ServerCore* core);

// Keeps the losses in the cluster state up to date (LossRecorder). `directories`: the node's data.
// Call it before the node serves.
TaskGroup::Task RecordingOfLosses(ServerCore* core, const std::vector<std::string>& directories);

// Returns free memory to the system. The allocator keeps it (TuneProcess), so a node would stay as
// large as in its busiest moment.
TaskGroup::Task ReleaseOfFreeMemory();

}  // namespace carillon
