#include "server/query/run/query_state.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/chunk/chunk_codec.h"
#include "base/contains.h"
#include "base/model/epoch_set.h"
#include "base/model/expiry.h"
#include "base/model/shortfall.h"

namespace carillon {
namespace {

// The stored rows of a view outlast early removal, as they outlast the ttl.
std::optional<Shortfall> FindLossOf(const QueryState& state) {
  const sql::Query& source = *state.source;
  if (!state.request->checks_losses || source.bucket.empty()) return std::nullopt;
  const EpochRange range = state.SecondsToRead();
  BucketEdges edges = state.store->Edges(source.bucket);
  if (source.view.empty()) return FindLoss(source.bucket, edges, range);
  EpochSet rest;
  rest.Add(range);
  for (const EpochRange& one : state.summarized.ranges()) rest.Erase(one);
  const auto was_removed = [&](const EpochRange& one) { return edges.WasRemovedEarly(one); };
  if (std::ranges::none_of(rest.ranges(), was_removed)) edges.removed_before = Epoch();
  if (auto loss = FindLoss(source.bucket, edges, range)) return loss;
  return FindLoss(source.view, state.store->Edges(source.view), range);
}

}  // namespace

StatusOr<SharedBytes> QueryInput::AwaitValue(ValueStream* values) const {
  constexpr auto kNoticeable = std::chrono::milliseconds(10);  // a trace keeps every wait
  const Instant began = store->clock().Now();
  StatusOr<SharedBytes> value = values->Next();
  const Instant ended = store->clock().Now();
  if (request->waits && ended - began >= kNoticeable) request->waits("chunks", began, ended);
  return value;
}

QueryState::QueryState(QueryInput input) : QueryInput(std::move(input)), opener(store) {
  ClearPartial();
}

Status QueryState::CheckCancelled() const {
  return cancelled->load() ? Cancelled("the query was cancelled") : OkStatus();
}

void QueryState::ReportProgress() const {
  if (on_progress) on_progress(answer.progress);
}

EpochRange QueryState::SecondsToRead() const {
  EpochRange all = sql::SecondsOf(source->times);
  all.limit = std::min(all.limit, Epoch(now + kDaySeconds));
  all.first = std::max(all.first, Epoch(request->since.value_or(0)));
  const bool is_open = source->times.has_first() && source->times.limit == sql::TimeRange().limit;
  if (request->as_of && is_open && source->view.empty() && all.first < Epoch(*request->as_of)) {
    all.limit = std::min(all.limit, Epoch(*request->as_of));
  }
  return all;
}

bool QueryState::WantsNewest() const {
  return !source->groups && source->limit != sql::Query::kNoLimit && !source->order.empty() &&
         source->order[0].descending && source->order[0].value.op == sql::Op::kSlot &&
         source->columns[source->order[0].value.slot].source == sql::Column::Source::kTime;
}

bool QueryState::HasEnough() const {
  return !source->groups && source->wanted_rows() <= partial->rows();
}

StatusOr<SecondsAnswer> QueryState::ListPage(const EpochRange& range, std::uint32_t max_chunks,
                                             const std::string& types) const {
  return RetryPartialList([&] {
    return store->ListSeconds(source->bucket, range,
                              {.type = types,
                               .takes_partial = true,
                               .allow_partial = request->allow_partial,
                               .max_chunks = max_chunks});
  });
}

// A later list may call a second complete that was read before it was.
void QueryState::NoteCompleteness(const SecondsAnswer& page) {
  answer.partial = answer.partial || page.partial;
  if (answer.complete_to || page.watermarks.empty()) return;
  answer.complete_to = Epoch(SealedOf(page.watermarks, page.idle_dcs).limit.value() - 1);
}

Status QueryState::ReadWatermark(const EpochRange& range) {
  const std::uint64_t last = range.limit.value() - 1;
  ASSIGN_OR_RETURN(const SecondsAnswer page, ListPage(EpochsFrom(last, last + 1)));
  NoteCompleteness(page);
  return OkStatus();
}

Status QueryState::FetchAndCompute(const std::vector<ChunkInfo>& chunks) {
  constexpr std::size_t kAtOnce = 1000;
  sql::Scan scan(source, partial.get());
  for (std::size_t first = 0; first < chunks.size(); first += kAtOnce) {
    const std::vector<ChunkInfo> some(
        chunks.begin() + static_cast<std::ptrdiff_t>(first),
        chunks.begin() + static_cast<std::ptrdiff_t>(std::min(first + kAtOnce, chunks.size())));
    const auto values = store->GetChunks(source->bucket, some);
    for (const ChunkInfo& chunk : some) {
      RETURN_IF_ERROR(CheckCancelled());
      const StatusOr<SharedBytes> value = AwaitValue(values.get());
      // Not repeated, as after a deletion: the next attempt would meet the next second's expiry.
      if (SaysExpired(value.status())) {
        met_expiry = true;
        continue;
      }
      const StatusOr<Bytes> events = value.ok()
                                         ? opener.Open(source->bucket, chunk.key, value->view())
                                         : StatusOr<Bytes>(value.status());
      if (!events.ok()) {
        met_removal = value.status().code() == StatusCode::kNotFound;  // not its dictionary
        const Status& error = events.status();
        const bool is_of_data = IsLastingDamage(error) || error.code() == StatusCode::kUnavailable;
        if (met_removal || !(is_of_data || request->allow_partial)) {
          return Annotate(error, fmt::format("chunk {}", ToString(chunk.key)));
        }
        // A dictionary may come back, so its chunks are unreadable rather than undecodable.
        const bool is_undecodable = value.ok() && DictionaryIdOf(value->view()) == 0;
        Shortfall shortfall = (is_undecodable ? ShortfallOfDecoding : ShortfallOfChunk)(
            source->bucket, chunk.key, error);
        if (!request->allow_partial && !request->takes_partial) return shortfall.Refusal();
        if (unreadable_chunks++ == 0) first_unreadable = std::move(shortfall);
        continue;
      }
      ++answer.progress.read.chunks;
      answer.progress.read.bytes += value->size();
      explanation.fetched_bytes += value->size();
      RETURN_IF_ERROR(scan.Add(chunk.key, *events));
    }
  }
  answer.progress.read.events += scan.counts().events;
  answer.progress.read.unreadable += scan.counts().unreadable;
  return OkStatus();
}

Status QueryState::ListAndCompute(std::set<ChunkKey> keys) {
  EpochSet seconds;
  for (const ChunkKey& key : keys) seconds.Add(EpochsOfHour(key.epoch.value() / kHourSeconds));
  std::vector<ChunkInfo> entries;
  for (const EpochRange& range : seconds.ranges()) {
    for (std::optional<Epoch> from = range.first; from && !keys.empty();) {
      ASSIGN_OR_RETURN(const SecondsAnswer page, ListPage({.first = *from, .limit = range.limit}));
      answer.partial = answer.partial || page.partial;
      for (const Second& second : page.seconds) {
        for (const ChunkInfo& chunk : second.chunks) {
          if (keys.erase(chunk.key) > 0) entries.push_back(chunk);
        }
      }
      from = page.next_from;
    }
  }
  RETURN_IF_ERROR(FetchAndCompute(entries));
  // These are no longer listed. Their errors say whether they have expired, or were deleted.
  entries.clear();
  for (const ChunkKey& key : keys) entries.push_back({.key = key});
  return FetchAndCompute(entries);
}

Status QueryState::CheckLossAhead() const {
  if (request->allow_partial || request->takes_partial || !source->view.empty()) return OkStatus();
  const std::optional<Shortfall> loss = FindLossOf(*this);
  return loss && source->explain == sql::Explain::kNo ? loss->Refusal() : OkStatus();
}

Status QueryState::CheckWhole() {
  std::vector<Shortfall> shortfalls;
  if (answer.partial) {
    EpochRange range = SecondsToRead();
    if (range.limit.value() > now) range.limit = kEveryEpoch.limit;
    shortfalls.push_back(ShortfallOfReplicas(source->bucket, range));
  }
  if (std::optional<Shortfall> loss = FindLossOf(*this)) shortfalls.push_back(*std::move(loss));
  if (unreadable_chunks > 0) shortfalls.push_back(first_unreadable);
  if (view_gap) shortfalls.push_back(*view_gap);
  const auto missing = std::ranges::find_if(request->missing_writers, [&](const Shortfall& one) {
    const EpochRange range = SecondsToRead();
    return one.bucket == source->bucket &&
           std::max(one.seconds.first, range.first) < std::min(one.seconds.limit, range.limit);
  });
  if (missing != request->missing_writers.end()) shortfalls.push_back(*missing);
  for (const Shortfall& shortfall : shortfalls) {
    if (!request->allow_partial && !request->takes_partial) return shortfall.Refusal();
    answer.partial = true;
    answer.warnings.push_back(shortfall.Describe());
  }
  return OkStatus();
}

Status ReadInTurn(const EpochRange& range, std::initializer_list<SecondsReader*> readers) {
  EpochSet left;
  left.Add(range);
  for (SecondsReader* const reader : readers) {
    for (const EpochRange& one : std::exchange(left, {}).ranges()) {
      ASSIGN_OR_RETURN(const EpochSet unanswered, reader->Read(one));
      left.Add(unanswered);
    }
  }
  CHECK(left.empty());
  return OkStatus();
}

}  // namespace carillon
