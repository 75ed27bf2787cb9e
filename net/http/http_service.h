#pragma once

#include <memory>
#include <mutex>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "net/http/http_exchange.h"
#include "net/http/server_host.h"
#include "net/http/socket_server.h"

namespace carillon {

// What requests of HTTP mean. There is one object a loop. HttpConnection reads requests and writes
// answers; this answers them.
//
// Threads: its loop's, except where said.
class HttpService : public LoopService {
 public:
  // Both outlive it.
  HttpService(SocketLoop* loop, ServerHost* host) : loop_(loop), host_(host) {}

  SocketLoop* loop() const { return loop_; }
  ServerHost* host() const { return host_; }

  // The head of a request is there, and a body follows. May answer: then the body is not read. May
  // lower IncomingRequest::max_body_bytes.
  virtual void ReceiveHead(HttpExchange* /*exchange*/) {}
  // The request is whole. When this returns it is answered, held, waits, or is answered later on
  // this thread, with HttpConnection::Continue.
  virtual void Receive(HttpExchange* exchange) = 0;
  // Goes on with one that waits, because its time has come, or because it can wait no longer: then
  // it is to be answered.
  virtual void TryAgain(HttpExchange* /*exchange*/, bool /*client_is_there*/) {}
  // Answers one that was not read to its end: nothing behind it can be understood.
  virtual void Refuse(HttpExchange* exchange, int status, std::string_view text) = 0;
  // Answers one whose streamed body failed before its first piece.
  virtual void Fail(HttpExchange* /*exchange*/, const Status& /*status*/) {}
  // The answer is on its way. Otherwise `status` says why not, or not all of it: CANCELLED if the
  // client has gone.
  virtual void End(HttpExchange* /*exchange*/, const Status& /*status*/) {}

  // For connections.
  HttpExchange* TakeExchange();
  void GiveExchange(HttpExchange* exchange);
  std::shared_ptr<Connection> NewConnection(int descriptor) override;
  std::string_view refusal() const override;

 protected:
  // Another thread may read the exchange from now on, until Complete, which has to follow.
  void Hold(HttpExchange* exchange);
  // Any thread. Many of them wake the loop once, and each of their connections writes once.
  void Complete(HttpExchange* exchange);

 private:
  virtual std::unique_ptr<HttpExchange> NewExchange() = 0;
  // One that was completed, and whose connection is there.
  virtual void Answer(HttpExchange* /*exchange*/) {}
  void HandleCompleted();

  SocketLoop* const loop_;
  ServerHost* const host_;
  std::vector<std::unique_ptr<HttpExchange>> exchanges_;
  std::vector<HttpExchange*> free_;
  std::vector<HttpExchange*> handled_;
  std::mutex mutex_;
  std::vector<HttpExchange*> completed_;  // under mutex_
};

}  // namespace carillon
