#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "net/frames/frame_links.h"
#include "ring/report/cluster_problems.h"
#include "server/members/cached_value.h"
#include "server/members/collector_reports.h"
#include "server/members/damage_survey.h"
#include "server/members/process_use.h"
#include "server/members/transfer_report.h"
#include "server/shell/server_core.h"

namespace carillon {

// What members say of themselves, by subject, as an object of JSON each. A member is asked by a
// frame (CallMethod::kDescribeMember); one of an older version refuses that, and nothing is known
// of it then.
//
// Threads: any. Callbacks must not block, and may run before the call returns.
class MemberReports {
 public:
  // The status of the process and its disks, and its problems: what /v1/nodes answers.
  static constexpr std::string_view kNode = "node";
  // ActivityJson.
  static constexpr std::string_view kActivity = "activity";
  // EncodeTransfers.
  static constexpr std::string_view kTransfers = "transfers";
  // CollectorReports::Encode: what this node has heard.
  static constexpr std::string_view kCollectors = "collectors";

  // `core` outlives it. `directories`: of the node's data. `security`: towards other nodes.
  MemberReports(ServerCore* core, std::vector<std::string> directories,
                FrameSecurity security = {});
  ~MemberReports() { Stop(); }

  // HOST:PORT at which this node's HTTP listens; empty: it has none.
  void SetHttpAddress(std::string address);

  // Where each member's HTTP listened at most kAddressesKept ago; of a member that does not answer,
  // the last known address. A member that has never answered is missing.
  using HttpAddresses = std::map<NodeId, std::string>;
  static constexpr Duration kAddressesKept = std::chrono::seconds(5);
  void AskHttpAddresses(std::function<void(const HttpAddresses&)> done);

  CollectorReports* collectors() { return &collectors_; }

  using Done = std::function<void(StatusOr<std::string>)>;
  // Of this node. UNIMPLEMENTED: no such subject.
  void Describe(std::string_view subject, Done done);

  using Reports = std::vector<StatusOr<std::string>>;
  // Of every member, in the order of `state`. UNAVAILABLE, DEADLINE_EXCEEDED: a member that does
  // not answer; UNIMPLEMENTED: one of an older version.
  void AskAll(const SharedState& state, std::string_view subject,
              std::function<void(const Reports&)> done);

  // The cluster's problems, with those that the members report now. It waits for them until
  // `deadline`, and 2 s at most.
  void AskProblems(std::optional<Instant> deadline,
                   std::function<void(const ClusterProblems&)> done);
  // The same without waiting: the other members' own problems are those of the last time that they
  // were asked, if that was within kReportsKept. Has them asked again.
  static constexpr Duration kReportsKept = std::chrono::minutes(3);
  ClusterProblems KnownProblems();
  // Examines new damage, so that the result is there when somebody asks. Call it every few seconds.
  void Poll() { damage_->Poll(); }

  // Ends what is under way.
  void Stop();

 private:
  using BytesByPartition = std::map<PartitionId, std::uint64_t>;

  struct Heard {
    ClusterProblems problems;  // of the other members
    Instant at;
    Instant asked_at;
  };

  void AskWithin(const ClusterState& state, std::string_view subject, Duration timeout,
                 std::function<void(const Reports&)> done);
  ClusterProblems WithOwnProblems(ClusterProblems of_others);
  std::string NodeJson();
  std::string TransfersJson();
  std::shared_ptr<const BytesByPartition> MeasurePartitions() const;
  std::string HttpAddress(const Member& self);

  ServerCore* const core_;
  const std::vector<std::string> directories_;
  std::mutex mutex_;
  std::string http_address_;
  HttpAddresses http_addresses_;
  Instant http_addresses_at_;
  Heard heard_;
  CollectorReports collectors_;
  GrowthRate cpu_;
  GrowthRate pulled_;
  CachedValue<BytesByPartition> partitions_;
  const std::shared_ptr<DamageSurvey> damage_;  // shared with the core
  FrameLinks links_;
};

// Why a member's report is not there, for people.
std::string WhyNothing(const Status& status);

// Decodes the reports of kTransfers, and adds the bytes that each member still has to receive.
std::vector<MemberTransfers> TransfersOf(const ClusterState& state,
                                         const MemberReports::Reports& reports);

// What members said, as an array of JSON; of one that said nothing, {"name": ..., "error": ...}.
std::string ArrayOf(const ClusterState& state, const MemberReports::Reports& reports);

}  // namespace carillon
