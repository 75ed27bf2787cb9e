#include "server/query/run/query_state.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/chunk/chunk_codec.h"
#include "base/contains.h"
#include "base/model/expiry.h"

namespace carillon {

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
  // A dc without writers holds nothing back, as a writer that has gone does not.
  std::optional<Epoch> least_live;
  Epoch greatest;
  for (const auto& [dc, mark] : page.watermarks) {
    greatest = std::max(greatest, mark);
    if (!Contains(page.idle_dcs, dc)) least_live = std::min(least_live.value_or(mark), mark);
  }
  answer.complete_to = least_live.value_or(greatest);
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
      // A dictionary may come back, so its chunks are missing rather than undecodable.
      if (!events.ok() && value.ok() && DictionaryIdOf(value->view()) == 0) {
        if (undecodable++ == 0)
          first_undecodable = fmt::format("{}: {}", ToString(chunk.key), Message(events.status()));
        continue;
      }
      if (!events.ok()) {
        met_removal = value.status().code() == StatusCode::kNotFound;  // not its dictionary
        if (!request->allow_partial || met_removal) {
          return Annotate(events.status(), fmt::format("chunk {}", ToString(chunk.key)));
        }
        answer.partial = true;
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
