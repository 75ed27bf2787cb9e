#include "collector/pipeline/deduplicator.h"

#include <algorithm>
#include <utility>

#include "base/process/log.h"
#include "base/text/units.h"
#include "collector/pipeline/sealer.h"

namespace carillon {
namespace {

constexpr Duration kMaxWait = std::chrono::seconds(1);
// A call that a dying node does not answer is given up while there is time for another.
constexpr int kCallsInDeadline = 2;
constexpr Duration kMaxCallTime = std::chrono::seconds(5);
constexpr Duration kUncheckedReportTime = std::chrono::minutes(10);

}  // namespace

Deduplicator::Deduplicator(DeduplicatorOptions options, Deliver deliver)
    : options_(std::move(options)),
      deliver_(std::move(deliver)),
      stage_(options_.limits),
      buckets_(options_.store) {}

Deduplicator::~Deduplicator() {
  Stop();
}

void Deduplicator::Start() {
  thread_.Start([this] { Loop(); });
  buckets_.Start();
}

void Deduplicator::Stop() {
  thread_.Stop();
  buckets_.Stop();
}

void Deduplicator::Add(std::vector<KeptRequest> requests) {
  const auto claims = [](const KeptRequest& request) { return request.claims != nullptr; };
  const auto first = std::stable_partition(requests.begin(), requests.end(), std::not_fn(claims));
  std::vector<KeptRequest> claiming(std::make_move_iterator(first),
                                    std::make_move_iterator(requests.end()));
  requests.erase(first, requests.end());
  if (!requests.empty()) deliver_(std::move(requests));
  if (claiming.empty()) return;
  {
    // Counted at once: whoever waits until nothing waits must not miss them.
    const std::lock_guard lock(mutex_);
    stats_.waiting_requests += claiming.size();
  }
  thread_.Post([claiming = std::move(claiming)](Deduplicator* self, Instant now,
                                                ClaimEffects* effects) mutable {
    for (KeptRequest& request : claiming) self->AddNow(std::move(request), now, effects);
  });
}

void Deduplicator::AddNow(KeptRequest request, Instant now, ClaimEffects* effects) {
  const std::uint64_t number = request.number;
  StagedRequest staged{.number = number,
                       .bytes = request.value.size() + request.claims->ids.size() * kClaimIdBytes,
                       .claims = request.claims,
                       .fates = std::move(request.fates)};
  held_.emplace(number, std::move(request));
  stage_.Add(std::move(staged), now, effects);
}

void Deduplicator::EndGroup(ClaimOwner owner) {
  thread_.Post([owner](Deduplicator* self, Instant now, ClaimEffects* effects) {
    self->stage_.EndGroup(owner, now, effects);
  });
}

bool Deduplicator::WaitUntilIdle(Duration grace) {
  std::unique_lock lock(mutex_);
  return idle_.wait_for(lock, grace, [this] { return stats_.waiting_requests == 0; });
}

DeduplicatorStats Deduplicator::stats() const {
  const std::lock_guard lock(mutex_);
  return stats_;
}

Duration Deduplicator::TimeToDeadline() const {
  const auto deadline = stage_.Deadline();
  if (!deadline) return kMaxWait;
  return std::clamp<Duration>(*deadline - options_.clock->Now(), Duration(0), kMaxWait);
}

void Deduplicator::Loop() {
  while (auto inputs = thread_.Wait(TimeToDeadline())) {
    const Instant now = options_.clock->Now();
    ClaimEffects effects;
    stage_.SetSpoolHasRoom(options_.spool_has_room());
    for (Input& input : *inputs) input(this, now, &effects);
    stage_.Tick(now, &effects);
    Perform(std::move(effects));
  }
}

void Deduplicator::Perform(ClaimEffects effects) {
  std::vector<KeptRequest> released;
  for (ReleasedRequest& request : effects.released) {
    const auto held = held_.find(request.number);
    held->second.fates = std::move(request.fates);
    released.push_back(std::move(held->second));
    held_.erase(held);
  }
  const std::size_t count = released.size();
  if (count > 0) deliver_(std::move(released));
  {
    const std::lock_guard lock(mutex_);
    Count(effects);
    stats_.waiting_requests -= count;
    if (stats_.waiting_requests == 0) idle_.notify_all();
  }
  for (const ClaimCall& call : effects.calls) Send(call);
  for (const ProbeCall& probe : effects.probes) Send(probe);
  for (const auto& [tenant, counts] : effects.counts) {
    if (counts.duplicates == 0 || !duplicates_.Take(options_.clock->Now())) continue;
    LogInfo("tenant {}: dropped {} with the same id as an earlier event", tenant,
            Counted(counts.duplicates, "event"));
  }
}

// With mutex_ held.
void Deduplicator::Count(const ClaimEffects& effects) {
  const Instant now = options_.clock->Now();
  stats_.overdue = stage_.OverdueFor(now);
  if (now >= unchecked_at_ + kUncheckedReportTime) stats_.lately_unchecked = 0;
  for (const auto& [tenant, counts] : effects.counts) {
    const bool named = stats_.tenants.contains(tenant) || stats_.tenants.size() < kMaxTenantStats;
    stats_.tenants[named ? tenant : std::string(kOtherTenants)].Add(counts);
    stats_.all.Add(counts);
    if (counts.AllUnchecked() == 0 || !store_has_claims_) continue;
    stats_.lately_unchecked += counts.AllUnchecked();
    unchecked_at_ = now;
  }
  for (const Duration took : effects.answered) {
    const double seconds = std::chrono::duration<double>(took).count();
    ++stats_.calls.calls;
    stats_.calls.seconds += seconds;
    for (std::size_t i = 0; i < kCallSeconds.size(); ++i) {
      if (seconds <= kCallSeconds[i]) ++stats_.calls.within[i];
    }
  }
}

void Deduplicator::Send(const ClaimCall& call) {
  const ClaimOrder order{
      .bucket = ClaimsBucket(call.seconds), .owner = call.owner, .ids = call.ids};
  options_.store->Claim(
      order,
      call.is_overdue
          ? kMaxCallTime
          : std::min<Duration>(options_.limits.deadline / kCallsInDeadline, kMaxCallTime),
      [id = call.id, seconds = call.seconds, missing = buckets_.missing(),
       mailbox = thread_.mailbox()](StatusOr<std::vector<ClaimVerdict>> verdicts) {
        if (verdicts.status().code() == StatusCode::kNotFound)
          missing->Post(std::uint64_t(seconds));
        mailbox->Post([id, verdicts = std::move(verdicts)](Deduplicator* self, Instant now,
                                                           ClaimEffects* effects) {
          self->store_has_claims_ = verdicts.status().code() != StatusCode::kUnimplemented;
          self->stage_.HandleCall(id, verdicts, now, effects);
        });
      });
}

void Deduplicator::Send(const ProbeCall& probe) {
  auto done = [tenant = probe.tenant, mailbox = thread_.mailbox()](const Status& status) {
    mailbox->Post([tenant, status](Deduplicator* self, Instant now, ClaimEffects* effects) {
      self->stage_.HandleProbe(tenant, status, now, effects);
    });
  };
  if (options_.sealer == nullptr) return done(OkStatus());
  options_.sealer->Probe(probe.bucket, std::move(done));
}

}  // namespace carillon
