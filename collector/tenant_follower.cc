#include "collector/tenant_follower.h"

#include <algorithm>
#include <utility>

#include "base/process/log.h"
#include "base/text/units.h"

namespace carillon {

TenantFollower::TenantFollower(Options options) : options_(std::move(options)) {}

void TenantFollower::HearKept() {
  const std::string path = options_.directory + "/" + kTenantsFileName;
  if (!options_.files->Exists(path)) return;
  const auto read = [&]() -> StatusOr<RingTenants> {
    ASSIGN_OR_RETURN(const Bytes bytes, ReadWholeFile(options_.files, path, kMaxKeptBytes));
    return DecodeKeptTenants(bytes);
  };
  auto tenants = read();
  if (!tenants.ok()) {
    LogWarning("{}: {}: fetching the tenants from the cluster", path, ToString(tenants.status()));
    return;
  }
  options_.hear(*tenants);
  const std::lock_guard lock(mutex_);
  known_ = *std::move(tenants);
}

void TenantFollower::Start(Duration patience) {
  const bool was_kept = !cluster().empty();
  thread_.Start([this] {
    Poll();
    while (thread_.Pause(kInterval)) Poll();
  });
  std::unique_lock lock(mutex_);
  first_heard_.wait_for(lock, was_kept ? std::min(patience, kInterval) : patience,
                        [&] { return heard_.has_value() || (was_kept && !trouble_.ok()); });
}

bool TenantFollower::Poll() {
  RingTenants known;
  std::string status;
  {
    const std::lock_guard lock(mutex_);
    status = status_;
    known.cluster = known_.cluster;
    known.generation = known_.generation;
    known.section.changed = known_.section.changed;
  }
  Status failure = OkStatus();
  for (std::size_t i = 0; i < options_.asks.size(); ++i) {
    const Ask& ask = options_.asks[next_++ % options_.asks.size()];
    auto answer = ask(known, status);
    if (!answer.ok()) {
      failure = answer.status();
      continue;
    }
    const Instant now = options_.clock->Now();
    if (std::exchange(told_, false)) LogInfo("the cluster is reachable again");
    if (!answer->has_value()) {
      const std::lock_guard lock(mutex_);
      heard_known_ = now;
    } else if (IsNews(**answer, now)) {
      Take(**std::move(answer));
    }
    if (!kept_) Keep();
    const std::lock_guard lock(mutex_);
    trouble_ = OkStatus();
    heard_ = now;
    first_heard_.notify_all();
    return true;
  }
  if (!std::exchange(told_, true)) {
    LogWarning("cannot fetch the tenants from the cluster, so the known ones stay in use: {}",
               ToString(failure));
  }
  const std::lock_guard lock(mutex_);
  trouble_ = std::move(failure);
  first_heard_.notify_all();
  return false;
}

bool TenantFollower::IsNews(const RingTenants& tenants, Instant now) {
  const std::lock_guard lock(mutex_);
  if (tenants.cluster == known_.cluster) {
    heard_known_ = now;
    return std::pair(tenants.generation, tenants.section.changed) >
           std::pair(known_.generation, known_.section.changed);
  }
  if (known_.cluster.IsNil()) return true;
  const std::string name = ToString(tenants.cluster);
  const bool is_gone = !heard_known_ || now - *heard_known_ >= kPatience;
  if (strange_cluster_ != name || is_gone) {
    LogWarning("the endpoint belongs to cluster {}, but the known tenants to cluster {}{}", name,
               ToString(known_.cluster),
               is_gone ? ": switching to the tenants of the new cluster" : "");
    strange_cluster_ = name;
  }
  return is_gone;
}

void TenantFollower::Take(RingTenants tenants) {
  options_.hear(tenants);
  if (tenants.section.changed != StateVersion()) {  // else the cluster has never had a tenant
    LogInfo("the cluster defines {} and {} (version {})",
            Counted(tenants.section.tenants.size(), "tenant"),
            Counted(tenants.section.keys.size(), "write key"), tenants.section.changed);
  }
  kept_ = false;
  const std::lock_guard lock(mutex_);
  known_ = std::move(tenants);
  heard_known_ = options_.clock->Now();
}

// Again with the next answer, if the disk does not take it.
void TenantFollower::Keep() {
  RingTenants known;
  {
    const std::lock_guard lock(mutex_);
    known = known_;
  }
  const Status saved =
      ReplaceFile(options_.files, options_.directory, kTenantsFileName, EncodeKeptTenants(known));
  kept_ = saved.ok();
  if (!saved.ok()) LogWarning("cannot save the cluster's tenants: {}", ToString(saved));
}

void TenantFollower::SetStatus(std::string status) {
  const std::lock_guard lock(mutex_);
  status_ = std::move(status);
}

void TenantFollower::SayGoodbye(std::string status) {
  if (!thread_.is_running()) return;
  SetStatus(std::move(status));
  thread_.Stop();
  if (trouble().ok()) Poll();
}

std::optional<Duration> TenantFollower::SinceHeard() const {
  const std::lock_guard lock(mutex_);
  if (!heard_) return std::nullopt;
  return options_.clock->Now() - *heard_;
}

Status TenantFollower::trouble() const {
  const std::lock_guard lock(mutex_);
  return trouble_;
}

std::string TenantFollower::cluster() const {
  const std::lock_guard lock(mutex_);
  return known_.cluster.IsNil() ? "" : ToString(known_.cluster);
}

std::uint64_t TenantFollower::version() const {
  const std::lock_guard lock(mutex_);
  return known_.section.changed.value();
}

}  // namespace carillon
