#include "tools/carillon/cluster_environment.h"

#include <algorithm>

#include "carillon/v1/cluster.pb.h"
#include "client/admin/admin_calls.h"
#include "tools/carillon/session.h"

namespace carillon {

Status ClusterEnvironment::Connect(ClientOptions options) {
  options.timeout = std::min(options.timeout, ClockCorrection::kMaxRoundTrip / 2);
  options.attempt_timeout = std::min(options.attempt_timeout, options.timeout);
  options.retry.max_attempts = static_cast<int>(options.endpoints.size());
  ASSIGN_OR_RETURN(calls_, AdminCalls::Open(std::move(options), /*any_member=*/true));
  return OkStatus();
}

void ClusterEnvironment::Refresh() {
  const Instant asked = Now();
  const auto response = calls_->Call(v1::ListBucketsRequest());
  due_at_ = Now() + std::chrono::seconds(5);
  if (!response.ok()) return;  // the command's own calls report the error
  clock_.Hear(0, ClusterTime::OfMs(response->time_ms(), response->time_is_settled()), asked);
  const std::optional<ClockError> error = clock_.error();
  if (!std::exchange(has_warned_, error.has_value()) && error) {
    PrintWarning("this machine's " + ToString(*error));
  }
}

void ClusterEnvironment::RefreshIfDue() {
  if (Now() >= due_at_) Refresh();
}

}  // namespace carillon
