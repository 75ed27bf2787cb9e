#include "client/admin/jobs.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "base/model/arrived_error.h"
#include "base/reason.h"

namespace carillon {

StatusOr<std::unique_ptr<Jobs>> Jobs::Connect(ClientOptions options) {
  const Duration patience = options.timeout;
  ASSIGN_OR_RETURN(auto calls, AdminCalls::Open(std::move(options)));
  return std::unique_ptr<Jobs>(new Jobs(patience, std::move(calls)));
}

Jobs::Jobs(Duration patience, std::unique_ptr<AdminCalls> calls)
    : patience_(patience), calls_(std::move(calls)) {}

Jobs::~Jobs() = default;

StatusOr<v1::Job> Jobs::Find(const std::string& name) {
  ASSIGN_OR_RETURN(const auto response, Call(RequestFor<v1::GetJobRequest>(name)));
  return response.job();
}

StatusOr<v1::Job> Jobs::Await(v1::Job job, const std::function<void(const v1::Job&)>& report) {
  constexpr Duration kMinPause = std::chrono::milliseconds(10);
  constexpr Duration kMaxPause = std::chrono::milliseconds(500);
  const Instant started_at = SystemClock().Now();
  Instant progressed_at = started_at;
  const auto error_of = [](const v1::Job& one) {
    return ArrivedError(static_cast<StatusCode>(one.error_code()), one.error());
  };
  while (job.state() == "running") {
    const Instant now = SystemClock().Now();
    std::this_thread::sleep_for(
        std::clamp<Duration>((now - started_at) / 10, kMinPause, kMaxPause));
    StatusOr<v1::Job> newer = Find(job.name());
    const Status trouble = newer.ok() ? error_of(*newer) : newer.status();
    if (trouble.ok() || (newer.ok() && newer->chunks() != job.chunks())) progressed_at = now;
    const bool gives_up = !IsRetryable(newer.status()) && !newer.ok();
    const bool is_running = !newer.ok() || newer->state() == "running";
    if (gives_up || (is_running && now - progressed_at > patience_)) {
      const std::string outlook =
          job.is_stored() || newer.ok()
              ? fmt::format("job {0} continues: see carillon job show {0}", job.name())
              : fmt::format("job {} may have ended with its node: start it again", job.name());
      return Restate(trouble, trouble.code(), fmt::format("{}; {}", Message(trouble), outlook));
    }
    if (newer.ok()) job = *std::move(newer);
    report(job);
  }
  RETURN_IF_ERROR(error_of(job));
  return job;
}

}  // namespace carillon
