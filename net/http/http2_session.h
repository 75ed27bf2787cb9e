#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time/clock.h"
#include "net/http/http_exchange.h"

struct nghttp2_session;

namespace carillon {

// A connection that begins with these bytes speaks HTTP/2.
inline constexpr std::string_view kHttp2Start = "PRI * HTTP/2";

// The streams of an HttpConnection that speaks HTTP/2. Each stream is an HttpExchange, under the
// limits and timeouts of a request of HTTP/1.1, so a service need not know the version.
// ServerLimits::max_pipelined limits the streams, including those that the client has reset while
// the service still works on them. The header `grpc-status` is sent after the body, as gRPC
// requires. A response cannot be a BodyStream. nghttp2 reads and writes the frames.
//
// Threads: its connection's.
class Http2Session {
 public:
  // `connection` owns this.
  explicit Http2Session(HttpConnection* connection);
  ~Http2Session();
  Http2Session(const Http2Session&) = delete;
  Http2Session& operator=(const Http2Session&) = delete;

  // Takes the client's bytes, from the first one on, and passes complete requests to the service.
  void Feed(std::string_view bytes);
  // Appends all that can be sent now, including the responses that have become ready.
  void Collect(std::string* out);
  // Continues postponed requests, and refuses slow ones. False: the client has stalled within a
  // head, or does not accept a response, so the connection must be closed.
  bool Tick(Instant now);
  // Announces that no further stream is served. The client may repeat such a stream elsewhere.
  void GoAway();
  // Ends all exchanges, because the connection is closed.
  void Abandon();

  bool is_idle() const { return streams_.empty(); }
  // Nothing more will be read or sent.
  bool is_over() const;

 private:
  enum class Phase : std::uint8_t { kHead, kBody, kServed, kResponding, kReset };
  struct Stream {
    HttpExchange* exchange = nullptr;
    Phase phase = Phase::kHead;
    std::vector<std::pair<std::string, std::string>> headers = {};  // while the head is read
    std::size_t header_bytes = 0;
    std::string_view unsent = {};       // of the response's body
    std::string_view grpc_status = {};  // follows the body
    Instant responded = {};
  };
  struct Callbacks;

  Stream* Find(std::int32_t id);
  void Begin(std::int32_t id);
  void AddHeader(Stream* stream, std::string_view name, std::string_view value) const;
  void EndHead(Stream* stream);
  void AddBody(Stream* stream, std::string_view piece);
  void Refuse(Stream* stream, int status, std::string_view text);
  void Respond(std::int32_t id, Stream* stream);
  void End(std::int32_t id);
  void Release(const Stream& stream);

  HttpConnection* const connection_;
  nghttp2_session* session_ = nullptr;
  std::map<std::int32_t, Stream> streams_;
  bool has_failed_ = false;  // nghttp2 cannot go on
  bool goes_away_ = false;
};

}  // namespace carillon
