#include "server/catalog/views.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "base/model/system_buckets.h"
#include "base/reason.h"
#include "query/parser/sql.h"
#include "query/parser/stored_sql.h"
#include "query/plan/fingerprint.h"
#include "ring/changes/bucket_change.h"
#include "server/catalog/alerts.h"
#include "server/catalog/bucket_rules.h"
#include "server/catalog/unknown_fields.h"
#include "server/query/views/view_pieces.h"

namespace carillon {
namespace {

constexpr std::uint64_t kViewHour = 3600;
constexpr std::uint64_t kDefaultViewTtl = 24 * kViewHour * 400;
constexpr std::size_t kMaxViewSqlBytes = std::size_t{64} << 10;

StatusOr<DefinitionSummary> SummarizeView(std::string_view line) {
  ASSIGN_OR_RETURN(const auto decoded, sql::DecodeView(line));
  const auto query = sql::ParseSql(decoded.second.sql, {.was_accepted = true});
  return DefinitionSummary{.name = decoded.first,
                           .bucket = query.ok() ? (*query)->bucket : "",
                           .label = "view " + decoded.first};
}

// Returns the bucket that the view reads.
StatusOr<std::string> CheckViewSql(const std::string& text) {
  if (text.size() > kMaxViewSqlBytes) {
    return InvalidArgument("a view's SELECT has {} bytes; the limit is {}", text.size(),
                           kMaxViewSqlBytes);
  }
  ASSIGN_OR_RETURN(const auto query, sql::ParseSql(text, {.estimates = true}));
  RETURN_IF_ERROR(sql::CheckView(*query));
  constexpr std::int64_t kLaterUs = 1'234'567'890'123'456;  // any other day and time of day
  ASSIGN_OR_RETURN(const auto later, sql::ParseSql(text, {.now_us = kLaterUs, .estimates = true}));
  if (sql::FingerprintOf(*later) != sql::FingerprintOf(*query)) {
    return InvalidArgument(
        "a view cannot depend on now(), because its rows are stored: use now() in queries on the "
        "view");
  }
  return query->bucket;
}

// Only a SELECT that is already stored may have standard names for its estimates.
Status CheckNewViewSql(const std::string& text) {
  ASSIGN_OR_RETURN(const auto query, sql::ParseSql(text, {}));
  return sql::CheckViewEstimates(*query);
}

// Returns the SELECT of a view with the definition of the event type that its FROM names, because
// the view outlives the events by which that name is found. Other SQL stays as it is.
StatusOr<std::string> WithTypesDefined(const CatalogCall& call, const std::string& text) {
  bool is_qualified = false;
  const auto note = [&](const sql::TableName& from) -> std::optional<sql::TypeTable> {
    is_qualified = from.is_qualified;
    return std::nullopt;
  };
  const auto query = sql::ParseSql(text, {.find_types = note});
  if (!query.ok() || !call.run_query) return text;
  const std::string& name = (*query)->bucket;
  const std::optional<BucketProperties> bucket = call.store()->FindBucket(name);
  if (name.empty() || (bucket && (is_qualified || !sql::YieldsToType(name, *bucket))) ||
      !call.store()->FindBucket(sql::kBucketOfEvents) ||
      !call.May(Right::kRead, sql::kBucketOfEvents)) {
    return text;
  }
  QueryCaller caller = QueryCallerOf(call);
  caller.checks_losses = false;
  ASSIGN_OR_RETURN(const QueryRows types, call.run_query(sql::kListTypesSql, {}, caller));
  if (types.is_partial) return ListIsPartial();
  const std::optional<sql::TypeTable> table =
      sql::TypeTableOf(name, sql::TypesIn(types.result.rows));
  if (!table) return text;
  std::string defined = sql::WithTypeTableDefined(*table, text);
  if (sql::ParseSql(defined, {}).ok()) return defined;
  return InvalidArgument(
      "a view with WITH cannot select FROM an event type: write FROM events WHERE type = '{}'",
      table->types[0]);
}

// Unlike CheckBucketOpen, it does not only advise a new bucket, which would hide an event type.
Status CheckViewSource(const CatalogCall& call, const std::string& source) {
  if (call.store()->FindBucket(source)) return CheckBucketOpen(call, source);
  return NotFound(
      "no bucket '{0}', and no event type of that name: create the bucket, or for a type without "
      "events write FROM events WHERE type = '{0}'",
      source);
}

void AddViewWarnings(const BucketStore& store, v1::View* view) {
  const std::optional<BucketProperties> source = store.FindBucket(view->bucket());
  if (!source) {
    view->add_warnings(
        fmt::format("view {} reads bucket {}, which does not exist", view->name(), view->bucket()));
  }
  const auto check = [&](const std::string& bucket, std::uint64_t ttl) {
    if (!IsTooShortForViews(ttl)) return;
    view->add_warnings(fmt::format(
        "view {0} may lose its rows: a view stores only whole hours, and bucket {1} has a ttl of "
        "{2}. Use at least 2h: carillon bucket set {1} --ttl 2h",
        view->name(), bucket, FormatTtl(ttl)));
  };
  if (source) check(view->bucket(), source->ttl_seconds);
  check(view->name(), view->ttl_seconds());
}

Status DescribeView(const BucketStore& store, std::string_view line, v1::View* view) {
  ASSIGN_OR_RETURN(const auto decoded, sql::DecodeView(line));
  view->set_name(decoded.first);
  view->set_sql(std::string(sql::WithoutVersionMark(decoded.second.sql)));
  view->set_since(decoded.second.since);
  const std::optional<BucketProperties> own = store.FindBucket(view->name());
  view->set_partly_removed(!own || IsClosed(*own));
  if (own) view->set_ttl_seconds(own->ttl_seconds);
  const auto query = sql::ParseSql(view->sql(), {.was_accepted = true});
  if (!query.ok()) {
    view->add_warnings(
        fmt::format("view {} cannot be computed: {}", view->name(), Message(query.status())));
    return OkStatus();
  }
  view->set_bucket((*query)->bucket);
  for (const sql::Output& output : (*query)->outputs) view->add_columns(output.name);
  AddViewWarnings(store, view);
  if (const std::string warning = sql::WarningOfOldRules(view->name(), decoded.second);
      !warning.empty()) {
    view->add_warnings(warning);
  } else if (!decoded.second.is_of_version_4) {
    view->add_warnings(fmt::format(
        "view {} may have rows from before Carillon 0.4.0, which corrected some results: to "
        "compute them again, remove the view and create it again",
        view->name()));
  }
  return OkStatus();
}

Status CountViewRows(BucketStore* store, const std::string& view, v1::ViewRows* kept) {
  if (!store->FindBucket(view)) return OkStatus();
  return ForEachPage(store, view, kEveryEpoch, {}, [&](const SecondsAnswer& page) {
    for (const Second& second : page.seconds) {
      bool has_hour = false;  // in one version or more
      bool has_day = false;
      for (const ChunkInfo& chunk : second.chunks) {
        if (chunk.key.type == kGapType) continue;
        has_hour = has_hour || WithoutTypeSuffix(chunk.key.type) == kHourType;
        has_day = has_day || WithoutTypeSuffix(chunk.key.type) == kDayType;
        kept->set_bytes(kept->bytes() + chunk.value_bytes);
      }
      if (has_day) kept->set_days(kept->days() + 1);
      if (!has_hour) continue;
      if (kept->hours() == 0) kept->set_from(second.epoch.value());
      kept->set_hours(kept->hours() + 1);
      kept->set_to(second.epoch.value() + kViewHour);
    }
    return OkStatus();
  });
}

// A definition can outlive its bucket, and somebody else may then create a bucket with that name.
// The admin of the view's source must not remove that bucket.
Status CheckMayRemoveRows(const CatalogCall& call, const std::string& view) {
  if (call.May(Right::kAdmin, view) || !call.store()->FindBucket(view)) return OkStatus();
  return ForEachPage(call.store(), view, kEveryEpoch, {}, [&](const SecondsAnswer& page) {
    const auto is_row = [](const ChunkInfo& chunk) {
      return chunk.key.cell.starts_with("view") && IsTypeOfViewRows(chunk.key.type);
    };
    for (const Second& second : page.seconds) {
      if (std::ranges::all_of(second.chunks, is_row)) continue;
      return Annotate(call.require(Right::kAdmin, view),
                      fmt::format("bucket {} holds events besides the view's rows", view));
    }
    return OkStatus();
  });
}

// Returns the chunks with a view's rows. FAILED_PRECONDITION: events of them have expired.
StatusOr<std::vector<ChunkKey>> ListRecomputableRows(BucketStore* store,
                                                     const MaintainedView& view) {
  ASSIGN_OR_RETURN(const StoredPieces stored, ListPieces(store, view, kEveryEpoch, false));
  if (stored.partial) return ListIsPartial();
  std::vector<ChunkKey> keys;
  std::optional<ViewPiece> oldest;
  for (const ViewPiece& piece : stored.pieces()) {
    std::ranges::move(stored.Replaced(piece), std::back_inserter(keys));
    if (piece.seconds == ViewPiece::kHour) oldest = std::min(piece, oldest.value_or(piece));
  }
  if (!oldest) return keys;
  if (oldest->start >= FirstWholeHour(store->FindBucket(view.bucket), store->NowSeconds())) {
    ASSIGN_OR_RETURN(const ListedSeconds events, ListEventSeconds(store, view, *oldest, false));
    if (events.partial) return ListIsPartial();
    if (!events.LacksSomeOf(stored.Of(*oldest).back().key)) return keys;
  }
  return FailedPrecondition(
      "view {0} has rows whose events have expired, and another SELECT would lose them: create a "
      "second view, or remove this one with carillon view remove {0}",
      view.name);
}

// What replacing a view does.
struct ViewReplacement {
  std::string line;                 // the definition afterwards
  std::vector<ChunkKey> rows = {};  // that are of no use to it
};

StatusOr<ViewReplacement> PlanReplacement(const CatalogCall& call, const Definition& old,
                                          const std::string& sql, const std::string& line) {
  if (!call.May(Right::kAdmin, old.name)) RETURN_IF_ERROR(RequireAdminOf(call, kViewKind, old));
  RETURN_IF_ERROR(CheckBucketOpen(call, old.name));
  RETURN_IF_ERROR(CheckMayRemoveRows(call, old.name));
  ASSIGN_OR_RETURN(const auto decoded, sql::DecodeView(old.line));
  if (sql::WithoutVersionMark(decoded.second.sql) == sql) return ViewReplacement{.line = old.line};
  RETURN_IF_ERROR(CheckNewViewSql(sql));
  ASSIGN_OR_RETURN(
      std::vector<ChunkKey> rows,
      ListRecomputableRows(call.store(),
                           {.name = old.name, .sql = decoded.second.sql, .bucket = old.bucket}));
  return ViewReplacement{.line = line, .rows = std::move(rows)};
}

// Stores the view, or replaces it. Returns its definition afterwards.
StatusOr<std::string> StoreView(const CatalogCall& call, const v1::CreateViewRequest& request,
                                const std::string& source, const std::string& line) {
  const std::string& name = request.name();
  const std::uint64_t ttl = request.has_ttl_seconds() ? request.ttl_seconds() : kDefaultViewTtl;
  std::optional<ViewReplacement> replacement;
  bool has_bucket = false;  // this call has created it
  const auto decide = [&](const Definitions& all,
                          std::uint64_t) -> StatusOr<std::optional<std::string>> {
    replacement.reset();
    const auto old = request.replace() ? all.by_name.find(name) : all.by_name.end();
    if (old == all.by_name.end()) RETURN_IF_ERROR(CheckRoomFor(kViewKind, all, name));
    if (all.by_name.contains(source)) {
      return InvalidArgument("{} is a view: a view must select FROM a bucket of events", source);
    }
    if (old != all.by_name.end()) {
      ASSIGN_OR_RETURN(replacement, PlanReplacement(call, old->second, request.sql(), line));
      return replacement->line == old->second.line ? std::nullopt : std::optional(line);
    }
    RETURN_IF_ERROR(CheckNewViewSql(request.sql()));
    if (has_bucket || !call.store()->FindBucket(name)) return line;
    return AlreadyExists("bucket {} exists: a view needs a name that no bucket has", name);
  };
  const auto prepare_bucket = [&] {
    if (replacement) return RemoveChunks(call.store(), name, replacement->rows);
    if (std::exchange(has_bucket, true)) return OkStatus();
    return call.host->CreateBucket(name,
                                   {.ttl_seconds = ttl, .max_chunk_bytes = kMaxChunkBytesLimit});
  };
  RETURN_IF_ERROR(StoreDefinition(call, kViewKind, name, decide, prepare_bucket));
  if (!replacement) return line;
  const std::optional<BucketProperties> own = call.store()->FindBucket(name);
  if (request.has_ttl_seconds() && own && own->ttl_seconds != ttl) {
    RETURN_IF_ERROR(call.host->SetBucket(name, {.ttl_seconds = ttl}));
  }
  return replacement->line;
}

// Whether another caller seems to be creating the view: its bucket comes before its definition.
bool IsBeingCreated(BucketStore* store, const std::string& name) {
  const std::optional<BucketProperties> bucket = store->FindBucket(name);
  return !bucket || bucket->max_chunk_bytes == kMaxChunkBytesLimit;
}

// As StoreView. If the bucket's name is taken, it waits a moment for the view of another caller.
StatusOr<std::string> StoreViewBesideOthers(const CatalogCall& call,
                                            const v1::CreateViewRequest& request,
                                            const std::string& source, const std::string& line) {
  constexpr int kMaxPauses = 10;
  constexpr auto kPause = std::chrono::milliseconds(100);
  for (int pauses = 0;; ++pauses) {
    const bool was_defined = ReadDefinitions(call.store(), kViewKind)
                                 .value_or(Definitions())
                                 .by_name.contains(request.name());
    StatusOr<std::string> stored = StoreView(call, request, source, line);
    if (stored.status().code() != StatusCode::kAlreadyExists || was_defined ||
        pauses == kMaxPauses || !IsBeingCreated(call.store(), request.name()) ||
        !call.host->Pause(kPause)) {
      return stored;
    }
  }
}

}  // namespace

const DefinitionKind kViewKind = {.type = kViewType,
                                  .bucket = kViewsBucket,
                                  .request_type = "",
                                  .limit = kMaxBuckets,
                                  .right_to_see = Right::kRead,
                                  .has_own_bucket = true,
                                  .summarize = SummarizeView};

bool IsTooShortForViews(std::uint64_t ttl_seconds) {
  return ttl_seconds != 0 && ttl_seconds < 2 * kViewHour;
}

Status CreateView(const CatalogCall& call, const v1::CreateViewRequest& request,
                  v1::CreateViewResponse* response) {
  const std::string& name = request.name();
  RETURN_IF_ERROR(CheckName("view", name));
  if (IsSystemBucket(name)) {
    return InvalidArgument("the name '{}' is reserved for a system bucket", name);
  }
  RETURN_IF_ERROR(Validate(BucketProperties{.ttl_seconds = request.ttl_seconds()}));
  RETURN_IF_ERROR(CheckSecond("since", request.since()));
  v1::CreateViewRequest resolved = request;
  ASSIGN_OR_RETURN(*resolved.mutable_sql(), WithTypesDefined(call, request.sql()));
  ASSIGN_OR_RETURN(const std::string source, CheckViewSql(resolved.sql()));
  if (!call.May(Right::kAdmin, name) || !call.May(Right::kAdmin, kViewsBucket)) {
    RETURN_IF_ERROR(call.require(Right::kAdmin, source));
  }
  RETURN_IF_ERROR(CheckViewSource(call, source));
  const std::string line = sql::EncodeView(
      name,
      {.sql = sql::SqlToStore(resolved.sql()), .since = request.since(), .is_of_version_4 = true});
  ASSIGN_OR_RETURN(const std::string stored, StoreViewBesideOthers(call, resolved, source, line));
  for (const std::string& warning : FindUnknownFields(call, request.sql())) {
    response->mutable_view()->add_warnings(warning);
  }
  v1::View* const view = response->mutable_view();
  RETURN_IF_ERROR(DescribeView(*call.store(), stored, view));
  if (request.since() != 0 && request.since() != view->since()) {
    view->add_warnings(fmt::format(
        "view {} keeps its start time and ignores the new one, because its SELECT is the same",
        name));
  }
  return OkStatus();
}

Status ListViews(const CatalogCall& call, const v1::ListViewsRequest& request,
                 v1::ListViewsResponse* response) {
  ASSIGN_OR_RETURN(const Definitions all, ReadDefinitions(call.store(), kViewKind));
  for (const Definition* one : VisibleDefinitions(call, kViewKind, all, request.bucket())) {
    RETURN_IF_ERROR(DescribeView(*call.store(), one->line, response->add_views()));
  }
  return OkStatus();
}

Status GetView(const CatalogCall& call, const v1::GetViewRequest& request,
               v1::GetViewResponse* response) {
  ASSIGN_OR_RETURN(const Definitions all, ReadDefinitions(call.store(), kViewKind));
  ASSIGN_OR_RETURN(const Definition* const one,
                   FindDefinition(call, kViewKind, all, request.name()));
  RETURN_IF_ERROR(DescribeView(*call.store(), one->line, response->mutable_view()));
  if (!request.status()) return OkStatus();
  v1::View* const view = response->mutable_view();
  Status counted = CountViewRows(call.store(), one->name, view->mutable_kept());
  if (!HasReason(counted, ErrorReason::kPartialList)) return counted;
  view->add_warnings("the count of the stored rows is too low: too few nodes answer");
  return OkStatus();
}

// The definition goes last, so that an interrupted removal can be repeated.
Status RemoveView(const CatalogCall& call, const v1::RemoveViewRequest& request,
                  v1::RemoveViewResponse* /*response*/) {
  return RemoveDefinition(call, kViewKind, request.name(), [&] {
    RETURN_IF_ERROR(CheckMayRemoveRows(call, request.name()));
    RETURN_IF_ERROR(CheckBucketUnused(call.store(), call.host->state()->tenants, request.name(),
                                      ViewRemoval::kYes));
    const Status removed = call.host->RemoveBucket(request.name());
    return removed.code() == StatusCode::kNotFound ? OkStatus() : removed;
  });
}

std::vector<std::string> ViewWarningsOf(const CatalogCall& call, const std::string& bucket) {
  v1::ListViewsResponse listed;
  (void)ListViews(call, {}, &listed);  // a warning is not worth failing a change that was made
  std::vector<std::string> warnings;
  for (const v1::View& view : listed.views()) {
    if (view.bucket() != bucket && view.name() != bucket) continue;
    warnings.insert(warnings.end(), view.warnings().begin(), view.warnings().end());
  }
  return warnings;
}

}  // namespace carillon
