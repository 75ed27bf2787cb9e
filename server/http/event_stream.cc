#include "server/http/event_stream.h"

#include <algorithm>
#include <atomic>
#include <cstring>
#include <deque>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "base/chunk/chunk_codec.h"
#include "base/model/removed_chunk.h"
#include "base/model/shortfall.h"
#include "base/process/log.h"
#include "base/reason.h"
#include "base/text/units.h"
#include "server/http/warning_header.h"
#include "server/http/zstd_body.h"

namespace carillon {

FirstEvents TakeEvents(ByteSpan ndjson, std::uint64_t max_events) {
  FirstEvents first;
  std::size_t end = 0;
  while (end < ndjson.size() && first.events < max_events) {
    const std::size_t newline = std::min(ndjson.find('\n', end), ndjson.size());
    if (newline > end) ++first.events;
    end = std::min(newline + 1, ndjson.size());
  }
  first.lines = ndjson.substr(0, end);
  return first;
}

// Where the node puts items and Next finds them. Shared with the node, which may hold on to it for
// a moment longer than the stream lives.
class EventStream::Inbox final : public StreamReceiver {
 public:
  Inbox(NodeLoop* node, RequestId request, std::shared_ptr<Budget> budget, bool is_range)
      : node_(node), request_(request), is_range_(is_range), lease_(std::move(budget)) {}

  void OnItem(StreamItem item) override {
    std::unique_lock lock(mutex_);
    if (end_) return;
    if (item.kind == StreamItem::Kind::kPartial) {
      is_partial_ = true;
      return;
    }
    largest_ = std::max(largest_, item.value.size());
    const Status room = lease_.Cover(kWindowItems * largest_ + ReadAheadBytes(largest_, is_range_));
    if (room.ok()) {
      items_.push_back(std::move(item));
    } else {
      end_ = room;
    }
    Wake(&lock);
    // At once: the node would read ahead, outside the budget, until the connection's thread runs.
    if (!room.ok()) node_->Cancel(request_);
  }
  void OnEnd(Status status) override {
    std::unique_lock lock(mutex_);
    if (!end_) end_ = std::move(status);
    Wake(&lock);
  }
  void Close() {
    const std::lock_guard lock(mutex_);
    wake_ = nullptr;
    items_.clear();
  }

  bool is_partial() const { return is_partial_; }

  struct Taken {
    std::optional<StreamItem> item;
    std::optional<Status> end;  // neither: nothing yet, and `wake` is kept
  };
  Taken Take(std::function<void()> wake) {
    const std::lock_guard lock(mutex_);
    Taken taken;
    if (!items_.empty()) {
      taken.item = std::move(items_.front());
      items_.pop_front();
    } else if (end_) {
      taken.end = end_;
    } else {
      wake_ = std::move(wake);
    }
    return taken;
  }

 private:
  void Wake(std::unique_lock<std::mutex>* lock) {
    const std::function<void()> wake = std::exchange(wake_, nullptr);
    lock->unlock();
    if (wake) wake();
  }

