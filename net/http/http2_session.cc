#include "net/http/http2_session.h"

#include <nghttp2/nghttp2.h>

#include <array>

#include <fmt/format.h>

#include "base/check.h"
#include "base/text/split.h"
#include "net/http/http_connection.h"

namespace carillon {
namespace {

// Bytes are taken as they arrive, and count against the server's budget, so flow control need not
// slow a distant client.
constexpr std::int32_t kHttp2WindowBytes = 4 << 20;

std::string_view TextOfFrame(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

// nghttp2 copies both, and puts the name into lower case.
nghttp2_nv Http2Header(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

bool EndsStream(const nghttp2_frame& frame) {
  return (frame.hd.type == NGHTTP2_HEADERS || frame.hd.type == NGHTTP2_DATA) &&
         (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
}

}  // namespace

// A call of nghttp2_submit_* fails only without memory, or for a stream that is closed already, so
// its result is ignored.
struct Http2Session::Callbacks {
  static Http2Session* Of(void* user) { return static_cast<Http2Session*>(user); }

  static int OnBeginHeaders(nghttp2_session* /*session*/, const nghttp2_frame* frame, void* user) {
    if (frame->headers.cat == NGHTTP2_HCAT_REQUEST) Of(user)->Begin(frame->hd.stream_id);
    return 0;
  }

  static int OnHeader(nghttp2_session* /*session*/, const nghttp2_frame* frame,
                      const std::uint8_t* name, std::size_t name_size, const std::uint8_t* value,
                      std::size_t value_size, std::uint8_t /*flags*/, void* user) {
    Stream* const stream = Of(user)->Find(frame->hd.stream_id);
    if (stream != nullptr && stream->phase == Phase::kHead) {
      Of(user)->AddHeader(stream, TextOfFrame(name, name_size), TextOfFrame(value, value_size));
    }
    return 0;
  }

  static int OnData(nghttp2_session* /*session*/, std::uint8_t /*flags*/, std::int32_t id,
                    const std::uint8_t* bytes, std::size_t size, void* user) {
    Stream* const stream = Of(user)->Find(id);
    if (stream != nullptr && stream->phase == Phase::kBody) {
      Of(user)->AddBody(stream, TextOfFrame(bytes, size));
    }
    return 0;
  }

  static int OnFrame(nghttp2_session* /*session*/, const nghttp2_frame* frame, void* user) {
    Stream* const stream = Of(user)->Find(frame->hd.stream_id);
    if (stream == nullptr) return 0;
    if (stream->phase == Phase::kHead && frame->hd.type == NGHTTP2_HEADERS) {
      Of(user)->EndHead(stream);
    }
    if (stream->phase == Phase::kBody && EndsStream(*frame)) {
      stream->phase = Phase::kServed;
      Of(user)->connection_->service_->Receive(stream->exchange);
    }
    return 0;
  }

  // After a refusal, the client need not send the rest of its request.
  static int OnFrameSent(nghttp2_session* session, const nghttp2_frame* frame, void* /*user*/) {
    const std::int32_t id = frame->hd.stream_id;
    if (EndsStream(*frame) && ::nghttp2_session_get_stream_remote_close(session, id) == 0) {
      ::nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, id, NGHTTP2_NO_ERROR);
    }
    return 0;
  }

  static int OnClose(nghttp2_session* /*session*/, std::int32_t id, std::uint32_t /*error*/,
                     void* user) {
    Of(user)->End(id);
    return 0;
  }

  static ssize_t ReadBody(nghttp2_session* session, std::int32_t id, std::uint8_t* into,
                          std::size_t room, std::uint32_t* flags, nghttp2_data_source* /*source*/,
                          void* user) {
    Stream* const stream = Of(user)->Find(id);
    if (stream == nullptr) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    const std::size_t size = stream->unsent.copy(reinterpret_cast<char*>(into), room);
    stream->unsent.remove_prefix(size);
    if (stream->unsent.empty()) *flags |= NGHTTP2_DATA_FLAG_EOF;
    if (stream->unsent.empty() && !stream->grpc_status.empty()) {
      *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
      const nghttp2_nv trailer = Http2Header(kGrpcStatusHeader, stream->grpc_status);
      ::nghttp2_submit_trailer(session, id, &trailer, 1);
    }
    return static_cast<ssize_t>(size);
  }
};

Http2Session::Http2Session(HttpConnection* connection) : connection_(connection) {
  nghttp2_session_callbacks* callbacks = nullptr;
  CHECK(::nghttp2_session_callbacks_new(&callbacks) == 0);
  ::nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, Callbacks::OnBeginHeaders);
  ::nghttp2_session_callbacks_set_on_header_callback(callbacks, Callbacks::OnHeader);
  ::nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, Callbacks::OnData);
  ::nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, Callbacks::OnFrame);
  ::nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, Callbacks::OnFrameSent);
  ::nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, Callbacks::OnClose);
  CHECK(::nghttp2_session_server_new(&session_, callbacks, this) == 0);
  ::nghttp2_session_callbacks_del(callbacks);
  const ServerLimits& limits = connection_->host_->limits();
  const auto settings = std::to_array<nghttp2_settings_entry>({
      {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, static_cast<std::uint32_t>(limits.max_pipelined)},
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kHttp2WindowBytes},
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, limits.max_header_bytes},
  });
  ::nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  ::nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, kHttp2WindowBytes);
}

