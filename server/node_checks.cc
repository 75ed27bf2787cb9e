#include "server/node_checks.h"

#include <chrono>
#include <memory>
#include <utility>

#include "base/process/log.h"
#include "base/process/process_tuning.h"
#include "server/local/local_store.h"
#include "server/shell/loss_recorder.h"

namespace carillon {
namespace {

// Other members are not asked: each logs its own problems.
void LogClusterChanges(const ServerCore& core, MemberReports* members, ClusterLog* log) {
  constexpr std::size_t kRecentVersions = 256;  // more than a ring makes between two checks
  const ClusterView view = core.View(kRecentVersions);
  ClusterProblems known = members->collectors()->Advice(SystemClock().Now());
  for (ClusterProblem& own : core.OwnProblems()) known.push_back(std::move(own));
  const ClusterProblems problems = ProblemsOf(view, known);
  for (const ClusterLog::Line& line : log->Observe(view, problems, SystemClock().Now())) {
    LogLine(line.level, line.text);
  }
}

}  // namespace

TaskGroup::Task ChecksOf(ServerCore* core, ClusterNetwork* network, NodeCertificates* certificates,
                         MemberReports* members, ClusterLog* log) {
  static constexpr Duration kCheckEvery = std::chrono::seconds(2);
  const auto step = [=] {
    network->LearnAddresses(core->View());
    certificates->Poll();
    core->gate()->HearMajority(core->ReachesMajority());
    members->Poll();
    LogClusterChanges(*core, members, log);
    return kCheckEvery;
  };
  return {.name = "checks of the node", .first_pause = kCheckEvery, .step = step};
}

TaskGroup::Task AnnouncementsOf(ServerCore* core) {
  return {.name = "edges of early removal", .step = [core]() -> Duration {
            if (!core->announcer()->Poll(core->node())) return kTaskDone;
            return std::chrono::seconds(1);
          }};
}

TaskGroup::Task RecordingOfLosses(ServerCore* core, const std::vector<std::string>& directories) {
  static constexpr Duration kPollEvery = std::chrono::seconds(2);
  const auto buckets = std::make_shared<LocalStore>(core->node(), &core->clock());
  const auto recorder = std::make_shared<LossRecorder>(core->node(), &core->store(), buckets.get(),
                                                       &core->clock(), directories);
  const auto step = [buckets, recorder] {
    recorder->Poll();
    return kPollEvery;
  };
  return {.name = "losses", .step = step};
}

TaskGroup::Task ReleaseOfFreeMemory() {
  static constexpr Duration kKeepFor = std::chrono::minutes(1);
  const auto step = [] {
    ReleaseFreeMemory();
    return kKeepFor;
  };
  return {.name = "release of free memory", .first_pause = kKeepFor, .step = step};
}

}  // namespace carillon
