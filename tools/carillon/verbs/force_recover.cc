#include <map>
#include <memory>

#include <fmt/ranges.h>

#include "base/text/json_writer.h"
#include "base/text/units.h"
#include "ring/placement/bucket_replicas.h"
#include "tools/carillon/ring/plan_report.h"
#include "tools/carillon/ring/ring_status.h"
#include "tools/carillon/verbs/verbs.h"

namespace carillon {
namespace {

struct RecoverOptions {
  std::string survivors;
  bool destroyed = false;
};

const VerbText kForceRecoverText = {
    .name = "force-recover",
    .group = kForCluster,
    .description = "Recover a cluster that has permanently lost a majority of its nodes",
    .examples =
        "Only the survivors stay in the ring. Destroy the other nodes first: if one of them runs\n"
        "again with its old data, there are two clusters. All survivors must run. The cluster\n"
        "continues from the newest state that any of them has.\n\n"
        "  carillon force-recover --survivors node1,node4 --i-destroyed-the-others",
};

std::vector<std::string> SplitAtCommas(std::string_view text) {
  std::vector<std::string> parts;
  while (!text.empty()) {
    const std::size_t comma = std::min(text.find(','), text.size());
    if (comma > 0) parts.emplace_back(text.substr(0, comma));
    text.remove_prefix(std::min(comma + 1, text.size()));
  }
  return parts;
}

// The nodes that answer at --endpoint. The ring cannot learn a new address without a majority.
StatusOr<std::map<NodeId, std::string>> NodesAtEndpoints(const Session& session) {
  ASSIGN_OR_RETURN(const auto endpoints, ParseEndpoints(session.options.endpoint));
  std::map<NodeId, std::string> nodes;
  for (const std::string& endpoint : endpoints) {
    ASSIGN_OR_RETURN(const auto admin, session.AdminOf(endpoint));
    if (const auto view = admin->View(); view.ok()) nodes.emplace(view->viewer, endpoint);
  }
  return nodes;
}

// The survivor with the newest state: what it knows must not be lost.
StatusOr<std::unique_ptr<ClusterAdmin>> NewestOf(Session* session,
                                                 const std::vector<std::string>& survivors) {
  ASSIGN_OR_RETURN(ClusterAdmin* const any, session->admin());
  ASSIGN_OR_RETURN(const ClusterView view, any->View());
  ASSIGN_OR_RETURN(const auto reached, NodesAtEndpoints(*session));
  std::unique_ptr<ClusterAdmin> newest;
  std::pair<std::uint64_t, StateVersion> newest_version;
  for (const std::string& name : survivors) {
    ASSIGN_OR_RETURN(const NodeId node, FindMemberNamed(*view.state, name));
    const Member& member = *view.state->FindMember(node);
    const std::string& address = reached.contains(node) ? reached.at(node) : member.address;
    ASSIGN_OR_RETURN(auto admin, session->AdminOf(address));
    StatusOr<ClusterView> its = admin->View();
    if (its.ok() && its->viewer != node) its = FailedPrecondition("another node is at {}", address);
    if (!its.ok()) {
      return Annotate(
          its.status(),
          fmt::format("survivor {} (if it has moved, add its address to --endpoint)", member.name));
    }
    const std::pair version(its->state->generation, its->state->version);
    if (newest != nullptr && version <= newest_version) continue;
    newest = std::move(admin);
    newest_version = version;
  }
  return newest;
}

// A bucket with few replicas can lose all of them in a partition that still has a survivor.
void WarnOfNarrowBuckets(const ClusterState& before, const std::vector<std::string>& survivors) {
  for (const std::string& bucket : NarrowBuckets(before)) {
    std::vector<PartitionId> lost;
    for (std::size_t p = 0; p < before.partitions(); ++p) {
      const PartitionId partition(static_cast<std::uint16_t>(p));
      const auto keeps = [&](const std::string& name) {
        const StatusOr<NodeId> node = FindMemberNamed(before, name);
        return node.ok() && IsReplica(before, partition, bucket, *node);
      };
      if (std::ranges::none_of(survivors, keeps)) lost.push_back(partition);
    }
    if (lost.empty()) continue;
    PrintError(fmt::format("bucket {} has lost all replicas of {}: {}", bucket,
                           Counted(lost.size(), "partition"), FormatPartitions(lost)));
  }
}

Outcome RunForceRecover(Session* session, const RecoverOptions& options) {
  const std::vector<std::string> survivors = SplitAtCommas(options.survivors);
  if (survivors.empty()) {
    return UsageError(InvalidArgument("--survivors: name the nodes that are left"));
  }
  if (!options.destroyed) {
    return UsageError(InvalidArgument(
        "destroy every node that is not a survivor, and confirm it with --i-destroyed-the-others"));
  }
  ASSIGN_OR_RETURN(const auto admin, NewestOf(session, survivors));
  ASSIGN_OR_RETURN(const ClusterView before, admin->View());
  ASSIGN_OR_RETURN(const Recovered recovered, admin->ForceRecover(survivors));
  WarnOfNarrowBuckets(*before.state, survivors);
  if (session->json()) {
    JsonWriter json;
    json.BeginObject().Field("version", recovered.version.value());
    json.Field("generation", recovered.generation).Key("lost_partitions").BeginArray();
    for (const PartitionId lost : recovered.lost) json.Number(lost.value());
    RETURN_IF_ERROR(session->out().Write(json.EndArray().EndObject().Take() + "\n"));
  } else {
    RETURN_IF_ERROR(session->out().Write(fmt::format("generation {}, version {}: {} go on\n",
                                                     recovered.generation, recovered.version,
                                                     fmt::join(survivors, ", "))));
    if (!recovered.lost.empty()) {
      RETURN_IF_ERROR(session->out().Write(fmt::format(
          "{} had no survivor, the data are gone: {}\n",
          Counted(recovered.lost.size(), "partition"), FormatPartitions(recovered.lost))));
    }
  }
  return recovered.lost.empty() ? ExitCode::kDone : ExitCode::kPartial;
}

}  // namespace

void AddForceRecover(CommandParser* parser, Session* session) {
  auto options = std::make_shared<RecoverOptions>();
  Command verb = parser->root().AddVerb(kForceRecoverText);
  verb.Value("--survivors", &options->survivors, "NODE[,NODE...] by name or node id");
  verb.Flag("--i-destroyed-the-others", &options->destroyed,
            "confirm that the other nodes will never run again with their data");
  verb.OnRun([=] { return RunForceRecover(session, *options); });
}

}  // namespace carillon
