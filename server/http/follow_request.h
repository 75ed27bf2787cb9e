#pragma once

#include <memory>
#include <span>

#include "server/http/event_stream.h"
#include "server/http/router.h"
#include "server/local/tail_driver.h"

namespace carillon {

// What FollowStream and CompleteStream have in common.
struct FollowRequest {
  // A stream sends a space after so long, so that no proxy cuts the response. JSON allows spaces
  // before the next line, whereas an empty line would break a reader that parses every line.
  static constexpr Duration kMaxSilence = std::chrono::seconds(10);

  TailRequest tail;
  std::uint64_t max_events = 0;  // the stream ends after so many; 0: no limit
  EventLines lines = {};
  // If set, warnings that events may be missing from the stream (Tail::TakeNotices) go to the
  // client, and not to the log.
  bool with_notices = false;
  bool with_cursors = false;
  bool compresses = false;        // as of EventStream::Wishes
  NodeLoop::TraceRef trace = {};  // as NodeLoop::Open

  // A stream of the events of `chunks`. It adds this request's wishes to `wishes`.
  std::unique_ptr<EventStream> Read(const RouteContext& context, std::span<const ChunkInfo> chunks,
                                    EventStream::Wishes wishes) const;
  // `text` in the encoding of the response.
  BodyStream::Piece PieceOfText(Bytes text) const;
};

TailDriver::Parts DriverPartsOf(const RouteContext& context);

}  // namespace carillon
