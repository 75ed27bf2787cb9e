#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "feed/tail_window.h"
#include "server/http/event_stream.h"
#include "server/http/router.h"

namespace carillon {

// Events as they are committed, for as long as somebody reads: lists the newest seconds every
// kPollInterval and sends the chunks that it has not sent yet, also late ones of the last ten
// seconds. Begins with an empty piece, so that the client sees at once that it is heard. Chunks
// that cannot be read are passed over.
//
// Nothing is listed while the client does not take what there is. Memory: a page of keys, what
// EventStream holds, and a line for each of kMaxRemembered chunks.
class FollowStream final : public BodyStream {
 public:
  static constexpr Duration kPollInterval = std::chrono::milliseconds(250);
  static constexpr std::size_t kMaxRemembered = 50'000;

  // `range.first`: where it begins; `max_events`: it ends after so many; 0: never. `context` and
  // all that it names outlive it. `trace`: as NodeLoop::Open.
  FollowStream(const RouteContext& context, ReadRangeInput range, EventLines lines,
               StreamPermits::Permit permit, NodeLoop::TraceRef trace = {});
  ~FollowStream() override;

  Piece Next(std::function<void()> wake) override;

 private:
  class Inbox;
  void Poll();
  void List(Epoch from);
  void Take(const SecondsAnswer& answer);
  void ReadChunks();

  const RouteContext& context_;
  const ReadRangeInput range_;
  const EventLines lines_;
  const StreamPermits::Permit permit_;
  const NodeLoop::TraceRef trace_;
  const std::shared_ptr<Inbox> inbox_;
  TailWindow window_;
  Epoch polled_at_;
  std::deque<ChunkInfo> chunks_;  // listed, and not yet sent
  std::optional<Epoch> next_from_;
  std::unique_ptr<EventStream> events_;  // of the first of them
  std::uint64_t events_left_;
  bool has_begun_ = false;
};

}  // namespace carillon
