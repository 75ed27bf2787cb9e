#include "tools/postgres/rows/http_exchange.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <utility>

#include "base/loopback.h"

namespace carillon::postgres {
namespace {

constexpr long kConnectTimeoutMs = 3000;
constexpr int kMaxReconnects = 5;
constexpr long kAgainMs = 100;
constexpr long kAliveAfterSeconds = 10;  // so that a node that has vanished is noticed
constexpr long kAliveEverySeconds = 5;

// The last move of a request in this process, which has one thread.
struct LastMove {
  std::vector<std::string> nodes;
  std::size_t to = 0;
};
LastMove last_move;

// A probe has a connection of its own. So the kernel must notice that a firewall has forgotten the
// request's connection.
int LimitUnacknowledged(void* /*self*/, curl_socket_t socket, curlsocktype /*purpose*/) {
  constexpr int kTimeoutMs = 30'000;
  setsockopt(socket, IPPROTO_TCP, TCP_USER_TIMEOUT, &kTimeoutMs, sizeof(kTimeoutMs));
  return CURL_SOCKOPT_OK;
}

std::string NewQueryIdHeader() {
  std::uint64_t id = 0;
  (void)!getentropy(&id, sizeof(id));  // a shared id only delays noticing a dead connection
  return "X-Carillon-Query-Id: " + std::to_string(id);
}

std::size_t DiscardBody(const char* /*bytes*/, std::size_t /*size*/, std::size_t count,
                        void* /*self*/) {
  return count;
}

bool IsConnectionError(CURLcode result) {
  return result == CURLE_COULDNT_CONNECT || result == CURLE_COULDNT_RESOLVE_HOST ||
         result == CURLE_OPERATION_TIMEDOUT || result == CURLE_SEND_ERROR ||
         result == CURLE_RECV_ERROR || result == CURLE_GOT_NOTHING;
}

SilenceWatch::Outcome OutcomeOfProbe(CURL* probe, CURLcode result) {
  constexpr long kGone = 410;
  long status = 0;
  curl_easy_getinfo(probe, CURLINFO_RESPONSE_CODE, &status);
  if (status == kGone) return SilenceWatch::Outcome::kNotRunning;
  if (result == CURLE_OPERATION_TIMEDOUT) return SilenceWatch::Outcome::kTimedOut;
  return result == CURLE_OK ? SilenceWatch::Outcome::kAnswered : SilenceWatch::Outcome::kRefused;
}

// Returns a stopped timer that makes the epoll descriptor `events` readable, or -1.
int AddTimer(int events) {
  const int timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
  epoll_event event{.events = EPOLLIN, .data = {.fd = timer}};
  if (timer < 0 || epoll_ctl(events, EPOLL_CTL_ADD, timer, &event) == 0) return timer;
  close(timer);
  return -1;
}

// 0 stops the timer.
void TickEvery(int timer, time_t seconds) {
  itimerspec when{};
  when.it_value.tv_sec = when.it_interval.tv_sec = seconds;
  timerfd_settime(timer, 0, &when, nullptr);
}

void ClearTimer(int timer) {
  std::uint64_t times = 0;
  (void)!read(timer, &times, sizeof(times));  // only so that it is no longer readable
}

std::uint32_t EpollOf(int what) {
  std::uint32_t events = 0;
  if ((what & CURL_POLL_IN) != 0) events |= EPOLLIN;
  if ((what & CURL_POLL_OUT) != 0) events |= EPOLLOUT;
  return events;
}

std::vector<std::string> Split(std::string_view nodes) {
  std::vector<std::string> all(1);
  for (const char c : nodes) {
    if (c == ',') {
      all.emplace_back();
    } else {
      all.back().push_back(c);
    }
  }
  return all;
}

}  // namespace

HttpExchange::HttpExchange(const NodeEndpoint& door)
    : nodes_(Split(door.nodes)), has_tls_(!door.certs.empty()) {
  if (last_move.nodes == nodes_) node_ = last_move.to;
  events_ = epoll_create1(EPOLL_CLOEXEC);
  timer_ = AddTimer(events_);
  ticker_ = AddTimer(events_);
  multi_ = curl_multi_init();
  request_ = curl_easy_init();
  if (timer_ < 0 || ticker_ < 0 || multi_ == nullptr || request_ == nullptr) {
    Fail("cannot open a connection: out of file descriptors or memory");
    return;
  }
  curl_multi_setopt(multi_, CURLMOPT_SOCKETFUNCTION, &HttpExchange::WatchSocket);
  curl_multi_setopt(multi_, CURLMOPT_SOCKETDATA, this);
  curl_multi_setopt(multi_, CURLMOPT_TIMERFUNCTION, &HttpExchange::HearOfTimer);
  curl_multi_setopt(multi_, CURLMOPT_TIMERDATA, this);
  // No "Expect: 100-continue", which would cost a second.
  headers_ = curl_slist_append(nullptr, "Content-Type: application/json");
  headers_ = curl_slist_append(headers_, "Expect:");
  headers_ = curl_slist_append(headers_, NewQueryIdHeader().c_str());  // probes have it too
  SetDoor(door);
  curl_easy_setopt(request_, CURLOPT_HTTPHEADER, headers_);
  curl_easy_setopt(request_, CURLOPT_WRITEFUNCTION, &HttpExchange::Receive);
  curl_easy_setopt(request_, CURLOPT_WRITEDATA, this);
  curl_easy_setopt(request_, CURLOPT_PROXY, "");  // http_proxy is not for nodes
  curl_easy_setopt(request_, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(request_, CURLOPT_CONNECTTIMEOUT_MS, kConnectTimeoutMs);
  curl_easy_setopt(request_, CURLOPT_TCP_KEEPALIVE, 1L);
  curl_easy_setopt(request_, CURLOPT_TCP_KEEPIDLE, kAliveAfterSeconds);
  curl_easy_setopt(request_, CURLOPT_TCP_KEEPINTVL, kAliveEverySeconds);
  curl_easy_setopt(request_, CURLOPT_SOCKOPTFUNCTION, &LimitUnacknowledged);
}

void HttpExchange::SetDoor(const NodeEndpoint& door) {
  if (has_tls_) {
    const std::string certs(door.certs);
    curl_easy_setopt(request_, CURLOPT_CAINFO, (certs + "/ca.crt").c_str());
    const std::string user = certs + "/user";
    if (access((user + ".crt").c_str(), R_OK) == 0) {
      curl_easy_setopt(request_, CURLOPT_SSLCERT, (user + ".crt").c_str());
      curl_easy_setopt(request_, CURLOPT_SSLKEY, (user + ".key").c_str());
    }
  }
  const bool may_tell = has_tls_ || std::all_of(nodes_.begin(), nodes_.end(), IsLoopback);
  if (may_tell) SetLogin(door);
}

void HttpExchange::SetLogin(const NodeEndpoint& door) {
  std::string secret(door.token);
  if (!door.secret_file.empty()) {
    const std::string path(door.secret_file);
    std::ifstream file(path);
    if (!std::getline(file, secret)) return Fail("cannot read the password or token in " + path);
  }
  if (!door.user.empty()) {
    if (secret.ends_with('\r')) secret.pop_back();
    curl_easy_setopt(request_, CURLOPT_USERNAME, std::string(door.user).c_str());
    curl_easy_setopt(request_, CURLOPT_PASSWORD, secret.c_str());
    return;
  }
  // No token has white space, and a line end would end the header.
  std::erase_if(secret, [](char c) { return static_cast<unsigned char>(c) <= ' '; });
  if (secret.empty()) return;
  headers_ = curl_slist_append(headers_, ("Authorization: Bearer " + secret).c_str());
}

HttpExchange::~HttpExchange() {
  Stop();
  if (request_ != nullptr) curl_easy_cleanup(request_);
  if (multi_ != nullptr) curl_multi_cleanup(multi_);
  curl_slist_free_all(headers_);
  if (timer_ >= 0) close(timer_);
  if (ticker_ >= 0) close(ticker_);
  if (events_ >= 0) close(events_);
}

int HttpExchange::WatchSocket(CURL* /*request*/, curl_socket_t socket, int what, void* self,
                              void* /*known*/) {
  const int events = static_cast<HttpExchange*>(self)->events_;
  epoll_event event{.events = EpollOf(what), .data = {.fd = socket}};
  if (what == CURL_POLL_REMOVE) {
    epoll_ctl(events, EPOLL_CTL_DEL, socket, &event);
  } else if (epoll_ctl(events, EPOLL_CTL_MOD, socket, &event) != 0) {
    epoll_ctl(events, EPOLL_CTL_ADD, socket, &event);
  }
  return 0;
}

int HttpExchange::HearOfTimer(CURLM* /*multi*/, long milliseconds, void* self) {
  static_cast<HttpExchange*>(self)->SetTimer(milliseconds);
  return 0;
}

void HttpExchange::SetTimer(long milliseconds) {
  itimerspec when{};  // zero stops it
  if (milliseconds >= 0) {
    when.it_value.tv_sec = milliseconds / 1000;
    when.it_value.tv_nsec = milliseconds % 1000 * 1'000'000 + 1;
  }
  timerfd_settime(timer_, 0, &when, nullptr);
}

std::size_t HttpExchange::Receive(const char* bytes, std::size_t /*size*/, std::size_t count,
                                  void* self) {
  auto* exchange = static_cast<HttpExchange*>(self);
  exchange->has_begun_ = exchange->has_news_ = true;
  if (exchange->is_paused_) return CURL_WRITEFUNC_PAUSE;
  exchange->received_.append(bytes, count);
  return count;
}

void HttpExchange::Ask(std::string body) {
  if (state_ == State::kFailed) return;
  path_ = "/v1/query";
  body_ = std::move(body);
  tried_ = 0;
  reconnects_ = 0;
  refusers_.clear();
  Start();
}

void HttpExchange::Get(std::string path) {
  if (state_ == State::kFailed) return;
  path_ = std::move(path);
  body_.clear();
  tried_ = 0;
  reconnects_ = 0;
  refusers_.clear();
  Start();
}

void HttpExchange::AskAgain() {
  received_.clear();
  state_ = State::kUnderWay;
  waits_ = true;
  SetTimer(kAgainMs);  // libcurl needs none now
}

void HttpExchange::Stop() {
  waits_ = false;
  EndAttempt();
  if (multi_ != nullptr && state_ != State::kFailed) state_ = State::kIdle;
}

// libcurl closes the connection of an incomplete response.
void HttpExchange::EndAttempt() {
  if (!std::exchange(is_added_, false)) return;
  EndProbe();
  TickEvery(ticker_, 0);
  curl_multi_remove_handle(multi_, request_);
}

std::string HttpExchange::UrlOf(std::size_t node, const std::string& path) const {
  return (has_tls_ ? "https://" : "http://") + nodes_[node] + path;
}

void HttpExchange::MoveTo(std::size_t node) {
  EndAttempt();
  node_ = node % nodes_.size();
  last_move = {.nodes = nodes_, .to = node_};
  Start();
}

void HttpExchange::Start() {
  curl_easy_setopt(request_, CURLOPT_URL, UrlOf(node_, path_).c_str());
  curl_easy_setopt(request_, CURLOPT_POSTFIELDS, body_.data());
  curl_easy_setopt(request_, CURLOPT_POSTFIELDSIZE, static_cast<long>(body_.size()));
  if (body_.empty()) curl_easy_setopt(request_, CURLOPT_HTTPGET, 1L);
  state_ = State::kUnderWay;
  is_added_ = curl_multi_add_handle(multi_, request_) == CURLM_OK;
  if (!is_added_) return Fail("libcurl could not start the HTTP request to the node");
  has_begun_ = false;
  watch_ = SilenceWatch(node_, nodes_.size(), reconnects_);
  TickEvery(ticker_, 1);
  int running = 0;
  curl_multi_socket_action(multi_, CURL_SOCKET_TIMEOUT, 0, &running);
  TakeResult();
}

void HttpExchange::Work() {
  if (state_ != State::kUnderWay) return;
  std::array<epoll_event, 8> events{};
  const int count = epoll_wait(events_, events.data(), events.size(), 0);
  int running = 0;
  bool has_ticked = false;
  for (int i = 0; i < count; ++i) {
    const epoll_event& event = events[static_cast<std::size_t>(i)];
    if (event.data.fd == ticker_) {
      ClearTimer(ticker_);
      has_ticked = true;
      continue;
    }
    if (event.data.fd == timer_) {
      ClearTimer(timer_);
      if (std::exchange(waits_, false)) return Start();
      curl_multi_socket_action(multi_, CURL_SOCKET_TIMEOUT, 0, &running);
      continue;
    }
    const int what = ((event.events & EPOLLIN) != 0 ? CURL_CSELECT_IN : 0) |
                     ((event.events & EPOLLOUT) != 0 ? CURL_CSELECT_OUT : 0) |
                     ((event.events & (EPOLLERR | EPOLLHUP)) != 0 ? CURL_CSELECT_ERR : 0);
    curl_multi_socket_action(multi_, event.data.fd, what, &running);
  }
  TakeResult();
  if (has_ticked && is_added_ && probe_ == nullptr) Apply(watch_.HandleTick());
}

void HttpExchange::TakeResult() {
  if (std::exchange(has_news_, false) || is_paused_) {
    EndProbe();
    watch_ = SilenceWatch(node_, nodes_.size(), reconnects_ + 1);  // giving up now is final
  }
  int left = 0;
  while (const CURLMsg* message = curl_multi_info_read(multi_, &left)) {
    if (message->msg != CURLMSG_DONE) continue;
    const CURLcode result = message->data.result;
    if (message->easy_handle == request_) return HandleEnd(result);
    const SilenceWatch::Outcome outcome = OutcomeOfProbe(probe_, result);
    EndProbe();
    Apply(watch_.HandleProbe(outcome, MayMove()));
  }
}

void HttpExchange::HandleEnd(CURLcode result) {
  constexpr long kServiceUnavailable = 503;
  EndAttempt();
  if (result != CURLE_OK) {
    if (!IsConnectionError(result) || !MayMove()) return Fail(curl_easy_strerror(result));
    ++tried_;
    return MoveTo(node_ + 1);
  }
  if (status() != kServiceUnavailable || nodes_.size() == 1 || refusers_.size() == nodes_.size()) {
    state_ = State::kDone;
    return;
  }
  // If all nodes refuse, the caller gets the response of the first one, and may ask it again.
  refusers_.push_back(node_);
  received_.clear();
  tried_ = 0;
  MoveTo(refusers_.size() == nodes_.size() ? refusers_.front() : node_ + 1);
}

void HttpExchange::Apply(SilenceWatch::Action action) {
  switch (action) {
    case SilenceWatch::Action::kWait:
      return;
    case SilenceWatch::Action::kProbe:
      return StartProbe();
    case SilenceWatch::Action::kMove:
      ++tried_;
      return MoveTo(watch_.probed());
    case SilenceWatch::Action::kReconnect:
      if (has_begun_ || ++reconnects_ > kMaxReconnects) return Fail("the connection went silent");
      tried_ = 0;
      return MoveTo(node_ + 1);
    case SilenceWatch::Action::kFail:
      return Fail("the node does not respond");
  }
}

// Any HTTP status is an answer. If the probe cannot start, the next tick tries again.
void HttpExchange::StartProbe() {
  probe_ = curl_easy_duphandle(request_);
  if (probe_ == nullptr) return;
  curl_easy_setopt(probe_, CURLOPT_URL, UrlOf(watch_.probed(), "/livez").c_str());
  curl_easy_setopt(probe_, CURLOPT_HTTPGET, 1L);
  curl_easy_setopt(probe_, CURLOPT_WRITEFUNCTION, &DiscardBody);
  curl_easy_setopt(probe_, CURLOPT_FRESH_CONNECT, 1L);
  curl_easy_setopt(probe_, CURLOPT_FORBID_REUSE, 1L);
  curl_easy_setopt(probe_, CURLOPT_CONNECTTIMEOUT_MS, watch_.timeout_ms());
  curl_easy_setopt(probe_, CURLOPT_TIMEOUT_MS, watch_.timeout_ms());
  if (curl_multi_add_handle(multi_, probe_) != CURLM_OK) EndProbe();
}

void HttpExchange::EndProbe() {
  if (probe_ == nullptr) return;
  curl_multi_remove_handle(multi_, probe_);
  curl_easy_cleanup(std::exchange(probe_, nullptr));
}

void HttpExchange::Fail(const std::string& why) {
  EndAttempt();
  state_ = State::kFailed;
  error_ = "node " + nodes_[node_] + ": " + why;
}

void HttpExchange::SetPaused(bool paused) {
  if (paused == is_paused_) return;
  is_paused_ = paused;
  // What libcurl has kept meanwhile comes from within this call.
  if (!paused && is_added_) curl_easy_pause(request_, CURLPAUSE_CONT);
  if (!paused && is_added_) TakeResult();
}

long HttpExchange::status() const {
  long status = 0;
  curl_easy_getinfo(request_, CURLINFO_RESPONSE_CODE, &status);
  return status;
}

}  // namespace carillon::postgres
