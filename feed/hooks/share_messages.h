#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/model/chunk_info.h"
#include "feed/hooks/hook.h"

// The request by which the owner of a hook on all nodes passes chunks to a node, and the reply.
// They are the bodies of CallMethod::kCallHook (docs/FORMATS.md, "Node to node"). Pure.
namespace carillon {

struct ShareRequest {
  Hook hook;
  std::string node;  // the name of the node that is asked
  std::uint64_t epoch = 0;
  HookMark mark = HookMark::kNew;
  HookLack lack = {};             // of the whole second
  std::vector<ChunkInfo> chunks;  // none: all events of the second are deleted or lost
  friend bool operator==(const ShareRequest&, const ShareRequest&) = default;
};

struct ShareReply {
  Bytes events = {};                       // the responses of the calls that succeeded
  std::vector<std::uint32_t> undone = {};  // the indexes of the other calls' chunks, ascending
  HookAnswer failure = {};                 // of those calls, without a body; kDone: none failed
  bool blames_program = false;             // false: the node could not make those calls
};

Bytes Encode(const ShareRequest& request);
Bytes Encode(const ShareReply& reply);
// INVALID_ARGUMENT: malformed, or not of a valid hook on all nodes.
StatusOr<ShareRequest> DecodeShareRequest(ByteSpan bytes);
// `chunks`: how many the request had. DATA_LOSS: malformed.
StatusOr<ShareReply> DecodeShareReply(ByteSpan bytes, std::size_t chunks);

// Of two failures of one second, keeps the one that decides how the second is retried. A program's
// response counts more than an unreachable program, and a temporary error more than a refusal.
void KeepDecisiveFailure(HookAnswer* kept, const HookAnswer& other);

// A share is the chunks of one call of the program: those from `first` up to `limit`.
struct HookShare {
  std::size_t first = 0;
  std::size_t limit = 0;
  friend bool operator==(const HookShare&, const HookShare&) = default;
};
inline constexpr std::size_t kMaxShareChunks = 1000;
inline constexpr std::uint64_t kMaxShareBytes = std::uint64_t{16} << 20;  // unless it has one chunk

// Divides a request's chunks into shares of about the same number of chunks. There are at most
// Hook::parallel shares, unless the two limits need more. A request without chunks has one share.
std::vector<HookShare> SplitIntoShares(const ShareRequest& request);
// The query parameters of the call for `chunks`, a share of `request`. The value of `share` depends
// only on the chunks' keys. `edges`: as of HookQuery.
std::string ShareQuery(const ShareRequest& request, const std::vector<ChunkInfo>& chunks,
                       const BucketEdges& edges);

}  // namespace carillon
