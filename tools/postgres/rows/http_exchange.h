#pragma once

#include <curl/curl.h>

#include <cstddef>
#include <string>
#include <vector>

#include "tools/postgres/rows/node_endpoint.h"
#include "tools/postgres/rows/silence_watch.h"

namespace carillon::postgres {

// A non-blocking HTTP client that sends one request at a time to a node. One caller at a time. It
// has no threads, except those in which libcurl resolves names.
//
// Until its response begins, a request moves to the next node if its node is unreachable, frozen
// (SilenceWatch), or returns 503. The process then sends later requests to that node first.
class HttpExchange {
 public:
  enum class State : unsigned char { kIdle, kUnderWay, kDone, kFailed };

  explicit HttpExchange(const NodeEndpoint& door);
  ~HttpExchange();  // as Stop
  HttpExchange(const HttpExchange&) = delete;
  HttpExchange& operator=(const HttpExchange&) = delete;

  // Starts a POST of `body` to /v1/query. Requires: no request is in progress.
  void Ask(std::string body);
  // Starts a GET of `path`. Requires: no request is in progress.
  void Get(std::string path);
  // Repeats the last request after a short pause. Requires: that request has ended.
  void AskAgain();
  void Stop();  // closes the connection if the response is incomplete
  // Advances the request as far as possible without blocking.
  void Work();
  // A file descriptor to poll. It becomes readable when Work should be called.
  int descriptor() const { return events_; }

  State state() const { return state_; }
  // The received bytes that the caller has not consumed: the result with status 200, else the
  // error.
  std::string* received() { return &received_; }
  // Pauses or resumes receiving, so that a slow caller slows the node down.
  void SetPaused(bool paused);
  long status() const;  // the HTTP status, once the response has begun
  const std::string& error() const { return error_; }  // kFailed: with the node's address

 private:
  static int WatchSocket(CURL* request, curl_socket_t socket, int what, void* self, void* known);
  static int HearOfTimer(CURLM* multi, long milliseconds, void* self);
  static std::size_t Receive(const char* bytes, std::size_t size, std::size_t count, void* self);
  void SetTimer(long milliseconds);
  void SetDoor(const NodeEndpoint& door);
  void SetLogin(const NodeEndpoint& door);
  std::string UrlOf(std::size_t node, const std::string& path) const;
  void Start();
  void MoveTo(std::size_t node);
  void EndAttempt();
  void Fail(const std::string& why);
  void TakeResult();
  void HandleEnd(CURLcode result);
  bool MayMove() const { return !has_begun_ && tried_ + 1 < nodes_.size(); }
  void Apply(SilenceWatch::Action action);
  void StartProbe();
  void EndProbe();

  const std::vector<std::string> nodes_;
  const bool has_tls_;
  std::size_t node_ = 0;
  std::size_t tried_ = 0;
  int reconnects_ = 0;                 // of this request, after a connection went silent
  std::vector<std::size_t> refusers_;  // the nodes that have returned 503 for this request
  SilenceWatch watch_;
  int events_ = -1;  // epoll, of all of libcurl's sockets and the timers
  int timer_ = -1;
  int ticker_ = -1;  // for watch_
  CURLM* multi_ = nullptr;
  CURL* request_ = nullptr;
  CURL* probe_ = nullptr;  // while a probe runs
  curl_slist* headers_ = nullptr;
  State state_ = State::kIdle;
  bool is_added_ = false;
  bool waits_ = false;  // to ask again
  bool is_paused_ = false;
  bool has_begun_ = false;  // the response's body
  bool has_news_ = false;   // bytes have come that watch_ does not know of
  std::string path_;
  std::string body_;  // empty: GET
  std::string received_;
  std::string error_;
};

}  // namespace carillon::postgres
