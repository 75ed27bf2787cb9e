#include "server/query/run/query_run.h"

#include <algorithm>
#include <functional>
#include <thread>
#include <utility>

#include "base/contains.h"
#include "base/hash.h"
#include "base/time/event_time.h"
#include "feed/documents.h"
#include "ring/changes/bucket_change.h"
#include "server/node/node_view.h"
#include "server/query/counts/count_index.h"
#include "server/query/views/view_checker.h"

namespace carillon {
namespace {

// What is read first where the newest rows are wanted.
constexpr std::uint64_t kFirstWindowSeconds = 32;
constexpr std::size_t kFirstChunks = 64;
constexpr std::uint64_t kChunksBeforeHours = 256;     // then the rest is asked for by hours
constexpr std::uint64_t kFirstBytes = 1 << 20;        // of values, where any rows will do
constexpr std::uint64_t kMaxBytesAtOnce = 128 << 20;  // of values
// A longer window is halved if it has more chunks than were listed so far, within these bounds.
constexpr std::uint64_t kLeastOfWindow = 1'000;
constexpr std::uint64_t kMostOfWindow = 10'000;
constexpr std::size_t kChunksAtOnce = 20'000;  // pages are collected up to so many
// A shorter range is listed without a look at the tokens.
constexpr std::uint64_t kLeastSecondsOfHours = 600;
constexpr std::uint64_t kMaxHoursAtOnce = 256;  // each keeps a file open
constexpr std::uint64_t kEventsAtOnce = 50'000'000;

// Takes the chunks out that are of `epoch` or later. Chunks are by epoch.
std::vector<ChunkInfo> TakeFrom(std::uint64_t epoch, std::vector<ChunkInfo>* chunks) {
  const auto first = std::find_if(chunks->begin(), chunks->end(), [&](const ChunkInfo& chunk) {
    return chunk.key.epoch.value() >= epoch;
  });
  std::vector<ChunkInfo> taken(first, chunks->end());
  chunks->erase(first, chunks->end());
  return taken;
}

NodeContext ContextOfQuery(NodeContext parts, CancelFlag cancelled) {
  parts.limits =
      LimitsOfQuery(parts.limits, [cancelled = std::move(cancelled)] { return cancelled->load(); });
  return parts;
}

}  // namespace

std::optional<Member> FirstReplicaOf(const NodeContext& parts, const std::string& bucket,
                                     const ChunkKey& key) {
  if (parts.node->state()->FindBucket(bucket) == nullptr) return std::nullopt;
  const ChunkOwners places = parts.store->Owners();
  const std::size_t first = places.Of(bucket, key);
  if (first == ChunkOwners::kNobody) return std::nullopt;
  return places.MemberOf(first);
}

QueryRun::QueryRun(const NodeContext& parts, QueryRequest order, CancelFlag cancelled,
                   QueryService::Progress progress)
    : parts_(ContextOfQuery(parts, cancelled)),
      node_budget_(parts.limits.budget),
      time_({.now = parts.clock->Now(), .wall = parts.clock->WallNow()}),
      now_us_(std::chrono::duration_cast<std::chrono::microseconds>(time_.wall.time_since_epoch())
                  .count()),
      order_(std::move(order)),
      cancelled_(std::move(cancelled)),
      progress_(std::move(progress)),
      opener_(parts.store) {}

Status QueryRun::CheckCancelled() const {
  return cancelled_->load() ? Cancelled("the query was cancelled") : OkStatus();
}

// While a node is down, a list is partial if a fallback hands a partition over meanwhile
// (ManifestReads). A list that begins afterwards is whole. Partitions are handed over in bursts.
template <typename List>
auto QueryRun::UntilWhole(const List& list) const {
  constexpr auto kLongestPause = std::chrono::milliseconds(160);
  for (auto pause = std::chrono::milliseconds(10);; pause *= 2) {
    auto listed = list();
    if (!listed.ok() || !listed->partial || !can_be_whole_ || answer_.partial ||
        pause > kLongestPause || cancelled_->load()) {
      return listed;
    }
    std::this_thread::sleep_for(pause);
  }
}

StatusOr<SecondsAnswer> QueryRun::ListPage(const EpochRange& range,
                                           std::uint32_t max_chunks) const {
  constexpr char kWhat[] = "the list of seconds";
  const Instant began = parts_.clock->Now();
  if (order_.waits) order_.waits(kWhat, began, std::nullopt);
  auto page = UntilWhole([&] {
    return parts_.store->ListSeconds(
        source_->bucket, range, {.allow_partial = order_.allow_partial, .max_chunks = max_chunks});
  });
  if (order_.waits) order_.waits(kWhat, began, parts_.clock->Now());
  return page;
}

Status QueryRun::Plan() {
  query_ = order_.plan;
  shared_sql_ = order_.shared_sql;
  if (query_ == nullptr) {
    ASSIGN_OR_RETURN(query_, sql::ParseSql(order_.sql, {.now_us = now_us_,
                                                        .parameters = order_.parameters,
                                                        .views = &views_,
                                                        .type_table = order_.type_table.get(),
                                                        .was_accepted = maintains_view_}));
    const std::string& view = sql::SourceOf(*query_).view;
    shared_sql_ = view.empty() ? order_.sql : views_.at(view).sql;
  }
  source_ = &sql::SourceOf(*query_);
  shared_query_ = query_;
  if (!source_->view.empty()) {
    ASSIGN_OR_RETURN(shared_query_,
                     sql::ParseSql(shared_sql_, {.now_us = now_us_, .was_accepted = true}));
  }
  partial_ = std::make_unique<sql::Partial>(source_, parts_.limits);
  newest_first_ =
      !source_->groups && source_->limit != sql::Query::kNoLimit && !source_->order.empty() &&
      source_->order[0].descending && source_->order[0].value.op == sql::Op::kSlot &&
      source_->columns[source_->order[0].value.slot].source == sql::Column::Source::kTime;
  std::unique_ptr<ClusterView> view;
  parts_.node->Look(
      [&](const Node& node) { view = std::make_unique<ClusterView>(ViewOf(node, time_.now, 0)); });
  if (source_->bucket.empty()) return OkStatus();
  if (order_.may_read) {
    RETURN_IF_ERROR(order_.may_read(source_->bucket, source_->view));
  }
  const auto bucket = view->state->buckets.find(source_->bucket);
  if (bucket == view->state->buckets.end()) {
    return NotFound("no bucket '{}': carillon bucket list shows the buckets", source_->bucket);
  }
  if (!source_->times.has_first() && !order_.all && !order_.since) {
    return InvalidArgument(
        "the query has no lower time bound and would read all of '{}': add WHERE time > now() - "
        "interval '1 hour', or allow a full scan (--all, or \"all\": true)",
        source_->bucket);
  }
  const auto down = std::ranges::count_if(view->health, std::not_fn(IsWell));
  can_be_whole_ = std::cmp_less(down, bucket->second.AcksWanted());
  places_ = std::make_unique<ChunkOwners>(*view, parts_.self);
  return OkStatus();
}

// No second that was not read yet can change the answer.
bool QueryRun::HasEnough() const {
  return !source_->groups && source_->wanted_rows() <= partial_->rows();
}

EpochRange QueryRun::SecondsToRead() const {
  EpochRange all = sql::SecondsOf(source_->times);
  const std::uint64_t now = WallSeconds(time_.wall);
  all.limit = std::min(all.limit, Epoch(now + kDaySeconds));
  all.first = std::max(all.first, Epoch(order_.since.value_or(0)));
  return all;
}

Status QueryRun::ReadAll() {
  const EpochRange all = SecondsToRead();
  if (all.first >= all.limit) return OkStatus();
  if (!source_->view.empty()) return ReadView(all);
  if (newest_first_) return ReadNewest(all);
  return BlockCounter::CanAnswer(*source_) ? ReadCounts(all) : ReadHours(all);
}

// The last seconds are often enough.
Status QueryRun::ReadNewest(const EpochRange& all) {
  EpochRange left = all;
  RETURN_IF_ERROR(ReadWindows(&left, kChunksBeforeHours));
  if (left.first >= left.limit || HasEnough()) return OkStatus();
  // An hour that is read in part must be listed to its start. For an hour that is over, and so has
  // a stamp as a rule, it costs less to begin again.
  const std::uint64_t now = WallSeconds(time_.wall);
  if (left.limit.value() > now / kHourSeconds * kHourSeconds) return ReadHours(left);
  partial_ = std::make_unique<sql::Partial>(source_, parts_.limits);
  answer_.progress = {};
  undecodable_ = 0;
  return ReadHours(all);
}

// Windows grow over time with few chunks. One that turns out to have many is halved, until its last
// seconds are found. Ends once `most_listed` chunks were listed; `left` has the rest.
Status QueryRun::ReadWindows(EpochRange* left, std::uint64_t most_listed) {
  const EpochRange all = *left;
  const std::uint64_t now = WallSeconds(time_.wall);
  std::uint64_t limit = all.limit.value();
  std::uint64_t size = kFirstWindowSeconds;
  std::uint64_t crowded_from = kMaxEpoch;  // many chunks lie between it and `limit`
  while (limit > all.first.value() && !HasEnough() && explanation_.chunks < most_listed) {
    RETURN_IF_ERROR(CheckCancelled());
    const std::uint64_t end = std::min(limit, now);
    if (crowded_from < end) size = std::max((end - crowded_from) / 2, kFirstWindowSeconds);
    const EpochRange window =
        EpochsFrom(std::max(end - std::min(end, size), all.first.value()), limit);
    const std::uint64_t listed = explanation_.chunks;
    const std::uint64_t most = std::clamp(listed, kLeastOfWindow, kMostOfWindow);
    const bool may_halve = size > kFirstWindowSeconds;
    ASSIGN_OR_RETURN(SecondsAnswer page,
                     ListPage(window, may_halve ? static_cast<std::uint32_t>(most) : 0));
    if (page.next_from && may_halve) {
      crowded_from = window.first.value();
      size = kFirstWindowSeconds;  // if the window has only seconds to come
      continue;
    }
    RETURN_IF_ERROR(Read(window, std::move(page)));
    limit = window.first.value();
    left->limit = window.first;
    if (explanation_.chunks - listed < most / 4) {
      size *= 4;
    } else {
      crowded_from = kMaxEpoch;
    }
  }
  return OkStatus();
}

// It comes before tokens and blocks: these then have every second that it calls complete.
Status QueryRun::ReadWatermark(const EpochRange& range) {
  const std::uint64_t last = range.limit.value() - 1;
  ASSIGN_OR_RETURN(const SecondsAnswer page, ListPage(EpochsFrom(last, last + 1)));
  NoteCompleteness(page);
  return OkStatus();
}

// The hours of `range` that have chunks, ascending. nullopt: the range must be listed.
StatusOr<std::optional<std::vector<AskedHour>>> QueryRun::ListHours(const EpochRange& range) {
  // Any first rows will do, and a list finds them sooner.
  const bool stops_early =
      !source_->groups && source_->order.empty() && source_->limit != sql::Query::kNoLimit;
  if (stops_early || source_->explain == sql::Explain::kPlan ||
      range.limit.value() - range.first.value() < kLeastSecondsOfHours) {
    return std::nullopt;
  }
  if (!answer_.complete_to) RETURN_IF_ERROR(ReadWatermark(range));
  if (!parts_.store->IsUpgraded()) return std::nullopt;
  const StatusOr<HoursAnswer> read = parts_.tokens->Read(source_->bucket, range);
  if (!read.ok() || read->partial) return std::nullopt;  // the list reports why
  std::vector<AskedHour> hours;
  for (const auto& [hour, token] : read->tokens) hours.push_back({.hour = hour, .token = token});
  return hours;
}

// Ever more hours at once, from the newest if the newest rows are wanted.
Status QueryRun::ReadHours(const EpochRange& range) {
  const ChunkOwners::Shares members = places_->SharesOf(source_->bucket);
  if (members.empty()) return ReadListed(range);
  ASSIGN_OR_RETURN(const auto hours, ListHours(range));
  if (!hours || hours->empty()) return ReadListed(range);
  std::span<const AskedHour> left = *hours;
  EpochRange unread = range;
  std::uint64_t at_once = newest_first_ ? 1 : 3;
  while (!left.empty() && !(newest_first_ && HasEnough())) {
    RETURN_IF_ERROR(CheckCancelled());
    const std::size_t count = std::min<std::size_t>(at_once, left.size());
    const std::span<const AskedHour> batch = newest_first_ ? left.last(count) : left.first(count);
    left = newest_first_ ? left.first(left.size() - count) : left.subspan(count);
    EpochRange seconds = unread;
    if (!left.empty() && newest_first_) {
      seconds.first = unread.limit = EpochsOfHour(batch.front().hour).first;
    } else if (!left.empty()) {
      seconds.limit = unread.first = EpochsOfHour(batch.back().hour).limit;
    }
    const std::uint64_t before = answer_.progress.listed_events;
    const Status status = ReadBatch(seconds, batch, members);
    unlisted_.clear();
    RETURN_IF_ERROR(status);
    if (progress_) progress_(answer_.progress);
    const std::uint64_t of_hour = (answer_.progress.listed_events - before) / count + 1;
    at_once = std::clamp<std::uint64_t>(kEventsAtOnce / of_hour, 1,
                                        std::min(at_once * 8, kMaxHoursAtOnce));
  }
  return OkStatus();
}

// Members compute the hours whose stamps match. The rest of `range` is listed, also its hours
// without a token: only a list reports that a disk with their events was lost.
Status QueryRun::ReadBatch(const EpochRange& range, std::span<const AskedHour> hours,
                           const ChunkOwners::Shares& members) {
  const std::optional<BucketProperties> bucket = parts_.store->FindBucket(source_->bucket);
  const EpochRange wanted = sql::SecondsOf(source_->times);
  std::vector<AskedHour> asked;
  for (const AskedHour& hour : hours) {
    if (!bucket || IsClosed(*bucket)) break;
    // A member computes all that the query wants of an hour, so none of it may lie outside `range`.
    const EpochRange seconds = EpochsOfHour(hour.hour);
    if (std::max(seconds.first, wanted.first) < range.first ||
        std::min(seconds.limit, wanted.limit) > range.limit) {
      continue;
    }
    // A list hides what is older than the ttl, also if it was written with a longer one.
    const std::uint64_t expires_at = hour.hour * kHourSeconds + bucket->ttl_seconds;
    if (bucket->ttl_seconds == 0 || OutlastsQuery(expires_at, WallSeconds(time_.wall))) {
      asked.push_back(hour);
    }
  }
  if (!asked.empty()) RETURN_IF_ERROR(ComputeHours(asked, members));
  EpochSet to_list;
  to_list.Add(range);
  for (const auto& [hour, done] : unlisted_) {
    to_list.Erase(EpochsOfHour(hour));
    ++explanation_.unlisted;
  }
  for (const EpochRange& one : to_list.ranges()) RETURN_IF_ERROR(ReadListed(one));
  return OkStatus();
}

Status QueryRun::ReadListed(EpochRange range) {
  // Rows that members have computed of the batch may be older than those of the range.
  const bool may_stop = newest_first_ && unlisted_.empty();
  return may_stop ? ReadWindows(&range, UINT64_MAX) : Read(range);
}

// Blocks of counts, and the lists of the rest.
Status QueryRun::ReadCounts(const EpochRange& all) {
  RETURN_IF_ERROR(ReadWatermark(all));
  const std::uint64_t last = all.limit.value() - 1;
  EpochRange whole = all;  // without the seconds that the range of time cuts
  const auto start_of = [](Epoch epoch) {
    return static_cast<std::int64_t>(epoch.value()) * kSecondUs;
  };
  if (start_of(all.first) < source_->times.first) whole.first = Epoch(all.first.value() + 1);
  if (start_of(all.limit) > source_->times.limit) whole.limit = std::max(whole.first, Epoch(last));
  BlockCounter counter(source_, partial_.get());
  ASSIGN_OR_RETURN(EpochSet left, parts_.counts->Read(source_->bucket, whole, &counter, [this] {
    if (progress_) progress_(answer_.progress);
    return CheckCancelled();
  }));
  explanation_.summed = counter.events();
  answer_.progress.listed_events += counter.events();
  left.Add({.first = all.first, .limit = whole.first});
  left.Add({.first = whole.limit, .limit = all.limit});
  for (const EpochRange& range : left.ranges()) RETURN_IF_ERROR(ReadHours(range));
  return OkStatus();
}

// Of the first list: later ones may call a second complete that was read before it was.
void QueryRun::NoteCompleteness(const SecondsAnswer& page) {
  answer_.partial = answer_.partial || page.partial;
  if (answer_.complete_to || page.watermarks.empty()) return;
  // A dc without writers holds nothing back, as a writer that has gone does not.
  std::optional<Epoch> least_live;
  Epoch greatest;
  for (const auto& [dc, mark] : page.watermarks) {
    greatest = std::max(greatest, mark);
    if (!Contains(page.idle_dcs, dc)) least_live = std::min(least_live.value_or(mark), mark);
  }
  answer_.complete_to = least_live.value_or(greatest);
}

// Hours and days that are kept, and the events of the rest.
Status QueryRun::ReadView(const EpochRange& range) {
  const MaintainedView view{.name = source_->view, .sql = shared_sql_, .bucket = source_->bucket};
  // Hours before the range are left out by the query, if no group has events of two days.
  const auto find_cover = [&] {
    return parts_.view_checker->CoverOf(view, range, sql::GroupsWithinDays(*source_),
                                        order_.allow_partial);
  };
  ASSIGN_OR_RETURN(const ViewChecker::Cover cover, UntilWhole(find_cover));
  answer_.partial = cover.partial;
  kept_ = std::make_unique<StoredGroups>(parts_, source_->view, query_.get(), cancelled_);
  const Status status = kept_->Read(cover.kept, partial_.get());
  met_removal_ = status.code() == StatusCode::kNotFound;
  RETURN_IF_ERROR(status);
  explanation_.kept += cover.kept.size();
  for (const EpochRange& missing : cover.missing) RETURN_IF_ERROR(Read(missing));
  return OkStatus();
}

// Events that are deleted between the list and their turn make it begin anew: what was computed is
// in memory, so the next time is shorter.
template <typename Attempt>
auto QueryRun::UntilNothingIsRemoved(const Attempt& attempt) {
  constexpr int kMaxAttempts = 50;
  for (int attempts = 1;; ++attempts) {
    met_removal_ = false;
    answer_ = {};
    explanation_ = {};
    listed_ = {};
    skipped_.clear();
    undecodable_ = 0;
    kept_.reset();
    auto result = attempt();
    if (result.ok() || !met_removal_ || attempts == kMaxAttempts) return result;
  }
}

StatusOr<QueryRun::Part> QueryRun::MakePart(const EpochRange& range) {
  maintains_view_ = true;
  return UntilNothingIsRemoved([&]() -> StatusOr<Part> {
    RETURN_IF_ERROR(Plan());
    RETURN_IF_ERROR(Read(range));
    // A stored part has no warnings.
    if (undecodable_ > 0) return DataLoss("chunk {}", first_undecodable_);
    listed_.partial = answer_.partial;
    return Part{.partial = EncodeForCluster(parts_, sql::Encoding::kSmall, partial_.get()),
                .listed = listed_};
  });
}

StatusOr<Bytes> QueryRun::MergeParts(const std::string& view, const std::vector<ChunkInfo>& kept) {
  maintains_view_ = true;
  RETURN_IF_ERROR(Plan());
  RETURN_IF_ERROR(StoredGroups(parts_, view, query_.get(), cancelled_).Merge(kept, partial_.get()));
  return EncodeForCluster(parts_, sql::Encoding::kSmall, partial_.get());
}

StatusOr<QueryAnswer> QueryRun::Answer() {
  return UntilNothingIsRemoved([this] { return AnswerOnce(); });
}

StatusOr<QueryAnswer> QueryRun::AnswerOnce() {
  ASSIGN_OR_RETURN(const auto definitions, parts_.views->Read({}, order_.allow_partial));
  views_ = ViewsOf(*definitions);
  RETURN_IF_ERROR(Plan());
  if (source_->bucket.empty()) {  // SELECT 1
    RETURN_IF_ERROR(partial_->Add({}, {}));
  } else {
    RETURN_IF_ERROR(ReadAll());
  }
  if (source_->explain != sql::Explain::kNo) {
    answer_.result = explanation_.Tell(*source_);
    return std::move(answer_);
  }
  const sql::Finished finished = kept_ ? kept_->finished() : sql::Finished();
  {
    const ComputeTurns::Turn turn(parts_.computer->turns());
    ASSIGN_OR_RETURN(answer_.result, sql::Finish(*query_, *partial_, parts_.limits, finished));
  }
  WarnOfUnknownFields();
  WarnOfExpiredRange();
  if (undecodable_ > 0) {
    answer_.warnings.push_back(
        fmt::format("skipped {} that cannot be decoded as events, such as {}",
                    undecodable_ == 1 ? "1 chunk" : fmt::format("{} chunks", undecodable_),
                    first_undecodable_));
  }
  return std::move(answer_);
}

Status QueryRun::Read(const EpochRange& range, std::optional<SecondsAnswer> first_page) {
  const bool in_order = source_->order.empty();
  const bool from_end = newest_first_ && unlisted_.empty();
  std::optional<Epoch> from = range.first;
  Chunks chunks;
  while (from) {
    ASSIGN_OR_RETURN(const SecondsAnswer page,
                     first_page ? *std::exchange(first_page, std::nullopt)
                                : ListPage({.first = *from, .limit = range.limit}));
    NoteCompleteness(page);
    RETURN_IF_ERROR(Count(page.seconds, &chunks));
    from = page.next_from;
    const bool stops_early = in_order && !source_->groups;
    if (from_end || (from && !stops_early && chunks.size() < kChunksAtOnce)) continue;
    // The last minute of a page is computed with the rest of it, which the next page has.
    Chunks rest;
    if (page.next_from) rest = TakeFrom(page.next_from->value() / 60 * 60, &chunks);
    RETURN_IF_ERROR(ComputeInOrder(chunks));
    chunks = std::move(rest);
    if (in_order && HasEnough()) break;
  }
  return from_end ? ComputeNewest(std::move(chunks)) : OkStatus();
}

// Not all at once: the first rows may be enough, and members of version 0.2 finish a share that is
// cancelled. Minutes stay whole: parts are kept of them.
Status QueryRun::ComputeInOrder(const Chunks& chunks) {
  const auto minute = [&](std::size_t i) { return chunks[i].key.epoch.value() / 60; };
  const bool in_order = source_->order.empty();
  std::uint64_t at_once = in_order && !source_->groups ? kFirstBytes : kMaxBytesAtOnce;
  for (std::size_t first = 0, limit = 0; first < chunks.size(); first = limit) {
    RETURN_IF_ERROR(CheckCancelled());
    if (in_order && HasEnough()) return OkStatus();
    std::uint64_t bytes = 0;
    while (limit < chunks.size() && (bytes < at_once || minute(limit) == minute(limit - 1))) {
      bytes += chunks[limit++].value_bytes;
    }
    RETURN_IF_ERROR(Compute({chunks.begin() + static_cast<std::ptrdiff_t>(first),
                             chunks.begin() + static_cast<std::ptrdiff_t>(limit)}));
    if (progress_) progress_(answer_.progress);
    at_once = std::min(at_once * 4, kMaxBytesAtOnce);
  }
  return OkStatus();
}

// From the end, ever more at once, until there are enough rows.
Status QueryRun::ComputeNewest(Chunks chunks) {
  std::size_t some = 0;
  for (std::uint64_t events = 0;
       some < std::min(chunks.size(), kFirstChunks) && events <= source_->wanted_rows();) {
    events += chunks[chunks.size() - ++some].events;
  }
  // So many were not enough, and each round decodes the columns of its blocks anew.
  some = std::max<std::size_t>(some, answer_.progress.read.chunks * 4);
  for (; !chunks.empty() && !HasEnough(); some *= 8) {
    const std::size_t first = chunks.size() - std::min(some, chunks.size());
    RETURN_IF_ERROR(Compute(TakeFrom(chunks[first].key.epoch.value(), &chunks)));
    if (progress_) progress_(answer_.progress);
  }
  return OkStatus();
}

// What the lists themselves answer is not read.
Status QueryRun::Count(const std::vector<Second>& seconds, Chunks* to_read) {
  sql::Scan scan(source_, partial_.get());
  const bool counts_only = sql::CountsOnly(*source_);
  for (const Second& second : seconds) {
    const auto begin = static_cast<std::int64_t>(second.epoch.value()) * kSecondUs;
    const bool is_whole =
        begin >= source_->times.first && begin + kSecondUs <= source_->times.limit;
    ++explanation_.seconds;
    listed_.Add(second);
    explanation_.chunks += second.chunks.size();
    for (const ChunkInfo& chunk : second.chunks) {
      answer_.progress.listed_events += chunk.events;
      if (!sql::MayCount(*source_, chunk.key)) {
        ++explanation_.passed_over;
        skipped_.try_emplace(chunk.key.type, chunk);
        RETURN_IF_ERROR(scan.Add(chunk.key, {}));  // counts the warnings about its key
      } else if (counts_only && is_whole && !LacksCount(chunk)) {
        ++explanation_.counted;
        RETURN_IF_ERROR(scan.AddCount(chunk.key, chunk.events));
      } else {
        to_read->push_back(chunk);
      }
    }
  }
  return OkStatus();
}

}  // namespace carillon
