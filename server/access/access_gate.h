#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>

#include "base/model/chunk_info.h"
#include "base/time/clock.h"
#include "ring/state/cluster_state.h"
#include "server/access/audit_log.h"
#include "server/access/caller.h"
#include "server/access/failed_logins.h"
#include "server/access/known_logins.h"
#include "server/access/request_log.h"

namespace carillon {

// What a connection or request shows of who is behind it. Empty: nothing.
struct Shown {
  std::string_view authorization;  // the header (net/login/authorization.h)
  std::string_view certificate;    // a name that the cluster's authority has signed: "user:ann"
  std::string_view address;        // of the other end: an IP, with or without a port
};

// The one place that lets calls in: every RPC, route, and frame asks it. Threads: any.
//
// A ring without users is open to everybody if `openness` says so. The first user closes it, for
// callers from this machine, too. What changes in the cluster state counts with the next call.
class AccessGate {
 public:
  // How long a node that reaches no majority lets admins change something.
  static constexpr Duration kMaxCutOff = std::chrono::minutes(10);

  struct Options {
    std::function<std::shared_ptr<const ClusterState>()> state;  // newest; cheap
    Openness openness;
    const Clock* clock = &SystemClock();  // outlives the gate
    std::shared_ptr<AuditLog> audit;      // nullptr: nothing is written down
    RequestLog* requests = nullptr;       // outlives the gate; nullptr: no request is watched
  };
  explicit AccessGate(Options options);

  // Lets a call in: Identify, then Check. Not OK: it may not, and why.
  // This and whatever takes a Visit write refusals down.
  StatusOr<Visit> Enter(const Shown& shown, std::string_view call, std::string object);

  // One of several requests that come on the stream of `visit`: watched by itself.
  Visit EnterAgain(const Visit& visit) const;

  // Who it is. Whoever shows nothing is nobody, which is no error: some calls need no login.
  // UNAUTHENTICATED: what it shows is wrong; whether there is such a user is not told.
  // RESOURCE_EXHAUSTED: too many wrong passwords came from there.
  // Cost: 1 us; a password that is not remembered: 1 to 2 ms.
  StatusOr<CallerRef> Identify(const Shown& shown);

  // As CheckCall and CheckNeed.
  Status Check(const Caller& caller, std::string_view call, const std::string& object) const;
  Status CheckNeed(const Caller& caller, Need need, const std::string& object) const;

  // Whether it still may what it was let in for.
  Status CheckAgain(const Visit& visit) const;
  // `need` of a bucket that shows while the call is answered.
  Status CheckAlso(const Visit& visit, Need need, const std::string& bucket) const;
  // The right to read `bucket`, which includes its views, or else `view` alone; it may be empty.
  Status CheckQuery(const Visit& visit, const std::string& bucket, const std::string& view) const;
  // `need`, which is kRead or kWrite, for each chunk of `bucket` (ObjectOf).
  Status CheckChunks(const Visit& visit, Need need, const std::string& bucket,
                     std::span<const std::string_view> keys) const;
  // Whoever removes chunks has to be an admin of the bucket, and from here on the call is
  // kRemoveChunks; whoever seals all buckets has to write all of them.
  Status CheckCommit(Visit* visit, const Commit& commit) const;

  // Whether nodes that connect without TLS need not prove what they are.
  bool TakesAnyNode() const;

  // Whether `caller` is told that there is such a bucket.
  bool MaySee(const Caller& caller, const std::string& bucket) const;

  // Whether this node hears a majority of the voters, every few seconds.
  void HearMajority(bool is_reached);

  // From `limit` on, the cluster state may lack changes of users, and Enter refuses clients with
  // UNAVAILABLE (server/shell/rights_watch.h). By default there is no limit.
  void TrustStateUntil(Instant limit) { trusted_until_ = limit; }
  // That refusal, or OK.
  Status CheckStateIsTrusted() const;

  // Writes down how a call ended that changes something. Any other call: nothing.
  // `note`: what it changed.
  void Report(const Visit& visit, const Status& status, const std::string& note = {}) const;

 private:
  StatusOr<CallerRef> IdentifyHeader(const ClusterState& state, const Shown& shown);
  StatusOr<CallerRef> CheckToken(const UserSection& users, const std::string& token) const;
  StatusOr<CallerRef> CheckPassword(const UserSection& users, const std::string& name,
                                    const std::string& password, const Shown& shown);
  Status CheckCutOff(std::string_view call, Need need) const;
  // `status` of a check about `object`, written down if it is a refusal.
  Status Noted(const Visit& visit, const std::string& object, Status status) const;
  void Write(const Visit& visit, const std::string& object, const Status& status,
             const std::string& note) const;
  std::uint64_t Now() const { return WallSeconds(options_.clock->WallNow()); }

  const Options options_;
  std::atomic<Instant> majority_;  // when it was last reached
  std::atomic<Instant> trusted_until_{Instant::max()};
  std::mutex checking_;  // one password at a time: guesses never take more than one core
  std::mutex mutex_;     // of what follows
  KnownLogins known_;
  FailedLogins wrong_;
};

}  // namespace carillon
