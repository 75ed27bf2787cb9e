#include "server/http/follow_request.h"

#include <utility>

#include "net/http/loop_poster.h"
#include "server/http/zstd_body.h"

namespace carillon {

std::unique_ptr<EventStream> FollowRequest::Read(const RouteContext& context,
                                                 std::span<const ChunkInfo> chunks,
                                                 EventStream::Wishes wishes) const {
  const RequestId request = context.core->node()->NewRequest();
  GetChunksInput input{.request = request, .bucket = tail.bucket, .keys = {}};
  for (const ChunkInfo& chunk : chunks) {
    input.keys.push_back(ToString(chunk.key));
    input.listed_crcs.push_back(chunk.value_crc);
    if (chunk.is_checked) wishes.checked.emplace(input.keys.back(), chunk.events);
  }
  wishes.lines = lines;
  wishes.passes_over_unreadable = tail.goes_on;
  wishes.compresses = compresses;
  wishes.trace = trace;
  return std::make_unique<EventStream>(context, request, std::move(input), std::move(wishes),
                                       Lease());
}

BodyStream::Piece FollowRequest::PieceOfText(Bytes text) const {
  if (compresses) text = ZstdFramesOf(text);
  return {.kind = BodyStream::Piece::Kind::kBytes, .bytes = SharedBytes(std::move(text))};
}

TailDriver::Parts DriverPartsOf(const RouteContext& context) {
  return {.node = context.core->node(),
          .clock = context.clock,
          .follow = context.follow,
          .call_after = [poster = context.poster](Duration pause, std::function<void()> call) {
            poster->PostAfter(pause, std::move(call));
          }};
}

}  // namespace carillon
