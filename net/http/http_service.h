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

// Handles HTTP requests. Each loop has one service. HttpConnection reads the requests and writes
// the responses, and the service produces the responses.
//
// Threads: its loop's, except where noted.
class HttpService : public LoopService {
 public:
  // Both outlive it.
  HttpService(SocketLoop* loop, ServerHost* host) : loop_(loop), host_(host) {}

  SocketLoop* loop() const { return loop_; }
  ServerHost* host() const { return host_; }

  // Called when the head of a request has arrived and a body follows. If it responds, the body is
  // not read. It may lower IncomingRequest::max_body_bytes.
  virtual void ReceiveHead(HttpExchange* /*exchange*/) {}
  // Called with a complete request. It must respond, call Hold, set HttpExchange::waits, or respond
  // later on this thread and then call HttpConnection::Continue.
  virtual void Receive(HttpExchange* exchange) = 0;
  // Continues a postponed request when its time has come, the client has disconnected, or the
  // server is stopping. In the last two cases it must respond.
  virtual void TryAgain(HttpExchange* /*exchange*/, bool /*client_is_there*/) {}
  // Responds to a request that was not read to its end. The bytes after it cannot be parsed.
  virtual void Refuse(HttpExchange* exchange, int status, std::string_view text) = 0;
  // Responds with an error when the BodyStream of a response has failed before anything was sent.
  virtual void Fail(HttpExchange* /*exchange*/, const Status& /*status*/) {}
  // Called when an exchange ends. OK: the response is being sent. Otherwise `status` says why all
  // or a part of it was not sent: CANCELLED if the client has disconnected.
  virtual void End(HttpExchange* /*exchange*/, const Status& /*status*/) {}

  // A connection takes an HttpExchange from this service's pool for each request, and gives it back
  // afterwards for reuse.
  HttpExchange* TakeExchange();
  void GiveExchange(HttpExchange* exchange);
  std::shared_ptr<Connection> NewConnection(int descriptor) override;
  std::string_view refusal() const override;

 protected:
  // Lets another thread read `exchange`: the event loop leaves it alone until Complete is called
  // for it, which must follow.
  void Hold(HttpExchange* exchange);
  // Returns a held exchange to the loop, from any thread. Many calls share one wake-up of the loop,
  // and one write for each connection.
  void Complete(HttpExchange* exchange);

 private:
  virtual std::unique_ptr<HttpExchange> NewExchange() = 0;
  // Responds to an exchange that another thread has returned with Complete, if its connection is
  // still open.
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
