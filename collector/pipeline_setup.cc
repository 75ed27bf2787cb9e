#include "collector/pipeline_setup.h"

#include <filesystem>
#include <vector>

#include "base/process/machine_name.h"
#include "base/text/units.h"
#include "collector/peer_config.h"

namespace carillon {

std::string SpoolOf(const CollectorConfig& config) {
  return std::filesystem::absolute(config.spool).lexically_normal();
}

PipelineOptions PipelineOptionsOf(const CollectorConfig& config, Agent* agent,
                                  const std::optional<CopierOptions>& copies) {
  PipelineOptions options;
  options.directory = SpoolOf(config);
  options.dc = config.dc;
  options.cell = config.cell;
  options.max_spool_bytes = config.spool_mib * kMiB;
  options.max_backlog_age = std::chrono::hours(config.max_backlog_hours);
  options.lateness = std::chrono::milliseconds(config.lateness_ms);
  options.stale_percent = static_cast<std::uint32_t>(config.stale_percent);
  options.max_in_flight = config.max_in_flight;
  const std::vector<std::string>& to = config.peers.send.to;
  options.seals = to.empty() ? !IsAlone(config) : !IsForwardUrl(to.front());
  options.has_one_bucket = !to.empty();
  options.name_prefix = (to.empty() ? "collector." : "") + MachineName();
  if (agent->has_positions()) {
    options.found = [agent](const IntakeRequest& request) { agent->Believe(request); };
    options.before_trim = [agent] { agent->SavePositions(); };
  }
  if (config.claim_deadline_ms > 0) {
    options.claims.deadline = std::chrono::milliseconds(config.claim_deadline_ms);
    options.claims.waits_if_slow = false;
  }
  options.copies = copies;
  return options;
}

}  // namespace carillon
