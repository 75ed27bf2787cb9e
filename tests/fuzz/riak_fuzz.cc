// Requests of Riak's clients, read as a Protocol Buffers message and as HTTP.
#include <cstddef>
#include <cstdint>

#include "base/check.h"
#include "net/http/request_reader.h"
#include "tools/riak/http_codec.h"
#include "tools/riak/protobuf_codec.h"

using namespace carillon;  // NOLINT: the function below must be global

namespace {

void CheckRequest(const StatusOr<riak::Request>& request) {
  if (!request.ok()) {
    CHECK(riak::ErrorReply(request.status()).status / 100 == 4);
    CHECK(riak::ErrorFrame(request.status()).size() > riak::kLengthBytes);
    return;
  }
  const riak::Response echo{.content = request->content};
  CHECK(riak::ResponseFrame(*request, echo).size() > riak::kLengthBytes);
  if (request->kind < riak::Request::Kind::kGet) return;
  CHECK(riak::ReplyTo(*request, echo).status == 200);
  if (request->bucket == riak::Bucket::kData) {
    CHECK(Validate(request->key).ok());
  } else if (const auto keys = riak::ParseKeyList(request->content.value, request->key);
             keys.ok()) {
    for (const ChunkKey& key : *keys) CHECK(Validate(key).ok() && key.epoch == request->key.epoch);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  CheckRequest(riak::ParseMessage(bytes));
  IncomingRequest http;
  RequestReader reader(ServerLimits{});
  reader.Begin(&http);
  std::size_t taken = 0;
  if (reader.Feed(bytes, &taken) == RequestReader::Progress::kWhole) {
    CheckRequest(riak::ParseHttpRequest(http));
  }
  return 0;
}
