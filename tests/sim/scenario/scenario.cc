#include "tests/sim/scenario/scenario.h"

#include "tests/sim/cluster/cluster_scenario.h"
#include "tests/sim/cluster/first_start_scenario.h"
#include "tests/sim/cluster/formation_scenario.h"
#include "tests/sim/cluster/logger_scenario.h"
#include "tests/sim/feed/backup_scenario.h"
#include "tests/sim/feed/replication_scenario.h"
#include "tests/sim/feed/retention_scenario.h"
#include "tests/sim/register/register_scenario.h"

namespace carillon {

const std::vector<Scenario>& AllScenarios() {
  static const std::vector<Scenario> kAll = [] {
    std::vector<Scenario> all = ClusterScenarios();
    all.insert(all.begin(), {FirstStartScenario(), FormationScenario(), LoggerScenario()});
    all.insert(all.begin(), RegisterScenario());
    all.push_back(ReplicationScenario());
    all.push_back(BackupScenario());
    all.push_back(RetentionScenario());
    return all;
  }();
  return kAll;
}

const Scenario* FindScenario(std::string_view name) {
  for (const Scenario& scenario : AllScenarios()) {
    if (scenario.name == name) return &scenario;
  }
  return nullptr;
}

}  // namespace carillon
