#include "server/catalog/alerts.h"

#include <algorithm>
#include <mutex>
#include <set>

#include "base/hash.h"
#include "base/model/warning_kind.h"
#include "feed/alerts/alert_records.h"
#include "feed/alerts/alert_sink.h"
#include "feed/alerts/evaluation.h"
#include "feed/alerts/lateness.h"
#include "feed/alerts/samples.h"
#include "feed/alerts/stored_defaults.h"
#include "query/compute.h"
#include "query/parser/sql.h"

namespace carillon {
namespace {

// An alert that reads no bucket, such as a heartbeat, belongs to the whole cluster.
StatusOr<DefinitionSummary> SummarizeAlert(std::string_view line) {
  ASSIGN_OR_RETURN(const Alert alert, DecodeAlert(line));
  return DefinitionSummary{.name = alert.name,
                           .bucket = alert.buckets.empty() ? kEveryBucket : alert.buckets.front(),
                           .target = kAlertHistoryBucket,
                           .label = "alert " + alert.name,
                           .more_buckets = alert.buckets};
}

// With a delay, a query such as `time > now()` would take the newest events for future ones.
bool ReadsOnlyFuture(const std::string& text, std::uint64_t now) {
  const std::int64_t now_us = std::chrono::microseconds(std::chrono::seconds(now)).count();
  const auto query = sql::ParseSql(text, {.now_us = now_us});
  return query.ok() && sql::SourceOf(**query).times.first >= now_us;
}

// A key such as `sample_type` is meant as a label.
bool GroupsBySampleColumn(const std::string& text) {
  const auto query = sql::ParseSql(text, {});
  if (!query.ok() || !(*query)->groups) return false;
  return std::ranges::any_of((*query)->outputs, [&](const sql::Output& output) {
    return IsSampleColumn(output.name) && output.value.op == sql::Op::kSlot &&
           output.value.slot < (*query)->keys.size();
  });
}

template <typename Request>
StatusOr<Alert> AlertOfRequest(const Request& request, std::uint64_t now) {
  constexpr std::uint64_t kDelay = 6;  // events that are 5 s late, and the time to commit them
  constexpr std::uint64_t kResolveAnomalyAfter = 300;
  Alert alert{.name = request.name(),
              .sql = request.sql(),
              .for_seconds = request.for_seconds(),
              .url = request.url(),
              .more_urls = {request.more_urls().begin(), request.more_urls().end()},
              .summary = request.summary(),
              .link = request.link()};
  if (request.has_every_seconds()) alert.every_seconds = request.every_seconds();
  if (request.has_anomalies()) {
    const v1::AnomalySource& source = request.anomalies();
    alert.anomalies = AnomalySource{.bucket = source.bucket(),
                                    .where = source.where(),
                                    .by = source.by(),
                                    .errors = source.errors(),
                                    .duration = source.duration()};
    alert.resolve_after_seconds = kResolveAnomalyAfter;
    alert.types.emplace();
  } else if (request.has_delay_seconds()) {  // the search for anomalies has its own delay
    alert.delay_seconds = request.delay_seconds();
  } else if (!ReadsOnlyFuture(alert.sql, now)) {
    alert.delay_seconds = kDelay;
  }
  // A query has no default: its receiver may count on a message for each return of a row.
  if (request.has_resolve_after_seconds()) {
    alert.resolve_after_seconds = request.resolve_after_seconds();
  }
  ASSIGN_OR_RETURN(alert.format, ParseAlertFormat(request.format(), alert.url));
  for (const std::string& url : alert.more_urls) {
    ASSIGN_OR_RETURN(const AlertFormat format, ParseAlertFormat(request.format(), url));
    if (format == AlertFormat::kAlertmanager && format == alert.format) continue;
    return InvalidArgument(
        "only an alert for Alertmanager can have several URLs: give a webhook an alert of its own");
  }
  alert.has_sample_labels = GroupsBySampleColumn(alert.sql);
  RETURN_IF_ERROR(Validate(alert));
  return alert;
}

// A URL reaches any port of the nodes' machines, so the admin of one bucket may not choose it.
Status RequireUrlRight(const CatalogCall& call) {
  return RequireAdmin(call, kAlertKind, kEveryBucket);
}

// The path of a URL may be a secret.
std::vector<std::string> UrlsShownTo(const CatalogCall& call, const Alert& alert) {
  std::vector<std::string> urls = alert.Urls();
  if (urls.empty() || RequireUrlRight(call).ok()) return urls;
  for (std::string& url : urls) url = ParseUrlOrigin(url).value_or(UrlOrigin()).ToString();
  return urls;
}

// A hash of the definition, so that an alert has a version whichever release has stored it. It is
// below 2^53, for JavaScript. A replacement keeps the mute, so a mute is no conflict. The URLs are
// secret, and a change of them changes `id`.
std::uint64_t VersionOfAlert(Alert alert) {
  constexpr int kDroppedBits = 12;
  alert.muted_until = 0;
  alert.url.clear();
  alert.more_urls.clear();
  return (Hash64(EncodeAlert(alert)) >> kDroppedBits) + 1;
}

void WriteAlertMessage(const CatalogCall& call, const Alert& alert, v1::Alert* message) {
  message->set_name(alert.name);
  message->set_sql(alert.sql);
  if (alert.anomalies) {
    v1::AnomalySource* const source = message->mutable_anomalies();
    source->set_bucket(alert.anomalies->bucket);
    source->set_where(alert.anomalies->where);
    source->set_by(alert.anomalies->by);
    source->set_errors(alert.anomalies->errors);
    source->set_duration(alert.anomalies->duration);
  }
  for (const std::string& bucket : alert.buckets) message->add_buckets(bucket);
  message->set_every_seconds(alert.every_seconds);
  message->set_for_seconds(alert.for_seconds);
  message->set_delay_seconds(alert.delay_seconds);
  message->set_resolve_after_seconds(alert.resolve_after_seconds);
  message->set_muted_until(alert.muted_until);
  for (const std::string& url : UrlsShownTo(call, alert)) {
    *(message->url().empty() ? message->mutable_url() : message->add_more_urls()) = url;
  }
  message->set_format(std::string(ToString(alert.format)));
  message->set_summary(alert.summary);
  message->set_link(alert.link);
  message->set_owner(alert.owner);
  message->set_id(alert.id);
  message->set_version(VersionOfAlert(alert));
}

void WriteInstanceMessage(const AlertInstance& instance, v1::AlertInstance* message) {
  message->mutable_labels()->insert(instance.row.labels.begin(), instance.row.labels.end());
  message->mutable_values()->insert(instance.row.values.begin(), instance.row.values.end());
  message->set_state(std::string(ToString(instance.phase)));
  message->set_active_at(instance.active_at);
  message->set_fired_at(instance.fired_at);
  message->set_resolved_at(instance.resolved_at);
  message->set_last_seen_at(instance.last_seen_at);
}

const char* NameOfAlertState(const AlertState& state) {
  if (!state.trouble.empty()) return "failing";
  if (state.instances.empty()) return "ok";
  const bool fires =
      std::ranges::count(state.instances, AlertPhase::kFiring, &AlertInstance::phase) > 0;
  return fires ? "firing" : "pending";
}

void WriteAlertStatus(BucketStore* store, const Alert& alert, v1::AlertStatus* status) {
  const StatusOr<std::optional<AlertRecord>> record = ReadAlertRecord(store, alert);
  status->set_state("unknown");
  if (!alert.warning.empty()) status->add_warnings(alert.warning);
  if (!record.ok() || !*record) {
    return status->set_trouble(record.ok() ? "the alert has not been evaluated yet"
                                           : ToString(record.status()));
  }
  const AlertState& state = (*record)->state;
  if (state.evaluated_at + LifetimeOfRound(alert) < store->NowSeconds()) {
    status->set_trouble("the alert has not been evaluated recently: see carillon ring status");
  } else {
    status->set_state(NameOfAlertState(state));
    status->set_trouble(state.trouble);
  }
  status->set_evaluated_at(state.evaluated_at);
  status->set_delivery_trouble(state.delivery_trouble);
  for (const std::string& warning : state.warnings) status->add_warnings(warning);
  for (const AlertInstance& one : state.instances)
    WriteInstanceMessage(one, status->add_instances());
  const std::size_t recent = std::min(state.changes.size(), kRecentChanges);
  for (const AlertChange& change : std::span(state.changes).last(recent)) {
    WriteInstanceMessage(change.instance, status->add_changes());
  }
}

Status DescribeAlert(const CatalogCall& call, const Definition& one, bool with_status,
                     v1::Alert* message) {
  ASSIGN_OR_RETURN(const Alert alert, DecodeAlert(one.line));
  WriteAlertMessage(call, alert, message);
  if (with_status) WriteAlertStatus(call.store(), alert, message->mutable_status());
  return OkStatus();
}

Status NoBucketForAlert(const std::string& name) {
  return InvalidArgument(
      "no bucket or view '{0}': for an event type, write FROM events WHERE type = '{0}'", name);
}

// The rules for the names of an alert that is not stored yet. Replacing an alert keeps its types,
// which may have no events now.
StatusOr<sql::NameRules> NameRulesOfNew(const CatalogCall& call, const Alert& alert) {
  if (alert.anomalies) return NameRulesOf(alert);
  sql::NameRules rules{.may_see_types = call.May(Right::kRead, sql::kBucketOfEvents)};
  ASSIGN_OR_RETURN(const Definitions all, ReadDefinitions(call.store(), kAlertKind));
  if (const auto stored = FindDefinition(call, kAlertKind, all, alert.name); stored.ok()) {
    const StatusOr<Alert> old = DecodeAlert((*stored)->line);
    if (old.ok() && old->types) rules.known_types = *old->types;
  }
  return rules;
}

// Evaluates the alert once with the caller's rights, and sets the buckets and types that it reads.
// `is_new`: the caller must also be allowed to define an alert on them.
StatusOr<AlertEvaluation> TryAlert(const CatalogCall& call, bool is_new,
                                   const sql::NameRules& rules, Alert* alert) {
  if (!call.run_query) return Unimplemented("SQL is not available on this node");
  std::mutex mutex;
  std::set<std::string> buckets;
  std::set<std::string> types;
  QueryCaller caller = QueryCallerOf(call);
  caller.may_read = [&](const std::string& bucket, const std::string& /*view*/) -> Status {
    const std::lock_guard lock(mutex);
    RETURN_IF_ERROR(call.require(Right::kRead, bucket));
    if (is_new) RETURN_IF_ERROR(RequireAdmin(call, kAlertKind, bucket));
    if (!call.store()->FindBucket(bucket)) return NoBucketForAlert(bucket);
    buckets.insert(bucket);
    return OkStatus();
  };
  caller.name_rules = rules;
  caller.name_rules.on_type = [&](const std::string& name) -> Status {
    if (rules.on_type) RETURN_IF_ERROR(rules.on_type(name));
    if (alert->anomalies) return NoBucketForAlert(name);
    const std::lock_guard lock(mutex);
    types.insert(name);
    return OkStatus();
  };
  const AlertState none;
  ASSIGN_OR_RETURN(AlertEvaluation evaluation,
                   Evaluate(*alert, none, call.store()->NowSeconds(), call.run_query, caller));
  // A run may end before it has looked at each source.
  if (!alert->sql.empty()) {
    RETURN_IF_ERROR(call.run_query("EXPLAIN " + alert->sql, {}, caller).status());
  }
  alert->buckets.assign(buckets.begin(), buckets.end());
  alert->types.emplace(types.begin(), types.end());
  caller.name_rules = NameRulesOf(*alert);
  const StatusOr<std::string> late = MissedEventsWarning(
      *alert, call.store()->NowSeconds(), call.store()->clock(), call.run_query, caller);
  if (late.ok() && !late->empty()) {
    evaluation.warnings.push_back(*late);
    evaluation.advice.push_back(*late);
  }
  return evaluation;
}

// The parser's warnings, which hold whatever the events are.
std::set<std::string> WarningsOfAlertSql(const Alert& alert) {
  std::vector<std::string> selects = {alert.sql};
  if (const std::optional<AnomalySource>& source = alert.anomalies) {
    for (const std::string& part : {source->where, source->by, source->errors, source->duration}) {
      selects.push_back(fmt::format("SELECT ({}\n) FROM events", part));
    }
  }
  std::set<std::string> warnings;
  for (const std::string& select : selects) {
    const auto parsed = sql::ParseSql(select, {});
    if (!parsed.ok()) continue;
    for (const sql::Query* query = parsed->get(); query != nullptr; query = query->inner.get()) {
      warnings.insert(query->warnings.begin(), query->warnings.end());
    }
  }
  return warnings;
}

Status PrepareAlertBuckets(CatalogHost* host) {
  for (const auto& [name, ttl] : {std::pair(kAlertHistoryBucket, kAlertHistoryTtlSeconds),
                                  std::pair(kAlertStateBucket, kAlertStateTtlSeconds)}) {
    if (host->store()->FindBucket(name)) continue;
    const Status created = host->CreateBucket(name, {.ttl_seconds = ttl});
    if (created.code() != StatusCode::kAlreadyExists) RETURN_IF_ERROR(created);
  }
  const std::optional<BucketProperties> states = host->store()->FindBucket(kAlertStateBucket);
  if (!states || IsSystemBucket(kAlertStateBucket, *states)) return OkStatus();
  return FailedPrecondition("a user's bucket has the name of the system bucket '{}': remove it",
                            kAlertStateBucket);
}

// The stored alert `name`, if the caller may change it. `version` 0: any.
StatusOr<Alert> FindAlertToChange(const CatalogCall& call, const Definitions& all,
                                  const std::string& name, std::uint64_t version = 0) {
  ASSIGN_OR_RETURN(const Definition* const one, FindDefinition(call, kAlertKind, all, name));
  RETURN_IF_ERROR(RequireAdminOf(call, kAlertKind, *one));
  ASSIGN_OR_RETURN(Alert alert, DecodeAlert(one->line));
  if (version == 0 || version == VersionOfAlert(alert)) return alert;
  return Aborted("alert {} has changed since it was read: load it again", name);
}

// The stored alert that `request` replaces. nullopt: the request creates a new one.
StatusOr<std::optional<Alert>> FindAlertToReplace(const CatalogCall& call, const Definitions& all,
                                                  const v1::CreateAlertRequest& request) {
  const bool exists = all.by_name.contains(request.name());
  if (request.version() == 0 && !(request.replace() && exists)) {
    RETURN_IF_ERROR(CheckRoomFor(kAlertKind, all, request.name()));
    return std::optional<Alert>();
  }
  if (!exists) return Aborted("alert {} was removed since it was read", request.name());
  ASSIGN_OR_RETURN(Alert old, FindAlertToChange(call, all, request.name(), request.version()));
  return std::optional(std::move(old));
}

// Checks the receivers of `alert`. A caller who may not choose them may keep those of the version
// that it has read, for the same query. It knows only their origins, so this completes the URLs.
Status CheckReceivers(const CatalogCall& call, const v1::CreateAlertRequest& request,
                      Alert* alert) {
  if (alert->Urls().empty()) return OkStatus();
  if (const Status may_choose = RequireUrlRight(call); !may_choose.ok()) {
    if (request.version() == 0) return may_choose;
    ASSIGN_OR_RETURN(const Definitions all, ReadDefinitions(call.store(), kAlertKind));
    ASSIGN_OR_RETURN(const std::optional<Alert> old, FindAlertToReplace(call, all, request));
    if (!old || old->sql != alert->sql || old->anomalies != alert->anomalies ||
        UrlsShownTo(call, *old) != alert->Urls()) {
      return may_choose;
    }
    alert->url = old->url;
    alert->more_urls = old->more_urls;
    alert->format = old->format;
  }
  for (const std::string& url : alert->Urls()) RETURN_IF_ERROR(call.allowed_hosts.Check(url));
  return OkStatus();
}

// Whether the rows of `old`, and what its receivers know of them, also hold for `changed`.
bool KeepsAlertState(const Alert& old, const Alert& changed) {
  return old.sql == changed.sql && old.anomalies == changed.anomalies &&
         old.buckets == changed.buckets && old.Urls() == changed.Urls() &&
         old.format == changed.format;
}

// `source` with the defaults of an earlier release that `old` has, if it is otherwise the same. So
// the command that created an alert does not change it with --replace.
AnomalySource WithStoredDefaults(const AnomalySource& source, const AnomalySource& old) {
  AnomalySource same = source;
  if (same.errors.empty() && IsStoredDefault(old.errors)) same.errors = old.errors;
  if (same.duration.empty() && IsStoredDefault(old.duration)) same.duration = old.duration;
  return same == old ? same : source;
}

// Resolves the rows of an alert whose definition is gone. Returns a warning if that fails.
std::optional<std::string> FinishAlert(const CatalogCall& call, const Alert& alert) {
  if (!call.post_alert) return std::nullopt;
  const Status finished =
      AlertSink(call.store(), alert, {.run_query = {}, .may_read = {}, .post = call.post_alert})
          .Finish();
  if (finished.ok() || alert.url.empty()) return std::nullopt;
  return fmt::format(
      "the alert's receiver may still show it as firing, because the notice that resolves it "
      "failed: {}",
      Message(finished));
}

}  // namespace

const DefinitionKind kAlertKind = {.type = kAlertType,
                                   .bucket = kAlertRulesBucket,
                                   .request_type = "",
                                   .limit = kMaxAlerts,
                                   .right_to_see = Right::kRead,
                                   .has_own_bucket = false,
                                   .summarize = SummarizeAlert};

Status CreateAlert(const CatalogCall& call, const v1::CreateAlertRequest& request,
                   v1::CreateAlertResponse* response) {
  ASSIGN_OR_RETURN(Alert alert, AlertOfRequest(request, call.store()->NowSeconds()));
  RETURN_IF_ERROR(CheckReceivers(call, request, &alert));
  ASSIGN_OR_RETURN(sql::NameRules rules, NameRulesOfNew(call, alert));
  std::set<std::string> of_sql = WarningsOfAlertSql(alert);
  rules.on_warning = [&](const std::string& warning) { of_sql.insert(warning); };
  ASSIGN_OR_RETURN(const AlertEvaluation trial, TryAlert(call, /*is_new=*/true, rules, &alert));
  if (alert.buckets.empty()) RETURN_IF_ERROR(RequireAdmin(call, kAlertKind, kEveryBucket));
  for (const std::string& bucket : alert.buckets) RETURN_IF_ERROR(CheckBucketOpen(call, bucket));
  alert.owner = call.user;
  std::optional<Alert> old;
  const Alert requested = alert;
  const auto decide = [&](const Definitions& all,
                          std::uint64_t serial) -> StatusOr<std::optional<std::string>> {
    ASSIGN_OR_RETURN(old, FindAlertToReplace(call, all, request));
    alert.anomalies = requested.anomalies;
    if (alert.anomalies && old && old->anomalies) {
      alert.anomalies = WithStoredDefaults(*alert.anomalies, *old->anomalies);
    }
    alert.id = old && KeepsAlertState(*old, alert) ? old->id : serial;
    alert.muted_until = old ? old->muted_until : 0;
    const bool is_same = old && old->sql == alert.sql && old->anomalies == alert.anomalies;
    alert.has_sample_labels = is_same ? old->has_sample_labels : requested.has_sample_labels;
    alert.may_estimate = is_same && old->may_estimate;
    if (alert.anomalies) alert.types = is_same ? old->types : std::vector<std::string>();
    RETURN_IF_ERROR(Validate(alert));  // it has grown
    RETURN_IF_ERROR(PrepareAlertBuckets(call.host));
    return EncodeAlert(alert);
  };
  RETURN_IF_ERROR(StoreDefinition(call, kAlertKind, alert.name, decide));
  WriteAlertMessage(call, alert, response->mutable_alert());
  std::vector<std::string> warnings = trial.warnings;
  std::erase_if(warnings, [&](const std::string& one) {
    return !of_sql.contains(one) && KindOfWarning(one) != WarningKind::kFieldNotFound;
  });
  warnings.insert(warnings.end(), trial.advice.begin(), trial.advice.end());
  if (old && old->id != alert.id) {
    if (const std::optional<std::string> warning = FinishAlert(call, *old))
      warnings.push_back(*warning);
  }
  for (const std::string& warning : warnings) {
    v1::AlertStatus* const status = response->mutable_alert()->mutable_status();
    status->set_state("unknown");
    status->add_warnings(warning);
  }
  return OkStatus();
}

Status ListAlerts(const CatalogCall& call, const v1::ListAlertsRequest& request,
                  v1::ListAlertsResponse* response) {
  ASSIGN_OR_RETURN(const Definitions all, ReadDefinitions(call.store(), kAlertKind));
  for (const Definition* one : VisibleDefinitions(call, kAlertKind, all, request.bucket())) {
    RETURN_IF_ERROR(DescribeAlert(call, *one, request.status(), response->add_alerts()));
  }
  return OkStatus();
}

Status GetAlert(const CatalogCall& call, const v1::GetAlertRequest& request,
                v1::GetAlertResponse* response) {
  ASSIGN_OR_RETURN(const Definitions all, ReadDefinitions(call.store(), kAlertKind));
  ASSIGN_OR_RETURN(const Definition* const one,
                   FindDefinition(call, kAlertKind, all, request.name()));
  return DescribeAlert(call, *one, request.status(), response->mutable_alert());
}

Status TestAlert(const CatalogCall& call, const v1::TestAlertRequest& request,
                 v1::TestAlertResponse* response) {
  Alert alert;
  sql::NameRules rules;
  if (request.sql().empty() && !request.has_anomalies()) {
    ASSIGN_OR_RETURN(const Definitions all, ReadDefinitions(call.store(), kAlertKind));
    ASSIGN_OR_RETURN(const Definition* const one,
                     FindDefinition(call, kAlertKind, all, request.name()));
    ASSIGN_OR_RETURN(alert, DecodeAlert(one->line));
    rules = NameRulesOf(alert);
  } else {
    ASSIGN_OR_RETURN(alert, AlertOfRequest(request, call.store()->NowSeconds()));
    ASSIGN_OR_RETURN(rules, NameRulesOfNew(call, alert));
  }
  ASSIGN_OR_RETURN(AlertEvaluation evaluation, TryAlert(call, /*is_new=*/false, rules, &alert));
  response->set_trouble(std::exchange(evaluation.trouble, {}));
  for (const std::string& warning : evaluation.warnings) response->add_warnings(warning);
  AlertState state;
  Advance(alert, evaluation, call.store()->NowSeconds(), &state);
  for (const AlertInstance& one : state.instances) {
    WriteInstanceMessage(one, response->add_instances());
  }
  return OkStatus();
}

Status MuteAlert(const CatalogCall& call, const v1::MuteAlertRequest& request,
                 v1::MuteAlertResponse* response) {
  constexpr std::uint64_t kLongestMute = 30 * kDaySeconds;
  if (request.seconds() > kLongestMute) return InvalidArgument("a mute lasts for at most 30 days");
  Alert alert;
  const auto decide = [&](const Definitions& all,
                          std::uint64_t /*serial*/) -> StatusOr<std::optional<std::string>> {
    ASSIGN_OR_RETURN(alert, FindAlertToChange(call, all, request.name()));
    alert.muted_until = request.seconds() == 0 ? 0 : call.store()->NowSeconds() + request.seconds();
    RETURN_IF_ERROR(Validate(alert));  // it has grown
    return EncodeAlert(alert);
  };
  RETURN_IF_ERROR(StoreDefinition(call, kAlertKind, request.name(), decide));
  WriteAlertMessage(call, alert, response->mutable_alert());
  return OkStatus();
}

Status RemoveAlert(const CatalogCall& call, const v1::RemoveAlertRequest& request,
                   v1::RemoveAlertResponse* response) {
  ASSIGN_OR_RETURN(const Definitions all, ReadDefinitions(call.store(), kAlertKind));
  const StatusOr<Alert> old = FindAlertToChange(call, all, request.name(), request.version());
  if (request.version() == 0) {
    RETURN_IF_ERROR(RemoveDefinition(call, kAlertKind, request.name()));
  } else {
    RETURN_IF_ERROR(old.status());
    // Only the keys that were read are removed, so a version that is stored meanwhile stays.
    RETURN_IF_ERROR(
        RemoveChunks(call.store(), kAlertRulesBucket, all.by_name.at(request.name()).keys));
  }
  if (!old.ok()) return OkStatus();  // it was unreadable, so it did not run
  if (const std::optional<std::string> warning = FinishAlert(call, *old))
    response->add_warnings(*warning);
  return OkStatus();
}

QueryCaller QueryCallerOf(const CatalogCall& call) {
  const auto may_read = [&call](const std::string& bucket, const std::string& /*view*/) {
    return call.require(Right::kRead, bucket);
  };
  return {.may_read = may_read, .is_cancelled = call.is_cancelled};
}

Status CheckAlertOwner(const UserSection& users, const std::string& owner,
                       const std::string& bucket) {
  if (owner.empty() || users.users.empty()) return OkStatus();
  const auto user = users.users.find(owner);
  // As for any caller: the dictionaries have text from the events of all buckets.
  const std::string needed = bucket == "dictionaries" ? kEveryBucket : bucket;
  if (user != users.users.end() && user->second.May(Right::kRead, needed)) return OkStatus();
  return MakeStatus(
      StatusCode::kPermissionDenied,
      fmt::format(
          "the alert's owner '{}' {}: create the alert again as another user", owner,
          user == users.users.end() ? "was removed" : fmt::format("lacks 'read' on '{}'", needed)));
}

}  // namespace carillon
