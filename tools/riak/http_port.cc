#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <utility>

#include "net/http/http_service.h"
#include "tools/riak/http_codec.h"
#include "tools/riak/port.h"

namespace carillon::riak {
namespace {

// Fetches a page of keys each time that the client has taken the one before.
class KeyStream final : public BodyStream {
 public:
  KeyStream(Port port, Request request)
      : port_(std::move(port)), state_(std::make_shared<State>()) {
    state_->request = std::move(request);
  }

  Piece Next(std::function<void()> wake) override {
    const std::lock_guard lock(state_->mutex);
    if (state_->piece) return *std::exchange(state_->piece, std::nullopt);
    if (state_->has_ended) return {.kind = Piece::Kind::kEnd};
    if (!std::exchange(state_->is_fetching, true)) {
      port_.run([state = state_, gateway = port_.gateway, wake = std::move(wake)] {
        state->Fetch(gateway);
        wake();
      });
    }
    return {.kind = Piece::Kind::kLater};
  }

 private:
  // A fetch may outlive the stream.
  struct State {
    void Fetch(Gateway* gateway) {
      StatusOr<Response> page = gateway->Answer(request);
      for (; page.ok() && page->keys.empty() && page->next_from; page = gateway->Answer(request)) {
        request.from = *page->next_from;
      }
      const std::lock_guard lock(mutex);
      is_fetching = false;
      if (!page.ok()) {
        piece = {.kind = Piece::Kind::kFailed, .status = page.status()};
        return;
      }
      piece = {.kind = Piece::Kind::kBytes, .bytes = SharedBytes(body.Next(request, *page))};
      has_ended = !page->next_from;
      request.from = page->next_from.value_or(Epoch());
    }

    Request request;  // only the fetch uses it
    std::mutex mutex;
    KeyListBody body;
    std::optional<Piece> piece;
    bool is_fetching = false;
    bool has_ended = false;
  };

  const Port port_;
  const std::shared_ptr<State> state_;
};

struct RiakExchange final : HttpExchange {
  void Clear() override {
    HttpExchange::Clear();
    reply = {};
    key_list.reset();
  }

  HttpReply reply;
  std::optional<Request> key_list;  // instead of `reply`
};

void WriteReply(HttpReply reply, HttpExchange* exchange) {
  exchange->BeginAnswer(reply.status, "");
  for (const auto& [name, value] : reply.headers) exchange->AddHeader(name, value);
  exchange->AddHeader("X-Content-Type-Options", "nosniff");
  exchange->EndAnswer(SharedBytes(std::move(reply.body)));
}

class RiakHttpService final : public HttpService {
 public:
  RiakHttpService(Port port, SocketLoop* loop)
      : HttpService(loop, port.host), port_(std::move(port)) {}

  void Receive(HttpExchange* exchange) override {
    Hold(exchange);
    const HttpConnection* const connection = exchange->connection.get();
    const std::lock_guard lock(queues_mutex_);
    std::deque<RiakExchange*>& queue = queues_[connection];
    queue.push_back(static_cast<RiakExchange*>(exchange));
    if (queue.size() == 1) port_.run([this, connection] { AnswerQueue(connection); });
  }

  void Refuse(HttpExchange* exchange, int status, std::string_view text) override {
    exchange->BeginAnswer(status, "text/plain");
    exchange->EndAnswer(fmt::format("{}\n", text));
  }

  void Fail(HttpExchange* exchange, const Status& status) override {
    WriteReply(ErrorReply(status), exchange);
  }

 private:
  std::unique_ptr<HttpExchange> NewExchange() override { return std::make_unique<RiakExchange>(); }

  // In order, because a list of keys may be pipelined behind the puts of those keys.
  void AnswerQueue(const HttpConnection* connection) {
    for (bool has_more = true; has_more;) {
      std::unique_lock lock(queues_mutex_);
      std::deque<RiakExchange*>& queue = queues_[connection];
      RiakExchange* const exchange = queue.front();
      lock.unlock();
      Compute(exchange);
      lock.lock();
      queue.pop_front();
      has_more = !queue.empty();
      if (!has_more) queues_.erase(connection);
      lock.unlock();
      Complete(exchange);
    }
  }

  void Compute(RiakExchange* exchange) const {
    StatusOr<Request> request = ParseHttpRequest(exchange->request);
    if (request.ok() && request->kind == Request::Kind::kListKeys) {
      exchange->key_list = *std::move(request);
      return;
    }
    StatusOr<Response> response = request.ok() ? port_.gateway->Answer(*request) : request.status();
    exchange->reply =
        response.ok() ? ReplyTo(*request, *std::move(response)) : ErrorReply(response.status());
  }

  void Answer(HttpExchange* completed) override {
    auto* const exchange = static_cast<RiakExchange*>(completed);
    if (!exchange->key_list) return WriteReply(std::move(exchange->reply), exchange);
    exchange->BeginAnswer(200, "application/json");
    exchange->EndAnswer(std::make_unique<KeyStream>(port_, *exchange->key_list), false);
  }

  const Port port_;
  std::mutex queues_mutex_;
  std::map<const HttpConnection*, std::deque<RiakExchange*>> queues_;  // under queues_mutex_
};

}  // namespace

std::unique_ptr<LoopService> NewHttpService(const Port& port, SocketLoop* loop) {
  return std::make_unique<RiakHttpService>(port, loop);
}

}  // namespace carillon::riak
