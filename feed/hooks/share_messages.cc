#include "feed/hooks/share_messages.h"

#include <algorithm>

#include "base/coding.h"
#include "base/hash.h"

namespace carillon {
namespace {

int WeightOf(HookAnswer::Kind kind) {
  switch (kind) {
    case HookAnswer::Kind::kDone:
      return 0;
    case HookAnswer::Kind::kAway:
      return 1;
    case HookAnswer::Kind::kRefused:
      return 2;
    case HookAnswer::Kind::kFailed:
      break;
  }
  return 3;
}

}  // namespace

Bytes Encode(const ShareRequest& request) {
  Bytes out;
  PutString(&out, EncodeHook(request.hook));
  PutString(&out, request.node);
  PutVarint(&out, request.epoch);
  PutVarint(&out, static_cast<std::uint64_t>(request.mark));
  PutVarint(&out, request.lack.lost);
  PutVarint(&out, request.chunks.size());
  for (const ChunkInfo& chunk : request.chunks) {
    PutString(&out, ToString(chunk.key));
    PutVarint(&out, chunk.events);
    PutVarint(&out, chunk.raw_bytes);
    PutVarint(&out, chunk.value_bytes);
    PutFixed(&out, chunk.value_crc);
  }
  for (const std::string& name : request.lack.without) PutString(&out, name);
  return out;
}

StatusOr<ShareRequest> DecodeShareRequest(ByteSpan bytes) {
  Decoder decoder(bytes);
  ShareRequest request;
  const StatusOr<Hook> hook = DecodeHook(decoder.String());
  request.node = decoder.String();
  request.epoch = decoder.Varint();
  const std::uint64_t mark = decoder.Varint();
  request.lack.lost = decoder.Varint();
  for (std::uint64_t left = decoder.Varint(); left > 0 && !decoder.failed(); --left) {
    ChunkInfo& chunk = request.chunks.emplace_back();
    ASSIGN_OR_RETURN(chunk.key, ParseChunkKey(decoder.String()));
    chunk.events = decoder.Varint();
    chunk.raw_bytes = decoder.Varint();
    chunk.value_bytes = static_cast<std::uint32_t>(decoder.Varint());
    chunk.value_crc = decoder.Fixed<std::uint32_t>();
  }
  while (!decoder.Done() && !decoder.failed()) {
    RETURN_IF_ERROR(CheckName("writer", request.lack.without.emplace_back(decoder.String())));
  }
  if (!decoder.Done() || !hook.ok() || !hook->all_nodes() ||
      mark > static_cast<std::uint64_t>(HookMark::kReplay)) {
    return InvalidArgument("malformed request to call a hook");
  }
  RETURN_IF_ERROR(Validate(*hook));
  RETURN_IF_ERROR(CheckName("node", request.node));
  request.hook = *hook;
  request.mark = static_cast<HookMark>(mark);
  return request;
}

Bytes Encode(const ShareReply& reply) {
  Bytes out;
  PutString(&out, reply.events);
  PutVarint(&out, static_cast<std::uint64_t>(reply.failure.kind));
  PutString(&out, reply.failure.trouble);
  PutVarint(&out, reply.blames_program ? 1 : 0);
  PutVarint(&out, reply.undone.size());
  for (const std::uint32_t index : reply.undone) PutVarint(&out, index);
  return out;
}

StatusOr<ShareReply> DecodeShareReply(ByteSpan bytes, std::size_t chunks) {
  const auto malformed = [] { return DataLoss("malformed reply to a call of a hook"); };
  Decoder decoder(bytes);
  ShareReply reply;
  reply.events = decoder.String();
  const std::uint64_t kind = decoder.Varint();
  if (kind > static_cast<std::uint64_t>(HookAnswer::Kind::kAway)) return malformed();
  reply.failure.kind = static_cast<HookAnswer::Kind>(kind);
  reply.failure.trouble = decoder.String();
  reply.blames_program = decoder.Varint() != 0;
  for (std::uint64_t left = decoder.Varint(); left > 0 && !decoder.failed(); --left) {
    const std::uint64_t index = decoder.Varint();
    if (index >= chunks || (!reply.undone.empty() && index <= reply.undone.back())) {
      return malformed();
    }
    reply.undone.push_back(static_cast<std::uint32_t>(index));
  }
  const bool is_consistent = chunks == 0 || reply.undone.empty() == reply.failure.is_done();
  if (!decoder.Done() || !is_consistent) return malformed();
  return reply;
}

void KeepDecisiveFailure(HookAnswer* kept, const HookAnswer& other) {
  if (WeightOf(other.kind) > WeightOf(kept->kind)) *kept = other;
}

std::vector<HookShare> SplitIntoShares(const ShareRequest& request) {
  const std::size_t count = request.chunks.size();
  const std::size_t most = std::min<std::size_t>(
      (count + request.hook.parallel - 1) / request.hook.parallel, kMaxShareChunks);
  std::vector<HookShare> shares(1);
  std::uint64_t bytes = 0;
  for (std::size_t i = 0; i < count; ++i) {
    const std::uint64_t more = std::min(request.chunks[i].raw_bytes, kMaxShareBytes);
    if (i - shares.back().first == most || bytes + more > kMaxShareBytes) {
      shares.push_back({.first = i, .limit = i});
      bytes = 0;
    }
    ++shares.back().limit;
    bytes += more;
  }
  return shares;
}

std::string ShareQuery(const ShareRequest& request, const std::vector<ChunkInfo>& chunks,
                       const BucketEdges& edges) {
  std::uint64_t id = 0;
  for (const ChunkInfo& chunk : chunks) id += Hash64(ToString(chunk.key));
  return fmt::format("{}&share={:016x}&node={}",
                     HookQuery(request.epoch, request.mark, request.lack, edges), id, request.node);
}

}  // namespace carillon
