// How a ViewErasure finds the values that a deletion would leave in a view.
#include <algorithm>
#include <map>
#include <memory>
#include <ranges>
#include <utility>

#include "base/model/expiry.h"
#include "query/events/event_filter.h"
#include "server/query/views/view_erasure.h"

namespace carillon {
namespace {

// With more, every value of the view counts as one of the deleted events.
constexpr std::size_t kMaxDeletedValues = 1'000'000;

struct DeletedValues {
  std::set<ViewRows::Value> values;
  bool has_all = false;
  std::set<std::uint64_t> hours;  // that the deletion changes, by their first second
};
// The first and the last second of the stored hours that have a value.
using HeldValues = std::map<ViewRows::Value, EpochRange>;

// Reads the values of one view from the events of its bucket.
class EventValues {
 public:
  EventValues(BucketStore* store, const DeletionRequest& request, const ViewRows& rows,
              const std::function<bool()>& is_stopping)
      : store_(store), request_(request), rows_(rows), is_stopping_(is_stopping), opener_(store) {}

  StatusOr<DeletedValues> FindDeleted(const SearchChunks& search) {
    DeletedValues found;
    const auto add = [&found](const ViewRows::Value& value) {
      found.has_all = found.has_all || found.values.size() == kMaxDeletedValues;
      if (!found.has_all) found.values.insert(value);
    };
    rows_.ForEachOfCondition(add);
    const std::string condition = DeletedConditionOf(request_);
    ASSIGN_OR_RETURN(const auto deleted, EventFilter::Make(condition, request_.now));
    const auto examine = [&](const ChunkKey& key, ByteSpan lines) -> StatusOr<bool> {
      ASSIGN_OR_RETURN(const Bytes chosen, deleted->Choose(key, lines));
      if (!chosen.empty()) found.hours.insert(key.epoch.value() / kHourSeconds * kHourSeconds);
      RETURN_IF_ERROR(rows_.ForEachOfEvents(key, chosen, add));
      return true;
    };
    for (std::optional<Epoch> from = request_.range.first; from;) {
      ASSIGN_OR_RETURN(const SecondsAnswer page, ListForDeletion(store_, request_, *from));
      from = page.next_from;
      std::vector<ChunkInfo> chunks = ChunksOf(page);
      if (search && request_.where && !chunks.empty()) {
        const StatusOr<std::set<Epoch>> seconds = search({.bucket = request_.bucket,
                                                          .condition = condition,
                                                          .now = request_.now,
                                                          .chunks = chunks});
        std::erase_if(chunks, [&](const ChunkInfo& chunk) {
          return seconds.ok() && !seconds->contains(chunk.key.epoch);
        });
      }
      RETURN_IF_ERROR(ReadWhile(chunks, examine));
    }
    return found;
  }

  // Erases from `held` the values that a remaining event has.
  Status EraseShared(HeldValues* held) {
    ASSIGN_OR_RETURN(const auto remaining, RemainingEventsOf(request_));
    const auto examine = [&](const ChunkKey& key, ByteSpan lines) -> StatusOr<bool> {
      const bool is_changed = request_.range.first <= key.epoch &&
                              key.epoch < request_.range.limit && MatchesFilter(request_, key);
      ASSIGN_OR_RETURN(const Bytes chosen,
                       is_changed ? remaining->Choose(key, lines) : StatusOr<Bytes>(Bytes(lines)));
      RETURN_IF_ERROR(rows_.ForEachOfEvents(
          key, chosen, [held](const ViewRows::Value& value) { held->erase(value); }));
      return !held->empty();
    };
    const DeletionRequest all{.bucket = request_.bucket, .range = kEveryEpoch};
    for (std::optional<Epoch> from = all.range.first; from && !held->empty();) {
      ASSIGN_OR_RETURN(const SecondsAnswer page, ListForDeletion(store_, all, *from));
      from = page.next_from;
      RETURN_IF_ERROR(ReadWhile(ChunksOf(page), examine));
    }
    return OkStatus();
  }

 private:
  using Examine = std::function<StatusOr<bool>(const ChunkKey&, ByteSpan)>;

  static std::vector<ChunkInfo> ChunksOf(const SecondsAnswer& page) {
    std::vector<ChunkInfo> chunks;
    for (const Second& second : page.seconds) chunks.append_range(second.chunks);
    return chunks;
  }

