#include "collector/user_agent_rules.h"

#include <filesystem>

#include "base/model/problem_table.h"
#include "base/process/log.h"
#include "base/time/backoff.h"
#include "collector/config.h"
#include "collector/edge/tenant_directory.h"

namespace carillon {
namespace {

// The portable archive has a copy of the rules, for a system without the default file.
std::string PathOfRules(const std::string& configured) {
  namespace fs = std::filesystem;
  std::error_code error;
  if (configured != CollectorConfig().user_agent_rules || fs::exists(configured, error)) {
    return configured;
  }
  const fs::path copy = fs::read_symlink("/proc/self/exe", error).parent_path().parent_path() /
                        "share/uap-core/regexes.yaml";
  return fs::exists(copy, error) ? copy.string() : configured;
}

}  // namespace

bool WantsUserAgents(const TenantTable& table) {
  for (std::size_t i = 0; i < table.size(); ++i) {
    if (table.tenant(i).enrich.parse_user_agent) return true;
  }
  return false;
}

bool UserAgentRules::Poll(bool is_wanted, Instant now) {
  if (parser_ != nullptr || (is_wanted && now < next_attempt_)) return false;
  std::optional<ClusterProblem> problem;
  if (is_wanted) {
    const auto text = ReadTextFile(PathOfRules(path_));
    auto parser = text.ok() ? UserAgentParser::Make(*text) : text.status();
    if (parser.ok()) {
      parser_ = *std::move(parser);
    } else {
      next_attempt_ =
          now + BackoffAfter(++failures_, std::chrono::seconds(1), std::chrono::seconds(16));
      problem = {.kind = KnownKind("user_agent_rules"),
                 .text = fmt::format("user agents are not parsed: user_agent_rules = '{}': {}",
                                     path_, Message(parser.status())),
                 .next = "install the package uap-core, or set user_agent_rules"};
    }
  }
  const std::lock_guard lock(mutex_);
  if (problem && problem != problem_) LogWarning("{}; {}", problem->text, problem->next);
  problem_ = std::move(problem);
  return parser_ != nullptr;
}

std::optional<ClusterProblem> UserAgentRules::Problem() const {
  const std::lock_guard lock(mutex_);
  return problem_;
}

}  // namespace carillon
