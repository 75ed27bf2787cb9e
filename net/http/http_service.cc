#include "net/http/http_service.h"

#include <utility>

#include "net/http/http_connection.h"

namespace carillon {
namespace {

constexpr std::size_t kKeptExchanges = 1024;  // free ones; more are deleted
constexpr std::string_view kTooMany =
    "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nRetry-After: 1\r\n"
    "Content-Length: 0\r\n\r\n";

}  // namespace

std::shared_ptr<Connection> HttpService::NewConnection(int descriptor) {
  return std::make_shared<HttpConnection>(descriptor, this);
}

std::string_view HttpService::refusal() const {
  return kTooMany;
}

HttpExchange* HttpService::TakeExchange() {
  if (free_.empty()) {
    exchanges_.push_back(NewExchange());
    free_.push_back(exchanges_.back().get());
  }
  HttpExchange* exchange = free_.back();
  free_.pop_back();
  return exchange;
}

void HttpService::GiveExchange(HttpExchange* exchange) {
  host_->GiveBodyBytes(exchange->taken_bytes);
  exchange->Clear();
  free_.push_back(exchange);
  // When nothing is under way, the memory of a burst goes.
  if (free_.size() == exchanges_.size() && free_.size() > kKeptExchanges) {
    free_.clear();
    exchanges_.clear();
  }
}

void HttpService::Hold(HttpExchange* exchange) {
  exchange->held_ = true;
  host_->under_way().fetch_add(1);
}

void HttpService::Complete(HttpExchange* exchange) {
  // Once the exchange is seen, the server may end.
  const std::shared_ptr<LoopPoster> poster = loop_->poster();
  {
    const std::lock_guard lock(mutex_);
    completed_.push_back(exchange);
    if (completed_.size() > 1) return;  // it was posted with the first
  }
  poster->Post([this] { HandleCompleted(); });
}

void HttpService::HandleCompleted() {
  {
    const std::lock_guard lock(mutex_);
    handled_.swap(completed_);
  }
  host_->under_way().fetch_sub(handled_.size());
  std::vector<std::shared_ptr<HttpConnection>> touched;
  for (HttpExchange* exchange : handled_) {
    exchange->held_ = false;
    std::shared_ptr<HttpConnection> connection = exchange->connection;
    if (connection->closed()) {
      GiveExchange(exchange);
      continue;
    }
    Answer(exchange);
    if (touched.empty() || touched.back() != connection) touched.push_back(std::move(connection));
  }
  handled_.clear();
  for (const auto& connection : touched) connection->Continue();
}

}  // namespace carillon
