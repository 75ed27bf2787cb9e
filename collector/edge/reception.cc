#include "collector/edge/reception.h"

#include <algorithm>
#include <utility>

#include <fmt/ranges.h>

#include "base/hash.h"
#include "base/ingest/event_id.h"
#include "base/process/log.h"
#include "base/reason.h"
#include "base/text/units.h"
#include "collector/edge/large_request.h"

namespace carillon {
namespace {

constexpr std::int64_t kMicros = 1'000'000;
constexpr Duration kTellEvery = std::chrono::seconds(60);

void Add(std::atomic<std::uint64_t>* counter, std::uint64_t amount) {
  if (amount > 0) counter->fetch_add(amount, std::memory_order_relaxed);
}

// Requires: an event is rejected.
void LogRejection(const Tenant& tenant, const SentEvents& events) {
  std::size_t first = 0;
  while (events.rejection(first) == nullptr) ++first;
  LogWarning("rejected {} of {} events of tenant {}; index {}: {}", events.rejected(),
             events.size(), tenant.name, first, events.rejection(first)->text);
}

// nullopt: it fits, and is taken.
std::optional<EdgeOutcome> TakeQuota(const Tenant& tenant, TenantState* state, const QuotaUse& use,
                                     const TenantKey* key, const Clock& clock) {
  const auto wait = state->Take(use, key, clock);
  if (!wait.has_value()) return std::nullopt;
  return EdgeOutcome{
      .status = WithReason(ResourceExhausted("tenant '{}' is over its quota", tenant.name),
                           ErrorReason::kOverQuota),
      .retry_after = *wait,
      .day_is_used_up = state->ExceedsDay(use),
      .may_wait = true};
}

Status NotAcknowledged(const Status& why) {
  return Restate(why, StatusCode::kUnavailable,
                 fmt::format("the events are not acknowledged: {}", Message(why)));
}

// Keeps nothing of the request but what `scratch` points to.
void Prepare(const std::vector<ShapedEvent>& shaped, const Tenant& tenant,
             const EventSource& source, IntakeRequest* request) {
  request->tenant = tenant.name;
  request->deduplicate_seconds = source.sends_once ? 0 : tenant.deduplicate_seconds;
  request->received_us = source.received_us;
  request->events.clear();
  for (const ShapedEvent& event : shaped) {
    request->events.push_back({.bucket = event.bucket,
                               .type = event.type,
                               .subtype = event.subtype,
                               .time_us = event.time_us,
                               .id = event.id,
                               .json = event.json});
  }
}

// The events that de-duplication will drop although they differ from the first one with their id.
// Claims hold no contents, so this is known only within a request.
std::size_t CountIdConflicts(ReceptionScratch* scratch) {
  const std::vector<PreparedEvent>& events = scratch->intake.events;
  if (scratch->intake.deduplicate_seconds == 0 || events.size() < 2) return 0;
  auto& ids = scratch->ids;
  ids.clear();
  for (std::size_t i = 0; i < events.size(); ++i) {
    if (!events[i].id.empty()) ids.emplace_back(Hash64(events[i].id), i);
  }
  std::sort(ids.begin(), ids.end());
  std::size_t conflicts = 0;
  for (std::size_t first = 0, i = 1; i < ids.size(); ++i) {
    if (ids[i].first != ids[first].first) {
      first = i;
    } else if (events[ids[i].second].json != events[ids[first].second].json) {
      ++conflicts;
    }
  }
  return conflicts;
}

void SetWarnings(ReceptionScratch* scratch, SentEvents* events) {
  events->ClearWarnings();  // a request that has waited for room comes here again
  const auto warn = [events](std::size_t count, std::string_view why) {
    if (count > 0) events->Warn(WarningOfReplacedTimes(count, why));
  };
  const ReplacedTimes& times = scratch->shaper.replaced_times();
  warn(times.unreadable, kTimeIsUnreadable);
  warn(times.too_old, "is older than the bucket's ttl or the tenant's max_age_seconds");
  warn(times.too_new, "is in the future");
  if (const std::size_t far = scratch->shaper.far_guesses(); far > 0) {
    events->Warn(WarningOfFarGuesses(far));
  }
  if (events->unchecked_ids() > 0) events->Warn(WarningOfUncheckedIds(events->unchecked_ids()));
  if (const std::size_t conflicts = CountIdConflicts(scratch); conflicts > 0) {
    events->Warn(fmt::format(
        "dropped {} with the same id as a different event; give each event its own id, or none",
        Counted(conflicts, "event")));
  }
}

}  // namespace

std::optional<Duration> KeyWatch::Count(std::string_view address, Instant now) {
  metrics_->CountWrongKey();
  const std::lock_guard lock(mutex_);
  const auto wait = wrong_.Count(address, now);
  if (wait.has_value() && (told_ == Instant() || now - told_ > kTellEvery)) {
    told_ = now;
    LogWarning("{} has sent more than {} unknown write keys", address, WrongKeys::kBurst);
  }
  return wait;
}

EdgeOutcome Reception::WrongKey(const EventSource& source, std::string_view why) const {
  const auto wait = watch_.Count(source.address, clock_->Now());
  if (!wait.has_value()) return {.status = MakeStatus(StatusCode::kUnauthenticated, why)};
  return {.status = WithReason(
              ResourceExhausted("{}; too many such requests came from {}", why, source.address),
              ErrorReason::kClientsFault),
          .retry_after = *wait};
}

EdgeOutcome Reception::Identify(const EventSource& source, Admission* admission) const {
  admission->snapshot = tenants_->Current();
  const TenantSnapshot& snapshot = *admission->snapshot;
  const std::size_t otherwise =
      source.tenant.empty() ? snapshot.open : snapshot.table->Find(source.tenant);
  const bool is_open = otherwise < snapshot.table->size();
  if (source.key.empty() && !is_open) {
    return {.status = MakeStatus(StatusCode::kUnauthenticated, "the request has no write key"),
            .key_missing = true};
  }
  admission->tenant = otherwise;
  admission->key = nullptr;
  if (!source.key.empty()) {
    const auto holder =
        snapshot.table->Authenticate(source.key, source.origin, source.received_us / kMicros);
    const bool is_nobodys = holder.status().code() == StatusCode::kNotFound;
    // Many SDKs must be given some key, and while nobody has one, it cannot be a mistyped one. A
    // stream names its tenant, and its handshake has checked its key.
    const bool may_be_mistyped = source.tenant.empty() && snapshot.table->has_keys();
    if (is_nobodys && (!is_open || may_be_mistyped)) {
      return WrongKey(source, Message(holder.status()));
    }
    if (!holder.ok() && !is_nobodys) return {.status = holder.status()};
    if (holder.ok()) {
      admission->tenant = holder->tenant;
      admission->key_is_known = true;
      admission->key = &snapshot.table->tenant(holder->tenant).keys[holder->key];
    }
  }
  if (source.is_foreign_page && !admission->key_is_known) {
    return {.status = MakeStatus(StatusCode::kPermissionDenied,
                                 "a web page that is not on localhost needs a write key; create "
                                 "one with: carillon key create TENANT")};
  }
  return {};
}

EdgeOutcome Reception::Admit(const EventSource& source, Admission* admission) const {
  if (EdgeOutcome known = Identify(source, admission); !known.status.ok()) return known;
  const TenantSnapshot& snapshot = *admission->snapshot;
  const TenantKey* const key = admission->key;
  const Tenant& tenant = snapshot.table->tenant(admission->tenant);
  TenantState* state = snapshot.states[admission->tenant].get();
  const QuotaUse use{.requests = 1, .bytes = source.bytes};
  if (auto refused = TakeQuota(tenant, state, use, key, *clock_)) return *std::move(refused);
  Add(&state->counters()->requests, 1);
  Add(&state->counters()->bytes, source.bytes);
  return {};
}

void Reception::Keep(const Admission& admission, const EventSource& source, SentEvents* events,
                     ReceptionScratch* scratch, std::function<void(EdgeOutcome)> done) const {
  const Tenant& tenant = admission.snapshot->table->tenant(admission.tenant);
  TenantState* state = admission.snapshot->states[admission.tenant].get();
  TenantCounters* counters = state->counters();
  const auto& shaped =
      scratch->shaper.Shape(tenant,
                            {.address = source.address,
                             .user_agent = source.user_agent,
                             .received_us = source.received_us,
                             .user_agents = user_agents_,
                             .buckets = &admission.snapshot->buckets,
                             .passes_old = !source.hears_rejections,
                             .passes_large = !source.hears_rejections || source.sends_once},
                            events);
  const QuotaUse use{.events = shaped.size()};
  if (!shaped.empty()) {
    if (auto refused = TakeQuota(tenant, state, use, nullptr, *clock_)) {
      refused->events = events;
      return done(*std::move(refused));
    }
  }
  if (events->rejected() > 0 && rejections_.Take(clock_->Now())) LogRejection(tenant, *events);
  const auto count = [counters, rejected = events->rejected(),
                      dropped = scratch->shaper.dropped()] {
    Add(&counters->events_rejected, rejected);
    Add(&counters->events_dropped, dropped);
  };
  if (shaped.empty()) {
    count();
    return done({.events = events});
  }
  Prepare(shaped, tenant, source, &scratch->intake);
  if (!looks_at_ids_) scratch->intake.deduplicate_seconds = 0;
  scratch->intake.ack = AckOf(tenant, source);
  SetWarnings(scratch, events);
  if (!events->warnings().empty() && warnings_.Take(clock_->Now())) {
    LogWarning("tenant {}: {}", tenant.name, fmt::join(events->warnings(), "; "));
  }
  KeepInParts(intake_, scratch->intake,
              [intake = intake_, counters, events, use, count,
               replaced = scratch->shaper.replaced_times().all(),
               holder = admission.snapshot->states[admission.tenant],
               done = std::move(done)](const Status& status) {
                // Nothing of it is kept: it comes again, and is counted then.
                if (status.code() == StatusCode::kResourceExhausted) {
                  holder->GiveBack(use);
                } else {
                  count();
                }
                if (status.ok()) {
                  Add(&counters->events_accepted, use.events);
                  Add(&counters->times_replaced, replaced);
                  return done({.events = events});
                }
                if (status.code() == StatusCode::kInvalidArgument) {
                  return done({.status = status, .events = events});
                }
                // A full spool is no fault of the client's: it is told to come back, like when we
                // stop.
                done({.status = NotAcknowledged(status),
                      .retry_after = intake->RetryAfter(),
                      .may_wait = status.code() == StatusCode::kResourceExhausted,
                      .events = events});
              });
}

AckWish Reception::AckOf(const Tenant& tenant, const EventSource& source) const {
  AckWish ack = ack_;
  if (tenant.ack) ack.level = *tenant.ack;
  ack.awaits_announcement = source.hears_answer && !source.sends_once;
  if (!ack.awaits_announcement) ack.level = AckLevel::kLocal;
  return ack;
}

void Reception::CountLost(const Admission& admission, std::size_t events) const {
  Add(&admission.snapshot->states[admission.tenant]->counters()->events_rejected, events);
}

StatusOr<ChunkInfo> Reception::CheckChunk(const Tenant& tenant, const EventSource& source,
                                          const SentChunk& sent) const {
  if (!tenant.packed_chunks || chunks_ == nullptr) {
    return MakeStatus(
        StatusCode::kPermissionDenied,
        fmt::format(
            "tenant '{}' may not send packed chunks (chunks built by the sender), only events",
            tenant.name));
  }
  return CheckSentChunk(sent, tenant, source.received_us);
}

void Reception::KeepChunk(const Admission& admission, const EventSource& source,
                          const SentChunk& sent, std::function<void(EdgeOutcome)> done) const {
  const Tenant& tenant = admission.snapshot->table->tenant(admission.tenant);
  TenantState* state = admission.snapshot->states[admission.tenant].get();
  const auto info = CheckChunk(tenant, source, sent);
  if (!info.ok()) return done({.status = info.status()});
  const QuotaUse use{.events = info->events};
  if (auto refused = TakeQuota(tenant, state, use, nullptr, *clock_)) {
    return done(*std::move(refused));
  }
  chunks_->KeepChunk(
      {.tenant = tenant.name,
       .bucket = tenant.bucket,
       .info = *info,
       .value = SharedBytes(Bytes(sent.value)),
       .ack = AckOf(tenant, source),
       .is_sealed_by_sender = sent.seals},
      [retry_after = intake_->RetryAfter(), holder = admission.snapshot->states[admission.tenant],
       use, done = std::move(done)](const Status& status) {
        if (status.ok()) Add(&holder->counters()->events_accepted, use.events);
        const bool is_pending = status.code() == StatusCode::kDeadlineExceeded;
        if (is_pending || status.code() == StatusCode::kResourceExhausted) holder->GiveBack(use);
        if (status.ok() || is_pending || status.code() == StatusCode::kInvalidArgument) {
          return done({.status = status});
        }
        done({.status = NotAcknowledged(status), .retry_after = retry_after});
      });
}

}  // namespace carillon