Http2Session::~Http2Session() {
  ::nghttp2_session_del(session_);
}

bool Http2Session::is_over() const {
  return has_failed_ || (::nghttp2_session_want_read(session_) == 0 &&
                         ::nghttp2_session_want_write(session_) == 0);
}

Http2Session::Stream* Http2Session::Find(std::int32_t id) {
  const auto found = streams_.find(id);
  return found == streams_.end() ? nullptr : &found->second;
}

void Http2Session::Feed(std::string_view bytes) {
  const auto* const data = reinterpret_cast<const std::uint8_t*>(bytes.data());
  has_failed_ = has_failed_ || ::nghttp2_session_mem_recv(session_, data, bytes.size()) < 0;
}

void Http2Session::Begin(std::int32_t id) {
  if (goes_away_ || streams_.size() >= connection_->host_->limits().max_pipelined) {
    ::nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, id, NGHTTP2_REFUSED_STREAM);
    return;
  }
  streams_.emplace(id, Stream{.exchange = connection_->NewExchange()});
}

void Http2Session::AddHeader(Stream* stream, std::string_view name, std::string_view value) const {
  constexpr std::size_t kBytesOfEachHeader = 32;  // RFC 9113, 6.5.2
  stream->header_bytes += name.size() + value.size() + kBytesOfEachHeader;
  if (stream->header_bytes > connection_->host_->limits().max_header_bytes) return;
  stream->headers.emplace_back(name, value);
}

void Http2Session::EndHead(Stream* stream) {
  const ServerLimits& limits = connection_->host_->limits();
  const auto headers = std::exchange(stream->headers, {});
  std::string_view method;
  std::string_view target;
  for (const auto& [name, value] : headers) {
    if (name == ":method") method = value;
    if (name == ":path") target = value;
  }
  IncomingRequest& request = stream->exchange->request;
  request.Begin(method, target);
  request.chunked = true;
  request.max_body_bytes = limits.max_body_bytes;
  for (const auto& [name, value] : headers) {
    if (name == ":authority") request.AddHeader("host", value);
    if (!name.starts_with(':')) request.AddHeader(name, value);
  }
  if (stream->header_bytes > limits.max_header_bytes || request.headers() > limits.max_headers) {
    return Refuse(stream, 431,
                  fmt::format("the header has more than {} bytes or {} fields",
                              limits.max_header_bytes, limits.max_headers));
  }
  connection_->service_->ReceiveHead(stream->exchange);
  stream->phase = stream->exchange->answered() ? Phase::kServed : Phase::kBody;
}

void Http2Session::AddBody(Stream* stream, std::string_view piece) {
  IncomingRequest& request = stream->exchange->request;
  if (request.body_bytes() + piece.size() > request.max_body_bytes) {
    return Refuse(stream, 413,
                  fmt::format("the body has more than {} bytes", request.max_body_bytes));
  }
  request.AppendBody(piece);
  if (!connection_->AccountBody(stream->exchange)) Refuse(stream, 503, kNoRoomForBody);
}

void Http2Session::Refuse(Stream* stream, int status, std::string_view text) {
  stream->phase = Phase::kServed;
  connection_->service_->Refuse(stream->exchange, status, text);
}

