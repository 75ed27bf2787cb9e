#include "server/query/run/table_names.h"

#include <utility>

#include <fmt/ranges.h>

#include "base/contains.h"
#include "query/events/field_survey.h"
#include "server/query/run/query_run.h"

namespace carillon {

std::optional<std::vector<std::string>> RecentTypes::Get(StateVersion state, Instant now) {
  constexpr auto kMaxAge = std::chrono::seconds(10);
  const std::lock_guard lock(mutex_);
  if (state != state_ || now - listed_at_ > kMaxAge) return std::nullopt;
  return types_;
}

void RecentTypes::Set(StateVersion state, Instant now, std::vector<std::string> types) {
  const std::lock_guard lock(mutex_);
  state_ = state;
  listed_at_ = now;
  types_ = std::move(types);
}

TableNames::TableNames(const NodeContext* parts, const QueryRequest* request, CancelFlag cancelled)
    : parts_(parts), request_(request), cancelled_(std::move(cancelled)) {}

Status TableNames::CheckMayReadEvents() const {
  return request_->may_read ? request_->may_read(sql::kBucketOfEvents, "") : OkStatus();
}

void TableNames::Warn(std::string text) {
  if (Contains(warnings_, text)) return;
  if (request_->name_rules.on_warning) request_->name_rules.on_warning(text);
  warnings_.push_back(std::move(text));
}

StatusOr<std::optional<sql::TypeTable>> TableNames::LookUp(const std::string& name) {
  if (!types_) {
    QueryRequest list{.sql = sql::kListTypesSql,
                      .allow_partial = request_->allow_partial,
                      .waits = request_->waits};
    ASSIGN_OR_RETURN(const QueryAnswer listed,
                     QueryRun(*parts_, std::move(list), cancelled_, {}).Answer());
    types_ = sql::TypesIn(listed.result.rows);
    is_partial_ = listed.partial;
  }
  return sql::TypeTableOf(name, *types_);
}

// The query does not depend on the events' types, so it neither fails nor waits long for them.
void TableNames::WarnOfHiddenType(const sql::TableName& from) {
  constexpr auto kMaxWait = std::chrono::seconds(2);
  const std::optional<bool> may_see_types = request_->name_rules.may_see_types;
  if (!may_see_types.value_or(true)) return;
  const StateVersion state = parts_->node->state()->version;
  const Clock& clock = *parts_->clock;
  auto types = parts_->recent_types->Get(state, clock.Now());
  if (!types) {
    const auto given_up = std::make_shared<std::atomic<bool>>(false);
    const auto watch = [&, end = clock.Now() + kMaxWait](const QueryProgress& /*progress*/) {
      if (cancelled_->load() || clock.Now() >= end) *given_up = true;
    };
    QueryRequest list{.sql = sql::kListTypesSql, .allow_partial = true, .waits = request_->waits};
    const StatusOr<QueryAnswer> listed =
        QueryRun(*parts_, std::move(list), given_up, watch).Answer();
    types = listed.ok() ? sql::TypesIn(listed->result.rows) : std::vector<std::string>();
    parts_->recent_types->Set(state, clock.Now(), *types);
  }
  const std::optional<sql::TypeTable> hidden = sql::TypeTableOf(from.name, *types);
  if (!hidden || (!may_see_types.has_value() && !CheckMayReadEvents().ok())) return;
  Warn(fmt::format(
      "the {0} {1} hides an event type of that name: write FROM bucket.{2} for the {0}, or FROM "
      "events WHERE type IN ('{3}') for the type",
      from.is_view ? "view" : "bucket", from.name, NameInSql(from.name),
      fmt::join(hidden->types, "', '")));
}

StatusOr<std::optional<sql::TypeTable>> TableNames::Resolve(const sql::TableName& from) {
  const std::string& name = from.name;
  const sql::NameRules& rules = request_->name_rules;
  const sql::TypeTable without_events{
      .name = name, .bucket = sql::kBucketOfEvents, .types = {name}};
  if (!from.is_qualified && Contains(rules.known_types, name)) {
    ASSIGN_OR_RETURN(const auto types, LookUp(name));
    return std::optional(types.value_or(without_events));
  }
  if (Contains(rules.known_buckets, name)) return std::nullopt;
  const std::optional<BucketProperties> bucket = parts_->store->FindBucket(name);
  // To an old alert, a bucket that it did not read at its creation is unknown too.
  if ((!bucket || rules.takes_unknown_as_type) && !from.is_view) {
    if (!CheckMayReadEvents().ok()) return std::nullopt;
    ASSIGN_OR_RETURN(auto types, LookUp(name));
    if (types && from.is_qualified) {  // releases ignore the qualifier
      Warn(fmt::format("no bucket or view '{}': the event type of that name is read", name));
    }
    if (types || !rules.takes_unknown_as_type) return types;
    Warn(fmt::format(
        "{0} is read as an event type without events: write FROM events WHERE type = '{0}'", name));
    return std::optional(without_events);
  }
  if (from.is_qualified || rules.prefers_buckets) return std::nullopt;
  if (from.is_view || !sql::YieldsToType(name, *bucket)) {
    WarnOfHiddenType(from);
    return std::nullopt;
  }
  ASSIGN_OR_RETURN(auto types, LookUp(name));
  if (types && CheckMayReadEvents().ok()) return types;
  Warn(
      fmt::format("{0} is a system bucket, whose name an event type can take: write FROM "
                  "bucket.{1} for the bucket, or FROM events WHERE type = '{0}' for the type",
                  name, NameInSql(name)));
  return std::nullopt;
}

StatusOr<std::optional<sql::TypeTable>> TableNames::FindTypes(const sql::TableName& from) {
  if (from.name == sql::kBucketOfEvents || !parts_->store->FindBucket(sql::kBucketOfEvents)) {
    return std::nullopt;
  }
  ASSIGN_OR_RETURN(auto types, Resolve(from));
  const auto& on_type = request_->name_rules.on_type;
  if (types && on_type) RETURN_IF_ERROR(on_type(from.name));
  return types;
}

void TableNames::AddTo(QueryAnswer* answer) const {
  answer->partial = answer->partial || is_partial_;
  answer->warnings.insert(answer->warnings.begin(), warnings_.begin(), warnings_.end());
}

}  // namespace carillon
