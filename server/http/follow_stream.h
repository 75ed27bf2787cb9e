#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>

#include "server/http/follow_request.h"

namespace carillon {

// Streams events as they are committed, for as long as the client reads. Once the first listing has
// succeeded, Next returns an empty piece, so the client gets the response head without waiting for
// an event.
//
// The request may add lines: {"notice":"..."}; {"cursor":"..."}, first of all and then at most once
// a second; and {"mark":EPOCH}. The stream ends after the last mark.
//
// Memory: that of TailDriver and of an EventStream.
class FollowStream final : public BodyStream {
 public:
  // `context` and all that it names outlive it.
  FollowStream(const RouteContext& context, FollowRequest request, Lease permit);

  Piece Next(std::function<void()> wake) override;

 private:
  Piece Advance(const std::function<void()>& wake);
  void Take(const TailDriver::Step& step);
  void ReadChunks();
  Bytes TakeNotices();
  Bytes TakeMarks();
  Bytes TakeCursor();

  const RouteContext& context_;
  const FollowRequest request_;
  const Lease permit_;
  TailDriver driver_;
  Tail& tail_;
  std::deque<ChunkInfo> chunks_;         // listed, and not yet sent
  std::unique_ptr<EventStream> events_;  // of the first of them
  std::uint64_t events_left_;
  Bytes next_lines_;  // sent before the events of `chunks_`
  Instant cursor_due_;
  std::optional<Instant> sent_at_;  // nullopt: the head is not sent yet
};

}  // namespace carillon
