#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/process/log_pace.h"
#include "base/time/clock.h"
#include "collector/dialects/dialect.h"
#include "collector/edge/tenant_directory.h"
#include "collector/pipeline/intake.h"
#include "collector/tenant/event_shaper.h"
#include "collector/tenant/packed_chunk.h"
#include "collector/tenant/wrong_keys.h"

namespace carillon {

// Who sends events, and what they say of themselves. The views are the caller's.
struct EventSource {
  std::string_view key;         // empty: none shown
  std::string_view tenant;      // of those without a key that somebody has; empty: the open one
  std::string_view origin;      // the header Origin; empty: none
  std::string_view address;     // of the client
  std::string_view user_agent;  // may be empty
  std::int64_t received_us = 0;
  std::size_t bytes = 0;  // of the body, unpacked
  // It sends nothing twice, so the ids of its events need not be claimed. Its events are on this
  // disk anyway, so it is answered at AckLevel::kLocal.
  bool sends_once = false;
  // False: it is never told whether its events are kept, so there is nothing to wait for.
  bool hears_answer = true;
  // False: its protocol acknowledges a batch as a whole.
  bool hears_rejections = true;
  // A web page that was not served from this machine has made the request.
  bool is_foreign_page = false;
};

// Whose the request is, once that is known to be allowed.
struct Admission {
  std::shared_ptr<const TenantSnapshot> snapshot;
  std::size_t tenant = 0;
  bool key_is_known = false;       // the key that was shown is somebody's
  const TenantKey* key = nullptr;  // that key, in `snapshot`

  // The tenant's default bucket; empty: no tenant is known.
  std::string_view bucket() const {
    if (snapshot == nullptr || tenant >= snapshot->table->size()) return {};
    return snapshot->table->tenant(tenant).bucket;
  }
};

// Addresses that show wrong keys. Threads: any.
class KeyWatch {
 public:
  explicit KeyWatch(CollectorMetrics* metrics) : metrics_(metrics) {}
  // As WrongKeys::Count.
  std::optional<Duration> Count(std::string_view address, Instant now);

 private:
  CollectorMetrics* const metrics_;
  std::mutex mutex_;
  WrongKeys wrong_;
  Instant told_;  // when the log was told last
};

// Room to work in, to be used again. One thread at a time.
struct ReceptionScratch {
  EventShaper shaper;
  IntakeRequest intake;
  std::vector<std::pair<std::uint64_t, std::size_t>> ids;  // the hash of an id, and its place
};

// The one way of all dialects' events to the pipeline: key, quotas, rules, place, intake.
// Threads: any, at once.
class Reception {
 public:
  // All outlive this.
  Reception(const TenantDirectory* tenants, Intake* intake, const Clock* clock,
            CollectorMetrics* metrics)
      : tenants_(tenants), intake_(intake), clock_(clock), watch_(metrics) {}

  const Clock* clock() const { return clock_; }
  // The time of arrival for EventSource::received_us.
  std::int64_t NowUs() const {
    return clock_->WallNow().time_since_epoch() / std::chrono::microseconds(1);
  }

  // From now on user agents are parsed for those tenants that ask for it. Call once; the parser
  // outlives this.
  void SetUserAgents(const UserAgentParser* parser) { user_agents_ = parser; }
  // nullptr: no tenant asks for it.
  const UserAgentParser* user_agents() const { return user_agents_; }

  // For tenants that say no level of their own, and for how long any waits. Call before others.
  void SetAck(AckWish ack) { ack_ = ack; }

  // Ids of events are not looked at: whom the events are sent to cannot be asked of them. Call
  // before others.
  void LeaveIdsToOthers() { looks_at_ids_ = false; }

  // From now on KeepChunk keeps. Call once, before any; `chunks` outlives this.
  void SetChunkIntake(ChunkIntake* chunks) { chunks_ = chunks; }

  // Whose request it is, and whether the tenant may make one more: before its body is looked at.
  // The outcome's status is OK, and `admission` set; or UNAUTHENTICATED, PERMISSION_DENIED,
  // RESOURCE_EXHAUSTED (a quota, or too many wrong keys of this address).
  EdgeOutcome Admit(const EventSource& source, Admission* admission) const;
  // The same, without using a quota or counting the request.
  EdgeOutcome Identify(const EventSource& source, Admission* admission) const;

  // Keeps the events that the tenant's rules let through, and then calls `done` once, from any
  // thread, perhaps at once: OK, RESOURCE_EXHAUSTED (quota), UNAVAILABLE. Events that may not be
  // kept are rejected in `events` before. `events` outlives the call of `done`, and the outcome
  // points to it.
  void Keep(const Admission& admission, const EventSource& source, SentEvents* events,
            ReceptionScratch* scratch, std::function<void(EdgeOutcome)> done) const;

  // Events that an admitted client has sent once, and that nobody keeps, are counted as rejected.
  void CountLost(const Admission& admission, std::size_t events) const;

  // The same for a chunk that its client has packed: OK; PERMISSION_DENIED: the tenant may not;
  // RESOURCE_EXHAUSTED (quota), UNAVAILABLE, INVALID_ARGUMENT (see CheckSentChunk),
  // DEADLINE_EXCEEDED (see AgentWrites).
  void KeepChunk(const Admission& admission, const EventSource& source, const SentChunk& sent,
                 std::function<void(EdgeOutcome)> done) const;

 private:
  AckWish AckOf(const Tenant& tenant, const EventSource& source) const;
  StatusOr<ChunkInfo> CheckChunk(const Tenant& tenant, const EventSource& source,
                                 const SentChunk& sent) const;
  EdgeOutcome WrongKey(const EventSource& source, std::string_view why) const;

  const TenantDirectory* const tenants_;
  Intake* const intake_;
  const Clock* const clock_;
  ChunkIntake* chunks_ = nullptr;
  AckWish ack_;
  bool looks_at_ids_ = true;
  std::atomic<const UserAgentParser*> user_agents_{nullptr};
  mutable KeyWatch watch_;
  mutable LogPace rejections_{1, std::chrono::minutes(1)};
  mutable LogPace warnings_{1, std::chrono::minutes(1)};
};

}  // namespace carillon