  // Skips the chunks that are gone or unreadable: the deletion itself decides on those.
  Status ReadWhile(const std::vector<ChunkInfo>& chunks, const Examine& examine) {
    constexpr std::size_t kAtOnce = 1000;  // a request has a limited number of keys
    for (const auto some : chunks | std::views::chunk(kAtOnce)) {
      const std::unique_ptr<ValueStream> values =
          store_->GetChunks(request_.bucket, {some.begin(), some.end()});
      for (const ChunkInfo& chunk : some) {
        if (is_stopping_()) return Unavailable("the node is shutting down");
        const StatusOr<SharedBytes> value = values->Next();
        const StatusOr<Bytes> lines =
            value.ok() ? opener_.Open(request_.bucket, chunk.key, value->view()) : value.status();
        if (IsFinalJobError(lines.status()) || SaysExpired(lines.status())) continue;
        RETURN_IF_ERROR(lines.status());
        ASSIGN_OR_RETURN(const bool goes_on, examine(chunk.key, *lines));
        if (!goes_on) return OkStatus();
      }
    }
    return OkStatus();
  }

  BucketStore* const store_;
  const DeletionRequest& request_;
  const ViewRows& rows_;
  const std::function<bool()>& is_stopping_;
  ChunkOpener opener_;
};

// The job keeps its error for days, so the message has no value.
Status RefusalOf(const std::string& view, const std::string& field, const EpochRange& hours) {
  return FailedPrecondition(
      "nothing was deleted: expired hours of view {0} have {1} that only these events have. {2} "
      "those days with carillon delete --bucket {0} --from {3} --to {4}. If the values may stay, "
      "delete the events with --from {5}",
      view, field.empty() ? "values" : "values of " + field,
      field.empty() ? "Remove"
                    : fmt::format("Add OR {} = '...' to the condition, or remove", field),
      DayOfPiece(hours.first.value()).start, DayOfPiece(hours.limit.value() - 1).end(),
      hours.limit);
}

}  // namespace

Status ViewErasure::CheckReach(const SearchChunks& search,
                               const std::function<bool()>& is_stopping) const {
  if (!rows_.has_values() || rows_.selects_groups()) return OkStatus();
  // Such a deletion only frees the disks, as expiry does. It leaves the files of exports too.
  const bool takes_all = !request_.where && request_.filter == DeletionFilter();
  if (takes_all && request_.range.limit <= store_->Edges(view_.bucket).shown) return OkStatus();
  ASSIGN_OR_RETURN(const StoredPieces stored, ListPiecesInRange());
  std::vector<ViewPiece> hours = stored.pieces();
  std::erase_if(hours, [this](const ViewPiece& piece) {
    return piece.seconds != kHourSeconds || !Overlaps(piece) || HasAllEvents(piece);
  });
  if (hours.empty()) return OkStatus();
  std::ranges::sort(hours);
  EventValues events(store_, request_, rows_, is_stopping);
  ASSIGN_OR_RETURN(const DeletedValues deleted, events.FindDeleted(search));
  const std::uint64_t first =
      FirstWholeHour(store_->FindBucket(view_.bucket), store_->NowSeconds());
  HeldValues held;
  for (const ViewPiece& hour : hours) {
    if (hour.start >= first && deleted.hours.contains(hour.start)) continue;  // see ForgetHours
    const bool has_all = deleted.has_all || (takes_all && Covers(hour));
    if (!has_all && deleted.values.empty()) continue;
    if (is_stopping()) return Unavailable("the node is shutting down");
    ASSIGN_OR_RETURN(const Bytes groups, ReadPiece(stored.Of(hour).back()));
    RETURN_IF_ERROR(rows_.ForEachUndecided(groups, [&](const ViewRows::Value& value) {
      if (!has_all && !deleted.values.contains(value)) return;
      if (held.size() == kMaxDeletedValues && !held.contains(value)) return;
      held.try_emplace(value, hour.range()).first->second.limit = hour.range().limit;
    }));
  }
  if (held.size() < kMaxDeletedValues) RETURN_IF_ERROR(events.EraseShared(&held));
  if (held.empty()) return OkStatus();
  EpochRange range = held.begin()->second;
  for (const EpochRange& one : std::views::values(held)) {
    range = {.first = std::min(range.first, one.first), .limit = std::max(range.limit, one.limit)};
  }
  const std::string field = request_.where ? rows_.FieldOf(held.begin()->first.column) : "";
  return RefusalOf(view_.name, field, range);
}

}  // namespace carillon
