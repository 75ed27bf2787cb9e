#pragma once

#include <cstddef>
#include <string_view>

#include "base/model/problem_kind.h"

// Every kind of problem. docs/operating/MONITORING.md explains them, and a test compares both
// lists. Include this file only in sources, so that a new row recompiles little. Pure.
namespace carillon {

// Scripts and upgrades wait until `ring status` exits with 0. So a state that a working cluster can
// keep permanently must be advice.
inline constexpr ProblemKindRow kProblemKinds[] = {
    {"writes_fail", Severity::kCritical},
    {"reads_fail", Severity::kCritical},
    {"reads_partial", Severity::kCritical},
    {"connections_refused", Severity::kCritical},
    {"no_majority", Severity::kCritical},
    {"replicas_down", Severity::kWarning},
    {"suspect", Severity::kWarning},
    {"away", Severity::kWarning},
    {"degraded", Severity::kWarning},
    {"unreported", Severity::kWarning},
    {"disk_low", Severity::kWarning},
    {"disk_full", Severity::kCritical},
    {"disk_failed", Severity::kCritical},
    {"file_unreadable", Severity::kCritical},
    {"disk_hangs", Severity::kWarning},
    {"disk_slow", Severity::kWarning},
    {"damaged", Severity::kWarning},
    {"data_lost", Severity::kWarning},
    {"over_quota", Severity::kWarning},
    {"bucket_closed", Severity::kWarning},
    {"clock", Severity::kWarning},  // advice if the error is small: see VerdictOf
    {"duplicate", Severity::kWarning},
    {"refused", Severity::kCritical},
    {"alone", Severity::kWarning},
    {"forming", Severity::kWarning},
    {"stopping", Severity::kInfo},
    {"frozen", Severity::kCritical},
    {"few_homes", Severity::kWarning},
    {"catching_up", Severity::kInfo},
    {"moves", Severity::kInfo},
    {"follower_fails", Severity::kWarning},
    {"follower_lags", Severity::kWarning},
    {"export_near_ttl", Severity::kCritical},
    {"certificate_expires", Severity::kWarning},
    {"certificate_expired", Severity::kCritical},
    {"certificate_unfit", Severity::kWarning},
    {"certificate_not_reloaded", Severity::kWarning},
    {"copy_behind", Severity::kWarning},
    {"copy_failing", Severity::kWarning},
    {"copy_silent", Severity::kWarning},
    {"copy_conflicts", Severity::kWarning},
    {"copy_deletions", Severity::kWarning},
    {"collector", Severity::kWarning},
    {"backlog", Severity::kWarning},
    {"user_agent_rules", Severity::kWarning},

    {"gossip_key", Severity::kWarning, HealthVerdict::kAllWell},
    {"follower_missed", Severity::kWarning, HealthVerdict::kAllWell},
    {"follower_waits", Severity::kInfo, HealthVerdict::kAllWell},
    {"columns_lack_room", Severity::kInfo, HealthVerdict::kAllWell},
    {"columns_behind", Severity::kInfo, HealthVerdict::kAllWell},
    {"gossip_blocked", Severity::kWarning, HealthVerdict::kAllWell},
    {"address_unusable", Severity::kWarning, HealthVerdict::kAllWell},
    {"watermark_stands", Severity::kInfo, HealthVerdict::kAllWell},
    {"ids_unchecked", Severity::kWarning, HealthVerdict::kAllWell},
    {"collector_silent", Severity::kWarning, HealthVerdict::kNodesWell},
    {"source_unreadable", Severity::kWarning, HealthVerdict::kNodesWell},
    {"collector_clock", Severity::kWarning, HealthVerdict::kNodesWell},
    {"collector_refused", Severity::kWarning, HealthVerdict::kNodesWell},
    {"dead_letters", Severity::kWarning, HealthVerdict::kNodesWell},
    {"removed_early", Severity::kWarning, HealthVerdict::kNodesWell},
    {"loss", Severity::kWarning, HealthVerdict::kNodesWell},
    {"agent_stuck", Severity::kWarning, HealthVerdict::kNodesWell},
    {"writer_behind", Severity::kWarning, HealthVerdict::kNodesWell},
    {"writer_shared", Severity::kWarning, HealthVerdict::kNodesWell},
    {"handshakes_fail", Severity::kWarning, HealthVerdict::kNodesWell},
    {"restarting", Severity::kWarning, HealthVerdict::kImpaired},
    {"overloaded", Severity::kWarning, HealthVerdict::kImpaired},
};

// The kind of a problem that this process finds. A name without a row does not compile.
consteval ProblemKindRow KnownKind(std::string_view name) {
  std::size_t row = 0;
  while (kProblemKinds[row].name != name) ++row;  // an error here: add a row to kProblemKinds
  return kProblemKinds[row];
}

// The kind of a problem that another process reports. A later version may send a name without a
// row, which gets the verdict `if_unknown`.
inline ProblemKind ReceivedKind(std::string_view name,
                                HealthVerdict if_unknown = HealthVerdict::kUnhealthy) {
  for (const ProblemKindRow& row : kProblemKinds) {
    if (row.name == name) return row;
  }
  return ProblemKindRow{.name = name, .verdict = if_unknown};
}

}  // namespace carillon