  NodeLoop* const node_;
  const RequestId request_;
  const bool is_range_;
  std::atomic<bool> is_partial_{false};
  std::mutex mutex_;
  Lease lease_;
  std::size_t largest_ = 0;       // of the values so far
  std::deque<StreamItem> items_;  // at most the credit given: kWindowItems
  std::optional<Status> end_;
  std::function<void()> wake_;
};

namespace {

std::string BucketIn(const Input& input) {
  if (const auto* range = std::get_if<ReadRangeInput>(&input)) return range->bucket;
  return std::get<GetChunksInput>(input).bucket;
}

BodyStream::Piece PieceOfBytes(SharedBytes bytes) {
  return {.kind = BodyStream::Piece::Kind::kBytes, .bytes = std::move(bytes), .status = {}};
}

std::uint64_t CountLines(ByteSpan lines) {
  return ForEachEvent(lines, [](std::string_view) { return true; });
}

BodyStream::Piece FailedPiece(const StreamItem& item, const Status& status) {
  return {.kind = BodyStream::Piece::Kind::kFailed,
          .bytes = {},
          .status = Annotate(status, fmt::format("chunk {}", item.key))};
}

}  // namespace

EventStream::EventStream(const RouteContext& context, RequestId request, Input input, Wishes wishes,
                         Lease permit)
    : node_(context.core->node()),
      metrics_(context.core->metrics()),
      dictionaries_(context.dictionaries),
      checked_frames_(context.checked_frames.get()),
      bucket_(BucketIn(input)),
      request_(request),
      permit_(std::move(permit)),
      decoded_(context.core->budgets().responses),
      inbox_(std::make_shared<Inbox>(node_, request_, context.core->budgets().responses,
                                     std::holds_alternative<ReadRangeInput>(input))),
      events_left_(wishes.max_events),
      limited_(wishes.max_events != 0),
      lines_(std::move(wishes.lines)),
      passes_over_(wishes.passes_over_unreadable),
      is_listed_(wishes.is_listed),
      compresses_(wishes.compresses),
      on_removed_(std::move(wishes.on_removed)),
      on_unreadable_(std::move(wishes.on_unreadable)),
      on_counted_(std::move(wishes.on_counted)),
      only_counts_(wishes.only_counts),
      checked_(std::move(wishes.checked)),
      warnings_(std::move(wishes.warnings)) {
  const auto* range = std::get_if<ReadRangeInput>(&input);
  allows_partial_ = range != nullptr && range->allow_partial;
  const ChunkFilter filter = range != nullptr ? range->filter : ChunkFilter();
  is_filtered_ =
      !filter.dc.empty() || !filter.cell.empty() || !filter.type.empty() || filter.subtype;
  node_->Open(request_, std::move(input), inbox_, std::move(wishes.trace));
  node_->AddCredit(request_, kWindowItems);
}

EventStream::~EventStream() {
  inbox_->Close();
  node_->Cancel(request_);
}

void EventStream::ReturnCredit() {
  if (credit_owed_ < kWindowItems / 2) return;  // each return is a step of the node
  node_->AddCredit(request_, std::exchange(credit_owed_, 0));
}

BodyStream::Piece EventStream::Next(std::function<void()> wake) {
  Piece piece = Advance(wake);
  if (allows_partial_ && is_partial()) piece.fields.emplace_back(kPartialField, "true");
  return piece;
}

bool EventStream::is_partial() const {
  return inbox_->is_partial() || unreadable_ > 0;
}

BodyStream::Piece EventStream::Advance(const std::function<void()>& wake) {
  decoded_bytes_ = 0;
  while (!limited_ || events_left_ > 0) {
    if (decoded_bytes_ > kMostAtOnce) {
      wake();
      return {.kind = Piece::Kind::kLater, .bytes = {}, .status = {}};
    }
    if (fetch_) {
      std::optional<StatusOr<Bytes>> fetched = fetch_->Take(wake);
      if (!fetched) return {.kind = Piece::Kind::kLater, .bytes = {}, .status = {}};
      Piece piece = Resume(*std::move(fetched));
      if (piece.kind == Piece::Kind::kFailed || piece.bytes.size() > 0) return piece;
    }
    ReturnCredit();
    Inbox::Taken taken = inbox_->Take(wake);
    if (taken.end) {
      if (taken.end->ok()) break;
      return {.kind = Piece::Kind::kFailed, .bytes = {}, .status = *taken.end};
    }
    if (!taken.item) return {.kind = Piece::Kind::kLater, .bytes = {}, .status = {}};
    ++credit_owed_;
    if (taken.item->kind == StreamItem::Kind::kSecondEnd) continue;
    std::optional<Piece> piece = Look(*std::move(taken.item));
    if (!piece) continue;
    if (piece->kind == Piece::Kind::kFailed || piece->bytes.size() > 0) return *std::move(piece);
  }
  return End();
}

BodyStream::Piece EventStream::End() const {
  Piece end{.kind = Piece::Kind::kEnd, .bytes = {}, .status = {}};
  if (warnings_ != nullptr) {
    for (const std::string& warning : *warnings_) end.fields.push_back(WarningHeader(warning));
  }
  const bool has_read_all = (!limited_ || events_left_ > 0) && !is_partial();
  if (warnings_ != nullptr && lines_.where != nullptr && has_read_all) {
    for (const std::string& warning : lines_.where->UnknownFields(is_filtered_)) {
      end.fields.push_back(WarningHeader(warning));
    }
  }
  return end;
}

std::string EventStream::DescribeUnreadable() const {
  if (unreadable_ == 0) return "";
  return fmt::format("skipped {}, beginning with {}", Counted(unreadable_, "unreadable chunk"),
                     first_unreadable_);
}

// Returns the failure, or an empty piece if the chunk is passed over.
BodyStream::Piece EventStream::PassOver(const StreamItem& item, const Status& status,
                                        ShortfallOf shortfall_of) {
  const StatusCode code = status.code();
  const bool is_final = IsLastingDamage(status);
  const bool is_unreachable =
      code == StatusCode::kUnavailable || code == StatusCode::kDeadlineExceeded;
  const StatusOr<ChunkKey> key = ParseChunkKey(item.key);
  if (!is_listed_ || !key.ok() || !(is_final || is_unreachable)) return FailedPiece(item, status);
  if (!passes_over_ || (!is_final && !allows_partial_)) {
    return {.kind = Piece::Kind::kFailed,
            .bytes = {},
            .status = shortfall_of(bucket_, *key, status).Refusal()};
  }
  if (on_unreadable_) on_unreadable_(*key);
  if (unreadable_++ == 0) {
    first_unreadable_ = item.key;
    LogWarning("http: the response skips the unreadable chunk {}: {}", item.key, Message(status));
  }
  return {.kind = Piece::Kind::kBytes, .bytes = {}, .status = {}};
}

std::optional<BodyStream::Piece> EventStream::Look(StreamItem item) {
  if (on_removed_ && SaysRemoved(item.status)) {
    if (const auto key = ParseChunkKey(item.key); key.ok()) on_removed_(*key);
    return std::nullopt;
  }
  if (!item.status.ok()) return PassOver(item, item.status);
  const std::uint32_t id = DictionaryIdOf(item.value.view());
  if (id == 0) return Decode(item, nullptr);
  const auto chunk = ParseChunkKey(item.key);
  if (!chunk.ok()) return FailedPiece(item, chunk.status());
  const ChunkKey key = DictionaryKeyOf(*chunk, bucket_, id);
  if (const auto dictionary = dictionaries_->Find(key)) return Decode(item, dictionary.get());
  waiting_ = std::move(item);
  fetch_.emplace(node_, key);
  return std::nullopt;
}

BodyStream::Piece EventStream::Resume(StatusOr<Bytes> fetched) {
  const auto dictionary = dictionaries_->Keep(fetch_->key(), std::move(fetched));
  fetch_.reset();
  const StreamItem item = std::exchange(waiting_, {});
  if (!dictionary.ok()) return PassOver(item, dictionary.status());
  return Decode(item, dictionary->get());
}

void EventStream::ReportCount(const StreamItem& item, std::uint64_t events) const {
  if (const auto key = ParseChunkKey(item.key); key.ok()) on_counted_(*key, events);
}

// Passes on what the manifest says of the chunk, and returns its CheckedFrames::IdOf.
std::uint64_t EventStream::LearnCheck(const StreamItem& item) {
  const ByteSpan value = item.value.view();
  const std::uint64_t id = CheckedFrames::IdOf(item.key, value, item.value_crc);
  if (item.info.is_checked) {
    checked_frames_->AddChecked(id, value, item.info.events);
  } else if (const auto listed = checked_.find(item.key); listed != checked_.end()) {
    checked_frames_->AddChecked(id, value, listed->second);
  }
  return id;
}

BodyStream::Piece EventStream::Decode(const StreamItem& item, const Dictionary* dictionary) {
  const ByteSpan value = item.value.view();
  bool may_send_stored = compresses_ && lines_.changes_nothing();
  const std::uint64_t id = may_send_stored || on_counted_ ? LearnCheck(item) : 0;
  const std::optional<std::uint64_t> count =
      on_counted_ ? checked_frames_->FindCount(id) : std::nullopt;
  const bool is_known = count && lines_.where == nullptr;
  if (is_known) ReportCount(item, *count);
  if (is_known && only_counts_) return PieceOfBytes({});
  if (may_send_stored && !limited_ && (is_known || !on_counted_) && checked_frames_->Contains(id)) {
    metrics_->CountValueBytesOut(value.size());
    return PieceOfBytes(item.value);
  }
  auto decoded = DecodeChunkValue(value, dictionary);
  // The checksum has held, so these are the bytes that a client has put.
  if (!decoded.ok())
    return PassOver(item, WithReason(decoded.status(), ErrorReason::kClientsFault),
                    ShortfallOfDecoding);
  metrics_->CountValueBytesOut(value.size());
  decoded_bytes_ += decoded->size();
  if (on_counted_ && !count) {
    if (std::optional<Bytes> checked = CheckedLines(*decoded)) {
      decoded = *std::move(checked);
      may_send_stored = false;
    } else {
      checked_frames_->AddCount(id, CountLines(*decoded));
    }
  }
  const bool is_checked = may_send_stored && checked_frames_->Check(id, value, *decoded);
  if (is_checked && !limited_ && !on_counted_) return PieceOfBytes(item.value);
  // Whatever put it there, one event is one line.
  if (!decoded->empty() && decoded->back() != '\n') decoded->push_back('\n');
  auto lines = lines_.Of(item.key, *std::move(decoded));
  if (!lines.ok()) return FailedPiece(item, lines.status());
  if (on_counted_ && !is_known) ReportCount(item, CountLines(*lines));
  if (only_counts_) return PieceOfBytes({});
  if (const Status room = decoded_.Cover(lines->size()); !room.ok()) return FailedPiece(item, room);
  const SharedBytes all(*std::move(lines));
  const FirstEvents first =
      limited_ ? TakeEvents(all.view(), events_left_) : FirstEvents{.lines = all.view()};
  events_left_ -= first.events;
  if (is_checked && first.lines.size() == all.size()) return PieceOfBytes(item.value);
  return PieceOfBytes(compresses_ ? SharedBytes(ZstdFramesOf(first.lines))
                                  : all.Slice(0, first.lines.size()));
}

}  // namespace carillon
