#include "feed/jobs/uncommitted_sweep.h"

#include <algorithm>
#include <memory>
#include <ranges>
#include <utility>

#include "base/chunk/chunk_codec.h"
#include "base/hash.h"
#include "feed/jobs/unsent_chunks.h"
#include "query/events/event_filter.h"

namespace carillon {
namespace {

// Calls `visit` for each key that the manifests of `range` have, also for the removed ones.
Status ForEachCommittedKey(BucketStore* store, const std::string& bucket, const EpochRange& range,
                           const std::function<void(const ChunkKey&)>& visit) {
  return ForEachPage(store, bucket, range, {.with_hidden = true, .lost = LostChunks::kListed},
                     [&](const SecondsAnswer& page) {
                       for (const Second& second : page.seconds) {
                         for (const ChunkInfo& chunk : second.chunks) visit(chunk.key);
                       }
                       std::ranges::for_each(page.removed, visit);
                       return OkStatus();
                     });
}

// Whether the value is gone, or is one that no reader can decode as events.
bool HasNoEvents(const Status& status) {
  return status.code() == StatusCode::kNotFound || status.code() == StatusCode::kDataLoss;
}

}  // namespace

UncommittedSweep::UncommittedSweep(JobHost* host, DeletionRequest request)
    : host_(host), store_(host->store()), request_(std::move(request)) {}

Status UncommittedSweep::ExamineHour(std::uint64_t hour) {
  const EpochRange range{.first = std::max(request_.range.first, EpochsOfHour(hour).first),
                         .limit = std::min(request_.range.limit, EpochsOfHour(hour).limit)};
  std::vector<std::uint64_t> committed;
  RETURN_IF_ERROR(ForEachCommittedKey(store_, request_.bucket, range, [&](const ChunkKey& key) {
    committed.push_back(Hash64(ToString(key)));
  }));
  std::ranges::sort(committed);
  auto wants = [request = request_, range, committed = std::move(committed)](const ChunkKey& key) {
    return key.epoch >= range.first && key.epoch < range.limit && MatchesFilter(request, key) &&
           !std::ranges::binary_search(committed, Hash64(ToString(key)));
  };
  ASSIGN_OR_RETURN(const std::set<ChunkKey> keys,
                   host_->ListStored(request_.bucket, hour, std::move(wants)));
  const std::size_t before = whole_.size() + shared_.size();
  RETURN_IF_ERROR(SortByContent(keys));
  if (whole_.size() + shared_.size() > before) {
    found_at_ = store_->clock().Now();
    found_in_ = Epoch(store_->NowSeconds());
  }
  return OkStatus();
}

Status UncommittedSweep::SortByContent(const std::set<ChunkKey>& keys) {
  if (!request_.where || keys.empty()) {
    whole_.insert(keys.begin(), keys.end());
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const std::unique_ptr<EventFilter> remaining, RemainingEventsOf(request_));
  const BucketEdges edges = store_->Edges(request_.bucket);
  const auto count = [](ByteSpan lines) {
    return ForEachEvent(lines, [](std::string_view) { return true; });
  };
  ChunkOpener opener(store_);
  for (const ChunkKey& key : keys) {
    const StatusOr<SharedBytes> value = store_->GetChunks(request_.bucket, {{.key = key}})->Next();
    const StatusOr<Bytes> lines =
        value.ok() ? opener.Open(request_.bucket, key, value->view()) : value.status();
    if (HasNoEvents(lines.status())) continue;
    RETURN_IF_ERROR(lines.status());
    ASSIGN_OR_RETURN(const Bytes others, remaining->Choose(key, *lines));
    if (count(others) == count(*lines)) continue;
    if (others.empty()) {
      whole_.insert(key);
    } else if (!edges.HasOpenLossAt(key.epoch)) {
      shared_.insert(key);
    }
  }
  return OkStatus();
}

Status UncommittedSweep::DropCommitted(std::set<ChunkKey>* keys) {
  EpochSet seconds;
  for (const ChunkKey& key : *keys)
    seconds.Add(EpochsFrom(key.epoch.value(), key.epoch.value() + 1));
  for (const EpochRange& range : seconds.ranges()) {
    RETURN_IF_ERROR(ForEachCommittedKey(store_, request_.bucket, range,
                                        [keys](const ChunkKey& key) { keys->erase(key); }));
  }
  return OkStatus();
}

// Each removal follows its own list at once, so that a late commit can hardly come between them.
Status UncommittedSweep::RemoveShared() {
  RETURN_IF_ERROR(DropCommitted(&shared_));
  while (!shared_.empty()) {
    const ChunkKey key = *shared_.begin();
    ASSIGN_OR_RETURN(const bool is_abandoned,
                     HaveWritersSent(host_, request_.bucket, key.dc, found_in_));
    if (!is_abandoned) {
      waits_for_ = DescribeWriters(key.dc, found_in_);
      break;
    }
    std::set<ChunkKey> one = {key};
    RETURN_IF_ERROR(DropCommitted(&one));
    if (!one.empty()) RETURN_IF_ERROR(RemoveChunks(store_, request_.bucket, {key}));
    shared_.erase(key);
  }
  return OkStatus();
}

StatusOr<bool> UncommittedSweep::Step() {
  waits_for_.clear();
  if (!hours_) {
    ASSIGN_OR_RETURN(const HoursAnswer stored, store_->ListTokens(request_.bucket, request_.range));
    hours_ = std::ranges::to<std::deque>(std::views::keys(stored.tokens));
  }
  if (!hours_->empty()) {
    RETURN_IF_ERROR(ExamineHour(hours_->front()));
    hours_->pop_front();
    return false;
  }
  if (whole_.empty() && shared_.empty()) return true;
  host_->Pause(std::max(Duration(), found_at_ + kCommitTime - store_->clock().Now()));
  if (store_->clock().Now() < found_at_ + kCommitTime) return false;  // the node is stopping
  RETURN_IF_ERROR(DropCommitted(&whole_));
  RETURN_IF_ERROR(RemoveChunks(store_, request_.bucket, {whole_.begin(), whole_.end()}));
  whole_.clear();
  RETURN_IF_ERROR(RemoveShared());
  if (!shared_.empty()) host_->Pause(std::chrono::seconds(1));
  return shared_.empty();
}

}  // namespace carillon
