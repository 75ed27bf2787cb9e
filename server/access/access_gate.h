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

// The credentials and the address that a connection or request presents. Empty fields: none.
struct Shown {
  std::string_view authorization;  // the header (net/login/authorization.h)
  std::string_view certificate;    // a name that the cluster's authority has signed: "user:ann"
  std::string_view address;        // of the other end: an IP, with or without a port
  // The two halves of a browser's session (session.h). With a key, only the session counts.
  std::string_view session_key = {};
  std::string_view cookies = {};  // the header Cookie
};

// Authenticates and authorizes every RPC, HTTP route, and frame. Threads: any.
//
// A cluster without users is open to everybody if `openness` says so. The first user closes it,
// also for callers on this machine. A change of the cluster state applies from the next call on.
class AccessGate {
 public:
  // How long a node that cannot reach a majority of the voters still accepts changes from admins.
  // There is a limit because such a node does not learn that an admin was removed.
  static constexpr Duration kMaxCutOff = std::chrono::minutes(10);

  struct Options {
    std::function<std::shared_ptr<const ClusterState>()> state;  // newest; cheap
    Openness openness;
    const Clock* clock = &SystemClock();  // outlives the gate
    std::shared_ptr<AuditLog> audit;      // nullptr: no audit log
    RequestLog* requests = nullptr;       // outlives the gate; nullptr: requests are not traced
  };
  explicit AccessGate(Options options);

  // Admits a call: Identify, then Check. An error says why the call is refused. This function and
  // all that take a Visit write refusals to the audit log.
  StatusOr<Visit> Enter(const Shown& shown, std::string_view call, std::string object);

  // For a streaming call that `visit` has admitted: returns a copy of `visit` for one more request
  // on that stream, with a trace of its own. It checks no permission.
  Visit EnterAgain(const Visit& visit) const;

  // Authenticates the caller. A caller without credentials is anonymous, which is not an error:
  // some calls need no login. UNAUTHENTICATED: the credentials are wrong; the message does not
  // reveal whether the user exists. RESOURCE_EXHAUSTED: too many wrong passwords came from that
  // address. UNAVAILABLE: the session is newer than this node's cluster state. Cost: 1 us; 1 to
  // 2 ms for a password that is not cached.
  StatusOr<CallerRef> Identify(const Shown& shown);

  // These check the caller's permission on `object`, a bucket or user, against the newest cluster
  // state. Check looks up the permission that `call` requires; CheckNeed is given it as `need`.
  // UNAUTHENTICATED: the caller must log in. PERMISSION_DENIED: it lacks the permission.
  // UNAVAILABLE: see HearMajority.
  Status Check(const Caller& caller, std::string_view call, const std::string& object) const;
  Status CheckNeed(const Caller& caller, Need need, const std::string& object) const;

  // Whether the caller still has the permission for the call that was admitted.
  Status CheckAgain(const Visit& visit) const;
  // Checks `need` on a bucket that becomes known only while the call runs.
  Status CheckAlso(const Visit& visit, Need need, const std::string& bucket) const;
  // Checks the permission to read `bucket`, which includes its views, or else to read only `view`.
  // `view` may be empty.
  Status CheckQuery(const Visit& visit, const std::string& bucket, const std::string& view) const;
  // Checks the permission `need`, which is kRead or kWrite, for each chunk in `keys` of `bucket`.
  // For a dictionary, the bucket whose events it was trained on decides (ObjectOf).
  Status CheckChunks(const Visit& visit, Need need, const std::string& bucket,
                     std::span<const std::string_view> keys) const;
  // Checks the permission to write the commit's bucket. A commit that seals all buckets needs the
  // permission to write all of them. A commit that removes chunks needs an admin of the bucket, and
  // `visit->call` is then changed to kRemoveChunks, for the audit log.
  Status CheckCommit(Visit* visit, const Commit& commit) const;

  // Whether nodes that connect without TLS are accepted without authentication.
  bool TakesAnyNode() const;

  // Whether `caller` may learn that the bucket exists.
  bool MaySee(const Caller& caller, const std::string& bucket) const;

  // Call it every few seconds with whether this node reaches a majority of the voters. After
  // kMaxCutOff without a majority, a cluster that has users refuses administrative changes on this
  // node with UNAVAILABLE. Reads and writes of events are still admitted.
  void HearMajority(bool is_reached);

  // From `limit` on, the cluster state may lack changes of users, and Enter refuses clients with
  // UNAVAILABLE (server/shell/rights_watch.h). By default there is no limit.
  void TrustStateUntil(Instant limit) { trusted_until_ = limit; }
  // Returns UNAVAILABLE after the limit that TrustStateUntil has set, and OK before it.
  Status CheckStateIsTrusted() const;

  // While set, all calls but those for the node's status get UNAVAILABLE: the node has probably
  // lost its data, and must not pose as the cluster that expects it.
  void SetExpectedElsewhere(bool is_expected) { is_expected_elsewhere_ = is_expected; }

  // Writes the result of an audited call to the audit log, and ignores other calls. `note`: what
  // the call changed.
  void Report(const Visit& visit, const Status& status, const std::string& note = {}) const;
  // Writes the result of any call to the audit log: for a call that authenticates its caller
  // itself. `visit.caller` may be null.
  void Audit(const Visit& visit, const Status& status) const;

 private:
  StatusOr<CallerRef> IdentifyHeader(const ClusterState& state, const Shown& shown);
  StatusOr<CallerRef> CheckToken(const UserSection& users, const std::string& token) const;
  StatusOr<CallerRef> CheckPassword(const UserSection& users, const std::string& name,
                                    const std::string& password, const Shown& shown);
  Status CheckCutOff(std::string_view call, Need need) const;
  // Returns `status`, the result of a check on `object`. Writes a refusal to the audit log.
  Status Noted(const Visit& visit, const std::string& object, Status status) const;
  void Write(const Visit& visit, const std::string& object, const Status& status,
             const std::string& note) const;
  std::uint64_t Now() const { return WallSeconds(options_.clock->WallNow()); }

  const Options options_;
  std::atomic<Instant> majority_;  // when it was last reached
  std::atomic<Instant> trusted_until_{Instant::max()};
  std::atomic<bool> is_expected_elsewhere_{false};
  std::mutex checking_;  // one password at a time: guesses never take more than one core
  std::mutex mutex_;     // guards what follows
  KnownLogins known_;
  FailedLogins wrong_;
};

}  // namespace carillon
