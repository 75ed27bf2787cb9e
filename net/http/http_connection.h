#pragma once

#include <array>
#include <deque>
#include <memory>
#include <string>
#include <string_view>

#include "net/http/http_service.h"
#include "net/http/peer_socket.h"
#include "net/http/request_reader.h"

namespace carillon {

class Http2Session;

inline constexpr std::string_view kNoRoomForBody = "too much request data in progress; retry later";
inline constexpr std::string_view kRequestIsSlow = "timed out reading the request";

// One HTTP connection. Each request goes to the service as soon as it is read. Responses are
// written in the order of the requests, and those that are ready share one write.
//
//   open --last answer, a refusal, or the client's end--> lingering --client's end, 2 s--> closed
//
// While lingering, it discards input, so that a TCP reset does not destroy the last response.
//
// At steady state a request costs one recv, one send, and a share of an epoll_wait. While too many
// pipelined requests are in progress, it buffers the bytes of at most one more recv. It asks a
// streamed body (BodyStream) for more bytes only when all earlier output is written.
//
// With `takes_http2`, a client may begin with the preface of HTTP/2. An Http2Session then takes the
// place of the reader and of the queue.
//
// Threads: its loop's.
class HttpConnection final : public Connection,
                             public std::enable_shared_from_this<HttpConnection> {
 public:
  // Takes ownership of the descriptor. Requires: ServerHost::TakeConnection has counted this
  // connection against the server's limit. The connection itself calls GiveConnection.
  HttpConnection(int descriptor, HttpService* service, bool takes_http2 = false);
  ~HttpConnection() override;

  void Start() override;

  // Writes the responses that are ready, and continues to read.
  void Continue();
  // The exchange with this number; nullptr: it has ended.
  HttpExchange* Find(std::uint64_t number) const;
  const PeerSocket& socket() const { return socket_; }
  bool closed() const { return closed_; }
  bool is_http2() const { return http2_ != nullptr; }
  bool draining() const { return host_->draining(); }

  void OnReady(bool readable, bool writable) override;
  void Tick(Instant now) override;
  void Drain() override;
  void Close() override;

 private:
  friend class Http2Session;
  void Watch();
  void Read();
  void Feed(std::string_view bytes);
  std::size_t Consume(std::string_view bytes);
  HttpExchange* NewExchange();
  void Begin();
  void BeginHttp2();
  void LookAtHead();
  bool AccountBody(HttpExchange* exchange);
  void Refuse(int status, std::string_view text);
  void Flush();
  void CollectAnswers();
  bool Write();
  bool TryIfDue(HttpExchange* exchange, Instant now);
  bool TryWaiting(Instant now);
  void Pull();
  bool TakePiece(HttpExchange* exchange, BodyStream::Piece piece);
  void PutPiece(SharedBytes bytes, bool chunked);
  void Release(const Status& status);
  void Linger();
  bool IsSlow(const HttpExchange& exchange, bool has_head, Instant now) const;
  bool IsStreaming() const;
  bool HasRoom() const;
  bool IsIdle() const;
  std::size_t unwritten() const { return out_.size() + body_.size() + end_.size() - written_; }

  HttpService* const service_;
  SocketLoop* const loop_;
  ServerHost* const host_;
  PeerSocket socket_;
  RequestReader reader_;
  const bool takes_http2_;
  std::unique_ptr<Http2Session> http2_;  // null: HTTP/1.1

  std::string in_;                   // read, and not parsed yet
  HttpExchange* current_ = nullptr;  // being read
  std::deque<HttpExchange*> queue_;  // read, in order, not written yet
  std::uint64_t requests_ = 0;
  // The bytes to write next: out_, body_, and end_, in this order.
  std::string out_;
  SharedBytes body_;
  std::string_view end_;           // ends the HTTP chunk in body_
  std::size_t written_ = 0;        // of all three
  std::size_t answers_bytes_ = 0;  // charged to ServerLimits::max_bodies_bytes for out_
  Instant active_;                 // when the last answer was ready, or the connection began
  Instant stuck_since_;            // since when writes block; zero: they do not
  std::size_t progress_ = 0;       // bytes written since then
  Instant lingers_since_;
  std::size_t lingered_bytes_ = 0;
  bool continued_ = false;  // "100 Continue" was sent for current_
  bool reading_ = false;    // the events that epoll watches for
  bool writing_ = false;
  bool pulls_ = false;      // a call of the stream is scheduled, or the stream will wake us
  bool head_sent_ = false;  // of the stream
  bool last_ = false;       // no more requests: linger when all is written
  bool torn_ = false;       // a body is incomplete: close when all is written
  bool client_ended_ = false;
  bool lingering_ = false;
  bool closed_ = false;
};

}  // namespace carillon
