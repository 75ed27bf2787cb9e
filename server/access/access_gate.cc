#include "server/access/access_gate.h"

#include <algorithm>
#include <array>

#include <sodium.h>

#include "base/check.h"
#include "base/loopback.h"
#include "base/model/retry_hint.h"
#include "base/model/system_buckets.h"
#include "base/reason.h"
#include "net/login/authorization.h"
#include "net/login/password.h"
#include "net/login/token.h"
#include "net/tls/tls_door.h"
#include "server/access/session.h"

namespace carillon {
namespace {

KnownLogins::Key RandomKey() {
  KnownLogins::Key key;
  CHECK(sodium_init() >= 0);
  randombytes_buf(key.data(), key.size());
  return key;
}

// One for whoever shows nothing, so that an open ring makes none with each call.
CallerRef Nobody(bool is_local, bool is_vouched_for) {
  static const auto make = [](bool local, bool vouched) {
    return std::make_shared<const Caller>(Caller{.is_local = local, .is_vouched_for = vouched});
  };
  static const CallerRef all[] = {make(false, false), make(false, true), make(true, false),
                                  make(true, true)};
  return all[(is_local ? 2 : 0) + (is_vouched_for ? 1 : 0)];
}

// The same, whatever was wrong.
Status WrongLogin() {
  return MakeStatus(StatusCode::kUnauthenticated,
                    "unauthorized: the user, the password, or the token is wrong");
}

bool IsOfThisMachine(std::string_view address) {
  const std::string host(HostOf(address));
  return host == "::1" || IsLoopback(host + ":0");
}

// Is checked when there is no such user, so that this takes as long.
const StoredPassword& Decoy() {
  static const StoredPassword decoy = StorePassword("", std::string(kSaltBytes, '\0'));
  return decoy;
}

// What a node alone could do that its ring would not want any more.
bool ChangesSomething(std::string_view call, Need need) {
  if (call == "ForceRecover") return false;  // is for when no majority comes back
  switch (need) {
    case Need::kAdmin:
    case Need::kNewBucket:
    case Need::kAdminSome:
    case Need::kNewHook:
    case Need::kAdminAll:
    case Need::kSelf:
    case Need::kOwner:
    case Need::kFirstUser:
      return true;
    case Need::kNothing:
    case Need::kLogin:
    case Need::kUsers:
    case Need::kRead:
    case Need::kWrite:
    case Need::kWriteOwn:
    case Need::kReadOrWrite:
    case Need::kReadSome:
    case Need::kWriteSome:
    case Need::kReadAll:
    case Need::kWriteAll:
    case Need::kMember:
      return false;
  }
  return true;
}

// Whether a call only shows the state of the node, by which an admin learns what is wrong with it.
bool ShowsNodeStatus(std::string_view call) {
  constexpr std::array<std::string_view, 12> kStatusCalls{
      "livez", "readyz",  "healthz",     "web",      "GetClusterView", "ring",
      "index", "metrics", "GetActivity", "activity", "GetMetrics",     "session"};
  return std::ranges::contains(kStatusCalls, call);
}

bool NamesBucket(Need need) {
  return need == Need::kRead || need == Need::kWrite || need == Need::kReadOrWrite ||
         need == Need::kAdmin || need == Need::kNewBucket;
}

// Nodes act on nothing in a user's bucket, whatever its name.
bool WritesOwnBucket(const ClusterState& state, Need need, const std::string& bucket) {
  if (need != Need::kWrite || !SteersNodes(bucket)) return false;
  const BucketProperties* const properties = state.FindBucket(bucket);
  return properties != nullptr && !IsSystemBucket(bucket, *properties);
}

}  // namespace

AccessGate::AccessGate(Options options)
    : options_(std::move(options)), majority_(options_.clock->Now()), known_(RandomKey()) {}

StatusOr<Visit> AccessGate::Enter(const Shown& shown, std::string_view call, std::string object) {
  Visit visit{.call = call, .object = std::move(object), .address = std::string(shown.address)};
  const AccessRule* rule = FindAccessRule(call);
  const bool is_open = rule != nullptr && rule->need == Need::kNothing;
  if (!is_open) RETURN_IF_ERROR(CheckStateIsTrusted());
  auto caller = Identify(shown);
  if (!caller.ok() && is_open) caller = Nobody(false, false);
  // A session that is on its way to this node is no refusal.
  if (caller.status().code() == StatusCode::kUnavailable) return caller.status();
  if (!caller.ok()) return Noted(visit, visit.object, caller.status());
  visit.caller = *std::move(caller);
  RETURN_IF_ERROR(CheckAgain(visit));
  if (options_.requests != nullptr) {
    visit.trace = options_.requests->Begin(visit);
    // A route says the default bucket where there is none.
    if (!NamesBucket(rule->need)) visit.trace->SetObject({});
  }
  return visit;
}

Visit AccessGate::EnterAgain(const Visit& visit) const {
  Visit again = visit;
  again.trace = options_.requests == nullptr ? nullptr : options_.requests->Begin(visit);
  return again;
}

void AccessGate::Report(const Visit& visit, const Status& status, const std::string& note) const {
  const AccessRule* rule = FindAccessRule(visit.call);
  if (rule != nullptr && rule->is_audited) Write(visit, visit.object, status, note);
}

void AccessGate::Audit(const Visit& visit, const Status& status) const {
  Write(visit, visit.object, status, {});
}

Status AccessGate::Noted(const Visit& visit, const std::string& object, Status status) const {
  if (!status.ok()) Write(visit, object, status, {});
  return status;
}

void AccessGate::Write(const Visit& visit, const std::string& object, const Status& status,
                       const std::string& note) const {
  if (options_.audit == nullptr) return;
  options_.audit->Write({.user = visit.caller == nullptr ? "" : visit.caller->name,
                         .address = visit.address,
                         .call = std::string(visit.call),
                         .object = object,
                         .status = status,
                         .note = note});
}

StatusOr<CallerRef> AccessGate::Identify(const Shown& shown) {
  const auto state = options_.state();
  if (state->users.users.empty() && options_.openness.while_no_users) return Nobody(false, false);
  if (!shown.session_key.empty() && !state->users.users.empty()) {
    ASSIGN_OR_RETURN(Caller caller,
                     CallerOfSession(*state, shown.session_key, shown.cookies, Now()));
    return std::make_shared<const Caller>(std::move(caller));
  }
  if (shown.certificate.starts_with(kNodeCertificate) && shown.authorization.empty()) {
    return std::make_shared<const Caller>(
        Caller{.kind = Caller::Kind::kMember,
               .name = std::string(shown.certificate.substr(kNodeCertificate.size())),
               .is_vouched_for = true});
  }
  if (state->users.users.empty()) {
    return Nobody(IsOfThisMachine(shown.address), !shown.certificate.empty());
  }
  if (!shown.authorization.empty()) return IdentifyHeader(*state, shown);
  if (!shown.certificate.starts_with(kUserCertificate)) return Nobody(false, false);
  return std::make_shared<const Caller>(
      Caller{.kind = Caller::Kind::kCertificate,
             .name = std::string(shown.certificate.substr(kUserCertificate.size()))});
}

StatusOr<CallerRef> AccessGate::IdentifyHeader(const ClusterState& state, const Shown& shown) {
  const UserSection& users = state.users;
  const Instant now = options_.clock->Now();
  const KnownLogins::Hash hash = known_.HashOf(shown.authorization);
  {
    const std::lock_guard lock(mutex_);
    const KnownLogins::Login* known = known_.Find(hash, now);
    if (known != nullptr && known->caller == nullptr && known->of == users.changed) {
      return WrongLogin();
    }
    if (known != nullptr && known->caller != nullptr &&
        UserOf(users, *known->caller, Now()) != nullptr) {
      return known->caller;
    }
  }
  const auto shown_login = ParseAuthorization(shown.authorization);
  if (!shown_login.ok()) {
    return MakeStatus(StatusCode::kUnauthenticated,
                      fmt::format("unauthorized: {}", Message(shown_login.status())));
  }
  const auto caller = shown_login->user.empty()
                          ? CheckToken(users, shown_login->secret)
                          : CheckPassword(users, shown_login->user, shown_login->secret, shown);
  if (!caller.ok() && caller.status().code() != StatusCode::kUnauthenticated) return caller;
  const std::lock_guard lock(mutex_);
  known_.Add(hash, {.caller = caller.ok() ? *caller : nullptr,
                    .of = users.changed,
                    .until = now + KnownLogins::kRemembered});
  return caller;
}

StatusOr<CallerRef> AccessGate::CheckToken(const UserSection& users,
                                           const std::string& token) const {
  Caller caller{.kind = Caller::Kind::kToken, .token = HashOfToken(token)};
  for (const auto& [name, user] : users.users) {
    if (!user.tokens.contains(caller.token)) continue;
    caller.name = name;
    if (UserOf(users, caller, Now()) == nullptr) break;
    return std::make_shared<const Caller>(std::move(caller));
  }
  return WrongLogin();
}

StatusOr<CallerRef> AccessGate::CheckPassword(const UserSection& users, const std::string& name,
                                              const std::string& password, const Shown& shown) {
  const std::string who = std::string(HostOf(shown.address)) + " " + name;
  const auto wait = [&] {
    const std::lock_guard lock(mutex_);
    return wrong_.WaitOf(who, options_.clock->Now());
  }();
  if (wait > Duration::zero()) {
    return WithRetryHint(
        WithReason(ResourceExhausted("too many wrong passwords"), ErrorReason::kClientsFault),
        wait);
  }
  const auto found = users.users.find(name);
  const auto stored = found == users.users.end() ? StatusOr<StoredPassword>(Decoy())
                                                 : ParseStoredPassword(found->second.password);
  const bool is_right = [&] {
    const std::lock_guard lock(checking_);
    return Matches(stored.ok() ? *stored : Decoy(), password);
  }();
  if (is_right && stored.ok() && found != users.users.end()) {
    return std::make_shared<const Caller>(
        Caller{.kind = Caller::Kind::kPassword, .name = name, .password = found->second.password});
  }
  const std::lock_guard lock(mutex_);
  wrong_.Count(who, options_.clock->Now());
  return WrongLogin();
}

Status AccessGate::Check(const Caller& caller, std::string_view call,
                         const std::string& object) const {
  const auto state = options_.state();
  if (is_expected_elsewhere_ && !ShowsNodeStatus(call)) {
    return Unavailable(
        "this node is alone in a cluster of its own, but another cluster expects a node at its "
        "address: see `carillon ring status`");
  }
  if (SteersNodes(object)) {
    const AccessRule* const rule = FindAccessRule(call);
    if (rule != nullptr && rule->need == Need::kWrite) return CheckNeed(caller, rule->need, object);
  }
  RETURN_IF_ERROR(CheckCall(state->users, options_.openness, caller, call, object, Now()));
  return state->users.users.empty() ? OkStatus() : CheckCutOff(call, FindAccessRule(call)->need);
}

Status AccessGate::CheckNeed(const Caller& caller, Need need, const std::string& object) const {
  const auto state = options_.state();
  if (WritesOwnBucket(*state, need, object)) need = Need::kWriteOwn;
  RETURN_IF_ERROR(
      carillon::CheckNeed(state->users, options_.openness, caller, need, object, Now()));
  return state->users.users.empty() ? OkStatus() : CheckCutOff({}, need);
}

Status AccessGate::CheckAgain(const Visit& visit) const {
  return Noted(visit, visit.object, Check(*visit.caller, visit.call, visit.object));
}

Status AccessGate::CheckAlso(const Visit& visit, Need need, const std::string& bucket) const {
  if (visit.trace != nullptr && !bucket.empty()) visit.trace->SetObject(bucket);
  return Noted(visit, bucket, CheckNeed(*visit.caller, need, bucket));
}

Status AccessGate::CheckQuery(const Visit& visit, const std::string& bucket,
                              const std::string& view) const {
  if (view.empty()) return CheckAlso(visit, Need::kRead, bucket);
  if (!CheckNeed(*visit.caller, Need::kRead, bucket).ok()) {
    return CheckAlso(visit, Need::kRead, view);
  }
  if (visit.trace != nullptr) visit.trace->SetObject(view);
  return OkStatus();
}

Status AccessGate::CheckChunks(const Visit& visit, Need need, const std::string& bucket,
                               std::span<const std::string_view> keys) const {
  std::string last;
  for (const std::string_view key : keys) {
    std::string object = ObjectOf(bucket, key);
    if (object == last) continue;
    RETURN_IF_ERROR(CheckAlso(visit, need, object));
    last = std::move(object);
    if (last == bucket) return OkStatus();  // as all the others
  }
  return keys.empty() ? CheckAlso(visit, need, bucket) : OkStatus();
}

Status AccessGate::CheckCommit(Visit* visit, const Commit& commit) const {
  std::vector<std::string> keys;
  if (commit.bucket == kDictionaries) {
    for (const ChunkInfo& chunk : commit.chunks) keys.push_back(ToString(RemovedBy(chunk.key)));
  }
  const std::vector<std::string_view> views(keys.begin(), keys.end());
  RETURN_IF_ERROR(CheckChunks(*visit, Need::kWrite, commit.bucket, views));
  const bool seals_all = commit.seal && commit.seal->of_all_buckets();
  if (seals_all) RETURN_IF_ERROR(CheckAlso(*visit, Need::kWriteAll, {}));
  const bool removes = std::any_of(commit.chunks.begin(), commit.chunks.end(),
                                   [](const ChunkInfo& chunk) { return IsRemoval(chunk.key); });
  if (!removes) return OkStatus();
  Visit removal = *visit;
  removal.call = kRemoveChunks;
  removal.object = commit.bucket;
  RETURN_IF_ERROR(CheckAgain(removal));
  *visit = std::move(removal);  // only now: a refusal is written down once
  return OkStatus();
}

bool AccessGate::TakesAnyNode() const {
  return options_.openness.any_node || options_.state()->users.users.empty();
}

bool AccessGate::MaySee(const Caller& caller, const std::string& bucket) const {
  const auto state = options_.state();
  // Whoever reads or writes anything needs dictionaries.
  const Need need = bucket == kDictionaries ? Need::kLogin : Need::kReadOrWrite;
  return carillon::CheckNeed(state->users, options_.openness, caller, need, bucket, Now()).ok();
}

void AccessGate::HearMajority(bool is_reached) {
  if (is_reached) majority_ = options_.clock->Now();
}

Status AccessGate::CheckStateIsTrusted() const {
  const Instant limit = trusted_until_;
  if (limit == Instant::max() || options_.clock->Now() < limit) return OkStatus();
  return Unavailable("this node is fetching the current users and permissions: retry in a moment");
}

// Whoever was removed meanwhile is still a user here.
Status AccessGate::CheckCutOff(std::string_view call, Need need) const {
  if (!ChangesSomething(call, need)) return OkStatus();
  const Duration cut_off = options_.clock->Now() - majority_.load();
  if (cut_off < kMaxCutOff) return OkStatus();
  return Unavailable(
      "this node has not reached a majority of the cluster for {} minutes: it refuses changes "
      "until it does",
      std::chrono::floor<std::chrono::minutes>(cut_off).count());
}

}  // namespace carillon
