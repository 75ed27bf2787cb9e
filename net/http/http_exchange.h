#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/time/clock.h"
#include "net/http/body_stream.h"
#include "net/http/incoming_request.h"

namespace carillon {

class HttpConnection;

inline constexpr std::string_view kGrpcStatusHeader = "grpc-status";

// A request and its response. Services add their own fields in a subclass. The object and its
// memory are reused for the next request.
//
// Threads: its loop's. While another thread holds it (HttpService::Hold), the loop leaves it alone.
class HttpExchange {
 public:
  HttpExchange() = default;
  virtual ~HttpExchange() = default;
  HttpExchange(const HttpExchange&) = delete;
  HttpExchange& operator=(const HttpExchange&) = delete;

  // Resets the exchange for the next request.
  virtual void Clear();

  // To respond, call BeginAnswer, AddHeader for each header, and one EndAnswer. An empty
  // `content_type` sends none.
  void BeginAnswer(int status, std::string_view content_type);
  void AddHeader(std::string_view name, std::string_view value);
  void EndAnswer(std::string_view body);
  void EndAnswer(SharedBytes body);
  // Ends the response to a gRPC call. The status follows the body as a trailer. It is a header if
  // the body is empty, or if an HTTP/1 client has not sent "TE: trailers".
  void EndGrpcAnswer(std::string_view body, std::string_view grpc_status);
  // Responds with a streamed body. The status line and the headers are sent when the stream yields
  // its first bytes. If it fails before that, HttpService::Fail is called. `is_endless`: the stream
  // may run for hours, and is cut off when the server stops.
  void EndAnswer(std::unique_ptr<BodyStream> body, bool is_endless);
  bool answered() const { return answered_; }
  // Discards the response, so that another can be written.
  void DropAnswer();

  IncomingRequest request;
  // These are set while the request is in progress.
  std::shared_ptr<HttpConnection> connection;
  std::uint64_t number = 0;     // among the requests of the connection
  Instant began{};              // when its first byte was read
  std::size_t taken_bytes = 0;  // charged to ServerLimits::max_bodies_bytes
  bool keep_alive = true;       // the connection stays open after the response
  bool needs_client = false;    // cancelled if the client disconnects before the response
  // The response is postponed: HttpService::TryAgain is called at `try_at`.
  bool waits = false;
  Instant try_at{};

 private:
  friend class Http2Session;
  friend class HttpConnection;
  friend class HttpService;
  void EndHead(std::size_t body_bytes);
  void EndStreamHead();
  void AppendConnection();

  bool held_ = false;
  bool answered_ = false;
  int status_ = 0;
  std::string answer_;  // the head, and a body that is small
  SharedBytes body_;    // a large body
  std::unique_ptr<BodyStream> stream_;
  bool is_endless_ = false;
};

// "Not Found" for 404.
std::string_view ReasonOf(int http_status);

}  // namespace carillon
