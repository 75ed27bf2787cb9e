#include "server/http/follow_stream.h"

#include <algorithm>
#include <utility>

#include <fmt/ranges.h>

#include "base/process/log.h"
#include "base/text/json_writer.h"

namespace carillon {
namespace {

constexpr std::ptrdiff_t kChunksAtOnce = 64;

using Kind = BodyStream::Piece::Kind;

BodyStream::Piece Plain(Kind kind, Status status = OkStatus()) {
  return {.kind = kind, .bytes = {}, .status = std::move(status)};
}

Bytes MemberLine(std::string_view name, const std::string& value) {
  return JsonWriter().BeginObject().Field(name, value).EndObject().Take() + "\n";
}

// Empty: the chunk is no remainder.
Bytes RemainderLine(const ChunkKey& chunk, const std::vector<std::string>& originals) {
  if (originals.empty()) return {};
  JsonWriter json;
  json.BeginObject().Field("remainder", ToString(chunk)).Key("of").BeginArray();
  for (const std::string& original : originals) json.Text(original);
  return json.EndArray().EndObject().Take() + "\n";
}

}  // namespace

FollowStream::FollowStream(const RouteContext& context, FollowRequest request, Lease permit)
    : context_(context),
      request_(std::move(request)),
      permit_(std::move(permit)),
      driver_(DriverPartsOf(context), request_.tail),
      tail_(driver_.tail()),
      events_left_(request_.max_events) {}

void FollowStream::Take(const TailDriver::Step& step) {
  chunks_.append_range(step.chunks);
  if (!request_.with_cursors) return;
  if (step.page == nullptr && !sent_at_) {
    next_lines_ += TakeNotices();
    next_lines_ += TakeCursor();
  }
  for (const ChunkInfo& chunk : step.chunks) {
    next_lines_ += RemainderLine(chunk.key, step.OriginalsOf(chunk.key));
  }
}

void FollowStream::ReadChunks() {
  const auto end = chunks_.begin() + std::min(std::ssize(chunks_), kChunksAtOnce);
  const std::vector<ChunkInfo> some(std::move_iterator(chunks_.begin()), std::move_iterator(end));
  chunks_.erase(chunks_.begin(), end);
  events_ = request_.Read(
      context_, some,
      {.max_events = events_left_,
       .on_removed = [this](const ChunkKey& key) { tail_.HandleRemoved(key); },
       .on_unreadable = [this](const ChunkKey& key) { tail_.HandleUnreadable(key); }});
}

Bytes FollowStream::TakeNotices() {
  Bytes lines;
  for (const std::string& notice : tail_.TakeNotices()) {
    if (request_.with_notices) {
      lines += MemberLine("notice", notice);
    } else {
      LogInfo("http: follow=1 of {}: {}", request_.tail.bucket, notice);
    }
  }
  return lines;
}

// The notices come first, because they may say what the marked seconds lack.
Bytes FollowStream::TakeMarks() {
  if (!request_.tail.marks || !sent_at_) return {};
  Bytes lines = TakeNotices();
  const auto unread = chunks_.empty() ? std::nullopt : std::optional(chunks_.front().key.epoch);
  while (const std::optional<TailMark> mark = tail_.TakeMark(unread)) {
    JsonWriter json;
    json.BeginObject().Field("mark", mark->epoch.value());
    AddFlags(*mark, &json);
    lines += json.EndObject().Take() + "\n";
  }
  return lines;
}

Bytes FollowStream::TakeCursor() {
  const Instant now = context_.clock->Now();
  if (!request_.with_cursors || now < cursor_due_) return {};
  const std::optional<TailPosition> position = tail_.Position();
  if (!position) return {};
  cursor_due_ = now + std::chrono::seconds(1);
  return MemberLine("cursor", EncodeTailPosition(*position));
}

BodyStream::Piece FollowStream::Next(std::function<void()> wake) {
  const bool is_silent =
      sent_at_ && context_.clock->Now() - *sent_at_ >= FollowRequest::kMaxSilence;
  Piece piece = is_silent ? request_.PieceOfText(" ") : Advance(wake);
  if (piece.kind == Kind::kBytes) sent_at_ = context_.clock->Now();
  return piece;
}

BodyStream::Piece FollowStream::Advance(const std::function<void()>& wake) {
  while (true) {
    if (events_ != nullptr) {
      Piece piece = events_->Next(wake);
      if (piece.kind != Kind::kEnd) return piece;
      events_left_ = events_->events_left();
      const std::string skipped = events_->DescribeUnreadable();
      events_.reset();
      if (request_.with_notices && !skipped.empty())
        return request_.PieceOfText(MemberLine("notice", skipped));
    }
    if (request_.max_events > 0 && events_left_ == 0) return Plain(Kind::kEnd);
    if (Bytes marks = TakeMarks(); !marks.empty()) return request_.PieceOfText(std::move(marks));
    if (tail_.has_ended()) return Plain(Kind::kEnd);
    if (!chunks_.empty()) {
      if (!next_lines_.empty()) return request_.PieceOfText(std::exchange(next_lines_, {}));
      ReadChunks();
      continue;
    }
    if (Bytes notices = sent_at_ ? TakeNotices() : Bytes(); !notices.empty()) {
      return request_.PieceOfText(std::move(notices));
    }
    if (Bytes cursor = sent_at_ ? TakeCursor() : Bytes(); !cursor.empty()) {
      return request_.PieceOfText(std::move(cursor));
    }
    const std::optional<TailDriver::Step> step = driver_.Advance(wake);
    if (!step) return Plain(Kind::kLater);
    if (!step->status.ok()) return Plain(Kind::kFailed, step->status);
    if (tail_.TakeGap() && !request_.tail.goes_on) {
      return Plain(Kind::kFailed, Unavailable("{}", fmt::join(tail_.TakeNotices(), "; ")));
    }
    Take(*step);
    // The error of the first list must come before the head.
    if (!sent_at_ && step->page != nullptr)
      return request_.PieceOfText(std::exchange(next_lines_, {}));
  }
}

}  // namespace carillon
