// A node's gRPC requests, plain or compressed: no request grows beyond 128 MiB when it is parsed.
// Input: a byte, then a message. If the byte is 255, the message repeats up to the size limit.
#include <cstddef>
#include <cstdint>

#include "base/check.h"
#include "carillon/v1/events.pb.h"
#include "proto/byte_buffer.h"
#include "proto/wire.h"
#include "server/api/request_parser.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace carillon;  // NOLINT: this function must be global
  if (size < 2) return 0;
  const std::string_view piece(reinterpret_cast<const char*>(data) + 1, size - 1);
  Bytes bytes(piece);
  while (data[0] == 255 && bytes.size() + piece.size() <= wire::kMaxMessageBytes) bytes += piece;
  v1::PutChunksRequest request;
  const Status status = ParseRequest(ToByteBuffer(Rope(std::move(bytes))), &request);
  CHECK(status.ok() || status.code() == StatusCode::kInvalidArgument ||
        status.code() == StatusCode::kResourceExhausted);
  CHECK(request.SpaceUsedLong() <= std::size_t{128} << 20);
  return 0;
}
