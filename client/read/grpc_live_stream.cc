#include "client/read/grpc_live_stream.h"

#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/model/event_origin.h"
#include "base/model/expiry.h"
#include "base/model/removed_chunk.h"
#include "carillon/v1/feed.pb.h"
#include "client/transport/conversion.h"
#include "client/transport/messages.h"

namespace carillon {
namespace {

constexpr std::size_t kKeysInOneSet = 250'000;  // more than a node remembers, and so can repeat
constexpr std::size_t kMaxUnreadableKeys = 10'000;
constexpr std::size_t kBytesInOneFetch = std::size_t{16} << 20;
// A node that answers may be unable to read a chunk for a while. After so many attempts in a row,
// a stream with `allow_partial` passes over such chunks. Other streams keep trying.
constexpr std::uint64_t kMaxFailedReads = 40;

bool IsUnfetched(const LiveItem& item) {
  return item.chunk && item.status.ok() && item.value.empty();
}

}  // namespace

Rope GrpcLiveStream::Request() const {
  v1::FollowRequest request = ToMessage(query_);
  request.set_cursor(cursor_);
  request.mutable_unreadable()->Add(unreadable_.begin(), unreadable_.end());
  return Serialize(request);
}

StatusOr<std::optional<LiveItem>> GrpcLiveStream::Next() {
  if (items_.empty()) {
    ASSIGN_OR_RETURN(const bool goes_on, Receive());
    if (!goes_on) return std::nullopt;
  }
  while (!items_.empty() && IsUnfetched(items_.front())) RETURN_IF_ERROR(Fetch());
  if (items_.empty()) return LiveItem();
  LiveItem item = std::move(items_.front());
  items_.pop_front();
  return item;
}

StatusOr<bool> GrpcLiveStream::Receive() {
  // Only a new call can tell the node which chunks to offer again.
  if (has_caught_up_ && std::exchange(has_new_unreadable_, false) && !query_.to) call_.reset();
  if (!call_) {
    call_.emplace(view_, *options_, "/carillon.v1.FeedService/Follow",
                  [this] { return Request(); });
  }
  const StatusOr<std::optional<Rope>> bytes = call_->Next();
  if (!bytes.ok()) call_.reset();
  if (!bytes.ok()) return bytes.status();
  if (!*bytes) return false;
  ASSIGN_OR_RETURN(const auto response, Parse<v1::FollowResponse>(**bytes));
  for (const std::string& notice : response.notices()) items_.push_back({.notice = notice});
  for (const v1::FollowItem& item : response.items()) {
    if (item.has_mark()) {
      const v1::Mark& mark = item.mark();
      if (last_mark_ >= Epoch(mark.epoch())) continue;
      last_mark_ = Epoch(mark.epoch());
      partial_ = partial_ || mark.partial();
      items_.push_back({.mark = TailMark{.epoch = Epoch(mark.epoch()),
                                         .is_sealed = !mark.unsealed(),
                                         .is_partial = mark.partial(),
                                         .without = {std::from_range, mark.without()}}});
      continue;
    }
    const auto is_seen = [this](const std::string& key) { return IsSeen(key); };
    const bool is_repeat =
        IsSeen(item.chunk().key()) || std::ranges::any_of(item.remainder_of(), is_seen);
    Remember(item.chunk().key());
    if (is_repeat) continue;
    ASSIGN_OR_RETURN(ChunkInfo chunk, FromMessage(item.chunk()));
    items_.push_back({.chunk = std::move(chunk)});
  }
  expiry_.NoteDelivery(SystemClock().Now());
  if (!response.cursor().empty()) cursor_ = response.cursor();
  has_caught_up_ = response.caught_up();
  partial_ = partial_ || response.partial();
  return true;
}

// Reads the chunks of the first items. It stops at one that it cannot hand over. If that is the
// very first, it deals with it or returns the error.
Status GrpcLiveStream::Fetch() {
  std::vector<LiveItem*> wanted;
  std::vector<ChunkInfo> chunks;
  std::size_t bytes = 0;
  for (LiveItem& item : items_) {
    if (bytes >= kBytesInOneFetch) break;
    if (!IsUnfetched(item)) continue;
    wanted.push_back(&item);
    chunks.push_back(*item.chunk);
    bytes += item.chunk->value_bytes;
  }
  Status first;
  RETURN_IF_ERROR(
      client_->ReadChunks(query_.bucket, chunks, [&](std::size_t i, StatusOr<Bytes> value) {
        if (value.ok() && value->empty()) value = DataLoss("the chunk has no bytes");
        if (i == 0) first = value.status();
        if (!value.ok()) return false;
        wanted[i]->value = *std::move(value);
        if (!unreadable_.empty()) unreadable_.erase(ToString(chunks[i].key));
        return true;
      }));
  if (first.ok()) failed_reads_ = 0;
  if (first.ok()) return OkStatus();
  if (SaysExpired(first)) return PassExpired();
  if (SaysRemoved(first)) return FindRemainders();
  const ChunkKey& key = chunks.front().key;
  if (!Passes(first)) {
    return IsRetryable(first) ? first : ShortfallOfChunk(query_.bucket, key, first).Refusal();
  }
  partial_ = true;
  const std::string text = ToString(key);
  seen_.erase(Hash64(text));
  seen_earlier_.erase(Hash64(text));
  if (unreadable_.contains(text)) {  // it has been reported
    items_.pop_front();
    return OkStatus();
  }
  items_.front().status = first;
  if (unreadable_.size() < kMaxUnreadableKeys) {
    has_new_unreadable_ = unreadable_.insert(text).second;
  }
  return OkStatus();
}

bool GrpcLiveStream::Passes(const Status& error) {
  if (!IsRetryable(error)) return query_.allow_partial || query_.complete;
  return query_.allow_partial && !query_.complete && ++failed_reads_ >= kMaxFailedReads;
}

// Replaces the first item, whose chunk a deletion has removed, by what is left of it.
Status GrpcLiveStream::FindRemainders() {
  const ChunkKey key = items_.front().chunk->key;
  const EpochRange second = EpochsFrom(key.epoch.value(), key.epoch.value() + 1);
  ASSIGN_OR_RETURN(const SecondsPage page, client_->ListSeconds({.bucket = query_.bucket,
                                                                 .range = second,
                                                                 .filter = {.dc = key.dc},
                                                                 .handles_partial = true}));
  if (page.begins_expired) return PassExpired();
  if (page.partial) return ShortfallOfReplicas(query_.bucket, second).Refusal();
  std::vector<LiveItem> remainders;
  for (const Second& listed : page.seconds) {
    for (const ChunkInfo& chunk : listed.chunks) {
      if (chunk.key == key) return Unavailable("chunk {} is being deleted", ToString(key));
      if (!IsRemainderOf(chunk.key, key)) continue;
      Remember(ToString(chunk.key));
      remainders.push_back({.chunk = chunk});
    }
  }
  items_.pop_front();
  for (LiveItem& remainder : remainders) items_.push_front(std::move(remainder));
  return OkStatus();
}

// The first item's chunk has expired since the node named it. One item of each second says so.
Status GrpcLiveStream::PassExpired() {
  const Epoch epoch = items_.front().chunk->key.epoch;
  // A second that has begun to come would otherwise look whole.
  const bool is_hole = query_.complete || expiry_.IsOvertakenAt(SystemClock().Now());
  if (!is_hole || last_expired_ == epoch) {
    items_.pop_front();
    return OkStatus();
  }
  const Shortfall shortfall = ShortfallOfExpiry(query_.bucket, epoch);
  if (!query_.allow_partial && !query_.complete) return shortfall.Refusal();
  partial_ = true;
  last_expired_ = epoch;
  items_.front().status = DataLoss("{}", shortfall.Describe());
  return OkStatus();
}

bool GrpcLiveStream::IsSeen(const std::string& key) const {
  const std::uint64_t hash = Hash64(key);
  return seen_.contains(hash) || seen_earlier_.contains(hash);
}

void GrpcLiveStream::Remember(const std::string& key) {
  if (seen_.size() >= kKeysInOneSet) seen_earlier_ = std::exchange(seen_, {});
  seen_.insert(Hash64(key));
}

}  // namespace carillon
