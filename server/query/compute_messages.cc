#include "server/query/compute_messages.h"

#include "base/chunk_key.h"
#include "base/coding.h"
#include "base/hash.h"

namespace carillon {

Bytes Encode(const ComputeRequest& order) {
  Bytes out;
  PutString(&out, order.sql);
  PutFixed(&out, static_cast<std::uint64_t>(order.now_us));
  PutVarint(&out, order.parameters.size());
  for (const sql::Value& value : order.parameters) sql::Encode(value, &out);
  PutString(&out, order.bucket);
  PutVarint(&out, order.chunks.size());
  for (const ChunkInfo& chunk : order.chunks) {
    PutString(&out, ToString(chunk.key));
    PutVarint(&out, chunk.value_bytes);
    PutFixed(&out, chunk.value_crc);
  }
  return out;
}

StatusOr<ComputeRequest> DecodeComputeRequest(ByteSpan bytes) {
  Decoder decoder(bytes);
  ComputeRequest order;
  order.sql = decoder.String();
  order.now_us = static_cast<std::int64_t>(decoder.Fixed<std::uint64_t>());
  for (std::uint64_t left = decoder.Varint(); left > 0 && !decoder.failed(); --left) {
    order.parameters.push_back(sql::Decode(&decoder));
  }
  order.bucket = decoder.String();
  for (std::uint64_t left = decoder.Varint(); left > 0 && !decoder.failed(); --left) {
    ChunkInfo& chunk = order.chunks.emplace_back();
    const ByteSpan text = decoder.String();
    chunk.value_bytes = static_cast<std::uint32_t>(decoder.Varint());
    chunk.value_crc = decoder.Fixed<std::uint32_t>();
    if (decoder.failed()) break;
    ASSIGN_OR_RETURN(chunk.key, ParseChunkKey(text));
  }
  if (!decoder.Done()) return InvalidArgument("malformed compute request");
  return order;
}

Bytes ComputeIdOf(ByteSpan request) {
  const Hash128Value hash = Hash128(request);
  Bytes id;
  PutFixed(&id, hash.low);
  PutFixed(&id, hash.high);
  return id;
}

Bytes Encode(const ComputeReply& reply) {
  Bytes out;
  PutVarint(&out, reply.counts.chunks);
  PutVarint(&out, reply.counts.events);
  PutVarint(&out, reply.counts.bytes);
  PutVarint(&out, reply.counts.unreadable);
  PutVarint(&out, reply.counts.kept);
  PutVarint(&out, reply.missing.size());
  for (const std::uint32_t place : reply.missing) PutVarint(&out, place);
  PutString(&out, reply.partial);
  return out;
}

StatusOr<ComputeReply> DecodeComputeReply(ByteSpan bytes) {
  Decoder decoder(bytes);
  ComputeReply reply;
  reply.counts.chunks = decoder.Varint();
  reply.counts.events = decoder.Varint();
  reply.counts.bytes = decoder.Varint();
  reply.counts.unreadable = decoder.Varint();
  reply.counts.kept = decoder.Varint();
  for (std::uint64_t left = decoder.Varint(); left > 0 && !decoder.failed(); --left) {
    reply.missing.push_back(static_cast<std::uint32_t>(decoder.Varint()));
  }
  reply.partial = decoder.String();
  if (!decoder.Done()) return DataLoss("malformed compute response");
  return reply;
}

}  // namespace carillon
