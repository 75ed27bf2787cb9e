#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "base/time/clock.h"
#include "collector/tenant/tenant_table.h"
#include "collector/user_agent/user_agent_parser.h"
#include "ring/report/problem.h"

namespace carillon {

// Whether a tenant has asked for parsed user agents. Cost: a look at each.
bool WantsUserAgents(const TenantTable& table);

// uap-core's regexes.yaml, read when the first tenant wants it. While the file is missing or
// invalid, events are stored without the parsed fields, and the file is tried again.
class UserAgentRules {
 public:
  explicit UserAgentRules(std::string path) : path_(std::move(path)) {}

  // Whether parser() is there since this call. Logs each new failure. Cost: about a second when
  // it reads the rules. Threads: one.
  bool Poll(bool is_wanted, Instant now);
  const UserAgentParser* parser() const { return parser_.get(); }

  // Why a tenant does not get what it wants. Threads: any.
  std::optional<ClusterProblem> Problem() const;

 private:
  const std::string path_;
  std::shared_ptr<const UserAgentParser> parser_;
  std::uint64_t failures_ = 0;
  Instant next_attempt_{};
  mutable std::mutex mutex_;
  std::optional<ClusterProblem> problem_;  // guarded
};

}  // namespace carillon
