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

// A request and its answer. Services add what they need in a class of their own. Used again for the
// next request, with its memory.
//
// Threads: its loop's; while others hold it (HttpService::Hold), nobody touches it.
class HttpExchange {
 public:
  HttpExchange() = default;
  virtual ~HttpExchange() = default;
  HttpExchange(const HttpExchange&) = delete;
  HttpExchange& operator=(const HttpExchange&) = delete;

  // Empty again.
  virtual void Clear();

  // An answer: Begin, headers, and one End. `content_type`: empty: none.
  void BeginAnswer(int status, std::string_view content_type);
  void AddHeader(std::string_view name, std::string_view value);
  void EndAnswer(std::string_view body);
  void EndAnswer(SharedBytes body);
  // The head is sent with the first piece: if there is none, HttpService::Fail is called.
  // `is_endless`: it may go on for hours, and is cut off when the server stops.
  void EndAnswer(std::unique_ptr<BodyStream> body, bool is_endless);
  bool answered() const { return answered_; }
  // Takes the answer back, for another.
  void DropAnswer();

  IncomingRequest request;
  // While it is under way:
  std::shared_ptr<HttpConnection> connection;
  std::uint64_t number = 0;     // among all of the connection's
  Instant began{};              // when its first byte was read
  std::size_t taken_bytes = 0;  // of ServerLimits::max_bodies_bytes
  bool keep_alive = true;       // the connection goes on after the answer
  bool needs_client = false;    // it is given up if its client ends before it is answered
  // Not answered yet: HttpService::TryAgain is to be called, and when.
  bool waits = false;
  Instant try_at{};

 private:
  friend class HttpConnection;
  friend class HttpService;
  void EndHead(std::size_t body_bytes);
  void EndStreamHead();
  void AppendConnection();

  bool held_ = false;
  bool answered_ = false;
  int status_ = 0;
  std::string answer_;  // the head, and a body that is small
  SharedBytes body_;    // one that is not
  std::unique_ptr<BodyStream> stream_;
  bool is_endless_ = false;
};

// "Not Found" for 404.
std::string_view ReasonOf(int http_status);

}  // namespace carillon
