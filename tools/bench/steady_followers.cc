#include "tools/bench/steady_followers.h"

#include <memory>

#include <zstd.h>

#include "base/chunk/chunk_codec.h"
#include "tools/bench/steady_bench.h"

namespace carillon {
namespace {

// Cuts a body into zstd frames. Each is a chunk, heads, or the space that an idle stream sends.
class FrameCounter {
 public:
  explicit FrameCounter(const SteadyFollower& follower) : follower_(follower) {}

  static std::size_t Receive(char* bytes, std::size_t size, std::size_t count, void* counter) {
    static_cast<FrameCounter*>(counter)->Add({bytes, size * count});
    return size * count;
  }
  // After an error status, this is the node's reason.
  const Bytes& rest() const { return rest_; }

 private:
  static bool IsChunk(ByteSpan frame) {
    constexpr std::size_t kMaxHeadsBytes = 32 << 10;
    if (DecodedBytesOf(frame) > kMaxHeadsBytes) return true;
    const Bytes text = DecodeChunkValue(frame).value_or("");
    return text != " " && !text.starts_with(R"({"second":)");
  }

  void Add(ByteSpan bytes) {
    rest_ += bytes;
    ByteSpan unread = rest_;
    while (true) {
      const std::size_t size = ZSTD_findFrameCompressedSize(unread.data(), unread.size());
      if (ZSTD_isError(size) != 0) break;
      if (IsChunk(unread.substr(0, size))) follower_.on_chunk(size);
      unread.remove_prefix(size);
    }
    rest_.erase(0, rest_.size() - unread.size());
  }

  const SteadyFollower& follower_;
  Bytes rest_;
};

}  // namespace

Status FollowByClient(Client* client, const SteadyFollower& follower) {
  const auto stream = client->Follow({.bucket = kSteadyBucket, .from = follower.from});
  while (follower.is_wanted()) {
    ASSIGN_OR_RETURN(const std::optional<LiveItem> item, stream->Next());
    if (item && item->chunk) follower.on_chunk(item->value.size());
  }
  return OkStatus();
}

// With a multi handle, the follower ends soon enough not to lengthen the measured time.
Status FollowByHttp(const HttpNodes& nodes, std::size_t turn, const SteadyFollower& follower,
                    bool is_complete) {
  constexpr int kPollMs = 100;
  CurlClient client;
  FrameCounter counter(follower);
  nodes.Prepare(&client, turn,
                {.url = fmt::format("/v1/events?bucket={}&{}=1&compress=1&from={}", kSteadyBucket,
                                    is_complete ? "complete" : "follow", follower.from),
                 .headers = MakeCurlHeaders({"Accept-Encoding: zstd"})});
  curl_easy_setopt(client.handle(), CURLOPT_WRITEFUNCTION, &FrameCounter::Receive);
  curl_easy_setopt(client.handle(), CURLOPT_WRITEDATA, &counter);
  curl_easy_setopt(client.handle(), CURLOPT_BUFFERSIZE, long{256} << 10);
  const std::unique_ptr<CURLM, decltype(&curl_multi_cleanup)> multi(curl_multi_init(),
                                                                    &curl_multi_cleanup);
  curl_multi_add_handle(multi.get(), client.handle());
  int running = 1;
  while (running > 0 && follower.is_wanted()) {
    curl_multi_poll(multi.get(), nullptr, 0, kPollMs, nullptr);
    curl_multi_perform(multi.get(), &running);
  }
  curl_multi_remove_handle(multi.get(), client.handle());
  if (running > 0) return OkStatus();
  return Unavailable("the tail has ended: {}",
                     client.error_detail().empty() ? counter.rest() : client.error_detail());
}

}  // namespace carillon