// An exchange holds its response in the form of HTTP/1.1.
void Http2Session::Respond(std::int32_t id, Stream* stream) {
  const HttpExchange& exchange = *stream->exchange;
  CHECK(exchange.stream_ == nullptr);
  stream->phase = Phase::kResponding;
  stream->responded = connection_->active_ = SystemClock().Now();
  const std::string_view answer = exchange.answer_;
  const std::size_t end = answer.find("\r\n\r\n");
  stream->unsent = exchange.body_.size() > 0 ? exchange.body_.view() : answer.substr(end + 4);
  const std::string status = std::to_string(exchange.status_);
  std::vector<nghttp2_nv> headers = {Http2Header(":status", status)};
  std::string_view head = answer.substr(0, end);
  TakeLine(&head);
  while (!head.empty()) {
    std::string_view value = TakeLine(&head);
    const std::string_view name = TakeUntil(&value, ':');
    value = TrimAny(value, " \r");
    if (name == kGrpcStatusHeader && !stream->unsent.empty()) {
      stream->grpc_status = value;
    } else if (name != "Connection" && name != "Content-Length") {
      headers.push_back(Http2Header(name, value));
    }
  }
  const nghttp2_data_provider body{.source = {}, .read_callback = Callbacks::ReadBody};
  ::nghttp2_submit_response(session_, id, headers.data(), headers.size(),
                            stream->unsent.empty() ? nullptr : &body);
}

void Http2Session::Collect(std::string* out) {
  for (auto next = streams_.begin(); next != streams_.end() && !has_failed_;) {
    auto& [id, stream] = *next++;
    if (stream.exchange->held_) continue;
    if (stream.phase == Phase::kServed && stream.exchange->answered()) {
      Respond(id, &stream);
    } else if (stream.phase == Phase::kReset) {
      End(id);
    }
  }
  while (!has_failed_) {
    const std::uint8_t* bytes = nullptr;
    const ssize_t size = ::nghttp2_session_mem_send(session_, &bytes);
    has_failed_ = size < 0;
    if (size <= 0) break;
    out->append(TextOfFrame(bytes, static_cast<std::size_t>(size)));
  }
}

void Http2Session::End(std::int32_t id) {
  Stream* const stream = Find(id);
  if (stream == nullptr) return;
  if (stream->exchange->held_) {
    stream->phase = Phase::kReset;
    return;
  }
  Release(*stream);
  streams_.erase(id);
}

void Http2Session::Release(const Stream& stream) {
  const bool is_sent = stream.phase == Phase::kResponding && stream.unsent.empty();
  HttpService* const service = connection_->service_;
  service->End(stream.exchange, is_sent ? OkStatus() : Cancelled("the stream is closed"));
  service->GiveExchange(stream.exchange);
}

bool Http2Session::Tick(Instant now) {
  for (auto& [id, stream] : streams_) {
    HttpExchange* const exchange = stream.exchange;
    if (exchange->held_) continue;
    switch (stream.phase) {
      case Phase::kHead:
        if (connection_->IsSlow(*exchange, /*has_head=*/false, now)) return false;
        break;
      case Phase::kBody:
        if (!connection_->IsSlow(*exchange, /*has_head=*/true, now)) break;
        connection_->host_->CountTimeout();
        Refuse(&stream, 408, kRequestIsSlow);
        break;
      case Phase::kServed:
        connection_->TryIfDue(exchange, now);
        break;
      case Phase::kResponding:
        if (now - stream.responded > connection_->host_->write_timeout()) return false;
        break;
      case Phase::kReset:
        break;
    }
  }
  return true;
}

void Http2Session::GoAway() {
  if (has_failed_ || std::exchange(goes_away_, true)) return;
  ::nghttp2_submit_goaway(session_, NGHTTP2_FLAG_NONE,
                          ::nghttp2_session_get_last_proc_stream_id(session_), NGHTTP2_NO_ERROR,
                          nullptr, 0);
}

void Http2Session::Abandon() {
  has_failed_ = true;
  for (const auto& [id, stream] : std::exchange(streams_, {})) {
    if (!stream.exchange->held_) Release(stream);  // else it comes back by HttpService::Complete
  }
}

}  // namespace carillon
