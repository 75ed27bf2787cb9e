#include "server/http/complete_stream.h"

#include <algorithm>
#include <map>
#include <utility>

#include <fmt/ranges.h>

#include "base/text/json_writer.h"

namespace carillon {
namespace {

constexpr std::size_t kChunksInOneRead = 256;

Epoch SecondAfter(Epoch epoch) {
  return Epoch(epoch.value() + 1);
}

}  // namespace

CompleteStream::CompleteStream(const RouteContext& context, FollowRequest request, Lease permit)
    : context_(context),
      request_(std::move(request)),
      permit_(std::move(permit)),
      driver_(DriverPartsOf(context), request_.tail),
      tail_(driver_.tail()),
      held_(context.core->budgets().responses) {}

BodyStream::Piece CompleteStream::Next(std::function<void()> wake) {
  const bool is_silent =
      sent_at_ && context_.clock->Now() - *sent_at_ >= FollowRequest::kMaxSilence;
  Piece piece = is_silent ? request_.PieceOfText(" ") : Advance(wake);
  if (piece.kind == Piece::Kind::kBytes) sent_at_ = context_.clock->Now();
  return piece;
}

BodyStream::Piece CompleteStream::Advance(const std::function<void()>& wake) {
  while (true) {
    FlushHeads();
    if (!ready_.empty()) {
      Piece piece{.kind = Piece::Kind::kBytes, .bytes = std::move(ready_.front())};
      ready_.pop_front();
      return piece;
    }
    if (reading_parts_ > 0) {
      if (std::optional<Piece> piece = Read(wake)) return *std::move(piece);
      continue;
    }
    held_bytes_ = 0;
    (void)held_.Resize(0);  // shrinking never fails
    if (!parts_.empty()) {
      BeginReading();
      continue;
    }
    QueueEmptySeconds(kEveryEpoch.limit);
    if (!heads_.empty()) continue;
    if (tail_.has_ended()) return {.kind = Piece::Kind::kEnd};
    std::optional<TailDriver::Step> step = driver_.Advance(wake);
    if (!step) return {.kind = Piece::Kind::kLater};
    if (!step->status.ok()) return {.kind = Piece::Kind::kFailed, .status = step->status};
    const bool begins_response = !sent_at_ && step->page != nullptr;
    Take(*std::move(step));
    if (begins_response) return request_.PieceOfText({});
  }
}

void CompleteStream::Take(TailDriver::Step step) {
  notices_.append_range(tail_.TakeNotices());
  if (const std::optional<Epoch> gap = tail_.TakeGap()) {
    QueueHead({.epoch = Epoch(gap->value() - 1), .is_partial = true}, Part::Kind::kLate, 0);
  }
  if (step.page == nullptr) return;
  std::map<Epoch, Part> parts;
  for (const Epoch epoch : tail_.TakeReplaced()) {
    parts.emplace(epoch, Part{.epoch = epoch, .kind = Part::Kind::kReplacement});
  }
  for (ChunkInfo& chunk : step.chunks) {
    const Epoch epoch = chunk.key.epoch;
    const auto kind = epoch < tail_.unmarked() ? Part::Kind::kLate : Part::Kind::kFirst;
    parts.try_emplace(epoch, epoch, kind).first->second.chunks.push_back(std::move(chunk));
  }
  for (auto& [epoch, part] : parts) {
    if (part.kind != Part::Kind::kFirst) {
      part.without = NamesOfMissing(step.page->list.without, {epoch, SecondAfter(epoch)});
    }
    parts_.push_back(std::move(part));
  }
}

std::size_t CompleteStream::BytesOf(const Part& part) const {
  std::size_t bytes = 0;
  for (const ChunkInfo& chunk : part.chunks) {
    bytes += request_.compresses ? chunk.value_bytes
                                 : std::min<std::uint64_t>(chunk.raw_bytes, kMaxHeldBytes + 1);
  }
  return bytes;
}

bool CompleteStream::TrustsCountsOf(const Part& part) const {
  return request_.lines.where == nullptr &&
         WallSeconds(context_.clock->WallNow()) < part.epoch.value() + kFreshSeconds &&
         std::ranges::all_of(part.chunks, &ChunkInfo::is_checked);
}

// Small seconds share a read.
void CompleteStream::BeginReading() {
  std::size_t bytes = 0;
  for (const Part& part : parts_) {
    bytes += BytesOf(part);
    if (reading_parts_ > 0 && (bytes > kMaxHeldBytes || unread_.size() >= kChunksInOneRead)) break;
    ++reading_parts_;
    unread_.append_range(part.chunks);
  }
  Part& first = parts_.front();
  reading_ = BytesOf(first) > kMaxHeldBytes ? Reading::kCounting : Reading::kHolding;
  if (reading_ == Reading::kHolding || !TrustsCountsOf(first)) return;
  for (const ChunkInfo& chunk : std::exchange(unread_, {})) first.events += chunk.events;
}

CompleteStream::Part* CompleteStream::PartOf(const ChunkKey& key) {
  return &*std::ranges::lower_bound(parts_, key.epoch, {}, &Part::epoch);
}

void CompleteStream::ReadMore() {
  const auto on_removed = [this](const ChunkKey& key) { PartOf(key)->has_lost_chunk = true; };
  const auto on_unreadable = [this](const ChunkKey& key) {
    PartOf(key)->is_partial = true;
    if (reading_ != Reading::kSending) tail_.HandleUnreadable(key);
  };
  const auto on_counted = [this](const ChunkKey& key, std::uint64_t events) {
    current_ = PartOf(key);
    current_->events += events;
  };
  const std::size_t count = std::min(unread_.size(), kChunksInOneRead);
  events_ = request_.Read(context_, std::span(unread_).first(count),
                          {.on_removed = on_removed,
                           .on_unreadable = on_unreadable,
                           .on_counted = on_counted,
                           .only_counts = reading_ == Reading::kCounting});
  unread_.erase(unread_.begin(), unread_.begin() + static_cast<std::ptrdiff_t>(count));
}

// nullopt: it has made progress, and has nothing to return.
std::optional<BodyStream::Piece> CompleteStream::Read(const std::function<void()>& wake) {
  if (events_ == nullptr && !unread_.empty()) ReadMore();
  Piece piece = events_ == nullptr ? Piece{.kind = Piece::Kind::kEnd} : events_->Next(wake);
  if (piece.kind == Piece::Kind::kLater || piece.kind == Piece::Kind::kFailed) return piece;
  const bool has_ended = piece.kind == Piece::Kind::kEnd && unread_.empty();
  const Part& first = parts_.front();
  if (reading_ == Reading::kSending && (first.has_lost_chunk || first.events > promised_ ||
                                        (has_ended && first.events < promised_))) {
    return Piece{.kind = Piece::Kind::kFailed,
                 .status = Aborted("second {} has changed while it was sent", first.epoch)};
  }
  if (piece.kind == Piece::Kind::kBytes) {
    if (reading_ == Reading::kSending) return piece;
    held_bytes_ += piece.bytes.size();
    if (Status room = held_.Cover(held_bytes_); !room.ok()) {
      return Piece{.kind = Piece::Kind::kFailed, .status = std::move(room)};
    }
    current_->pieces.push_back(std::move(piece.bytes));
    return std::nullopt;
  }
  if (const auto ended = std::exchange(events_, nullptr); ended && reading_ != Reading::kSending) {
    if (std::string skipped = ended->DescribeUnreadable(); !skipped.empty()) {
      notices_.push_back(std::move(skipped));
    }
  }
  if (has_ended) FinishParts();
  return std::nullopt;
}

void CompleteStream::FinishParts() {
  for (; reading_parts_ > 0 && !parts_.empty(); --reading_parts_) {
    Part& part = parts_.front();
    if (reading_ != Reading::kSending && !QueueOrDrop(part)) continue;
    if (reading_ == Reading::kCounting) {
      reading_ = Reading::kSending;
      promised_ = std::exchange(part.events, 0);
      unread_ = part.chunks;
      return;
    }
    if (!part.pieces.empty()) FlushHeads();
    ready_.append_range(part.pieces);
    parts_.pop_front();
  }
  reading_parts_ = 0;
}

// Queues the head of `part`, the first of `parts_`. False: it is dropped instead, and gone from
// there. No later second can come for the first time before it, so those go too.
bool CompleteStream::QueueOrDrop(const Part& part) {
  const bool is_first = part.kind == Part::Kind::kFirst;
  if (is_first) QueueEmptySeconds(part.epoch);
  if (part.has_lost_chunk) {
    for (std::size_t left = is_first ? parts_.size() : 1; left > 0; --left) {
      tail_.HandleDropped(parts_.front().epoch, parts_.front().chunks);
      parts_.pop_front();
    }
    return false;
  }
  TailMark mark{.epoch = part.epoch, .is_partial = !part.without.empty(), .without = part.without};
  if (is_first) mark = tail_.TakeMark(SecondAfter(part.epoch)).value_or(mark);
  mark.is_partial = mark.is_partial || part.is_partial;
  tail_.HandleSent(part.epoch, part.is_partial);
  const bool says_nothing = part.kind == Part::Kind::kLate && part.events == 0 && !part.is_partial;
  if (!says_nothing) QueueHead(mark, part.kind, part.events);
  return true;
}

void CompleteStream::QueueEmptySeconds(Epoch limit) {
  while (true) {
    const Epoch first = tail_.unmarked();
    const bool is_long = std::min(limit, tail_.markable()).value() > first.value() + kMaxEmptyHeads;
    const std::optional<TailMark> mark =
        tail_.TakeMark(is_long ? limit : std::min(limit, SecondAfter(first)));
    if (!mark) return;
    QueueHead(*mark, Part::Kind::kFirst, 0);
  }
}

void CompleteStream::QueueHead(const TailMark& mark, Part::Kind kind, std::uint64_t events) {
  JsonWriter json;
  json.BeginObject().Field("second", mark.epoch.value()).Field("count", events);
  if (kind == Part::Kind::kLate) json.Key("late").Bool(true);
  if (kind == Part::Kind::kReplacement) json.Key("replaces").Bool(true);
  AddFlags(mark, &json);
  if (mark.is_partial && !notices_.empty()) {
    json.Field("notice", fmt::format("{}", fmt::join(std::exchange(notices_, {}), "; ")));
  }
  json.Field("cursor", EncodeTailPosition(tail_.Position().value_or(TailPosition())));
  heads_ += json.EndObject().Take() + "\n";
}

void CompleteStream::FlushHeads() {
  if (!heads_.empty()) ready_.push_back(request_.PieceOfText(std::exchange(heads_, {})).bytes);
}

}  // namespace carillon
