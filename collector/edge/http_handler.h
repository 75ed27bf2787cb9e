#pragma once

#include <memory>
#include <string_view>

#include "base/ingest/body_unpacker.h"
#include "collector/edge/edge_host.h"
#include "collector/edge/exchange.h"
#include "net/http/http_service.h"

namespace carillon {

// Answers HTTP requests. It serves the collector's own pages, and passes other requests to their
// protocol (Dialect) and then to the Reception, which checks their events and spools them.
//
// Threads: only the thread of its event loop, except where HttpService notes otherwise.
class HttpHandler final : public HttpService {
 public:
  HttpHandler(SocketLoop* loop, EdgeHost* host) : HttpService(loop, host), host_(host) {}

  // Its connections also take HTTP/2, which gRPC needs.
  std::shared_ptr<Connection> NewConnection(int descriptor) override;
  void Receive(HttpExchange* exchange) override;
  // Retries a request whose response was postponed. If its client has disconnected, refuses the
  // request instead; the client will resend it.
  void TryAgain(HttpExchange* exchange, bool client_is_there) override;
  // Sends the refusal in the format of the request's protocol, if the request's head has arrived.
  void Refuse(HttpExchange* exchange, int status, std::string_view text) override;

 private:
  std::unique_ptr<HttpExchange> NewExchange() override { return std::make_unique<Exchange>(); }
  void Answer(HttpExchange* exchange) override;
  bool ServePage(Exchange* exchange);
  bool IdentifyAgent(Exchange* exchange, Admission* admission);
  void ServeAgentStatus(Exchange* exchange);
  void ServeAgentSeal(Exchange* exchange);
  void ServeCopies(Exchange* exchange);
  bool Unpack(Exchange* exchange);
  bool TakeMemory(Exchange* exchange, std::size_t bytes);
  void AnswerWith(Exchange* exchange, Status status);
  void SayWhatIsHere(Exchange* exchange);
  void ServeDialect(Exchange* exchange);
  void Try(Exchange* exchange);
  bool Admit(Exchange* exchange, const EventSource& source);
  bool Decode(Exchange* exchange);
  bool LetWait(Exchange* exchange);
  void KeepChunk(Exchange* exchange, const EventSource& source, const Admission& admission);
  void OfferToMirror(const Exchange& exchange);
  void Write(Exchange* exchange, const EdgeAnswer& answer);

  EdgeHost* const host_;
  ReceptionScratch scratch_;
  BodyUnpacker unpacker_;
  UserAgentCache user_agent_cache_;
};

}  // namespace carillon
