#include "net/frames/frame_link.h"

#include <sys/socket.h>

#include <algorithm>
#include <utility>

#include <boost/asio/connect.hpp>
#include <boost/asio/post.hpp>

#include "base/loopback.h"

namespace carillon {
namespace {

using boost::asio::ip::tcp;

struct HostPort {
  std::string host;
  std::string port;
};

HostPort Split(const std::string& address) {
  const std::size_t colon = address.rfind(':');
  if (colon == std::string::npos) return {address, ""};
  std::string host = address.substr(0, colon);
  if (host.size() > 2 && host.front() == '[' && host.back() == ']') {
    host = host.substr(1, host.size() - 2);
  }
  return {std::move(host), address.substr(colon + 1)};
}

Status AnotherIsThere() {
  return Unavailable("another node is at this address: its id is not the expected one");
}

}  // namespace

FrameSecurity SecurityOf(const TlsDoor& door) {
  if (!door.takes_tls()) return {};
  return {.tls = [files = door.files] { return files->Current(); },
          .falls_back = door.takes_plain()};
}

FrameLink::FrameLink(boost::asio::io_context* io, std::string address, std::size_t max_reply_bytes,
                     const FrameSecurity* security)
    : io_(io),
      address_(std::move(address)),
      max_reply_bytes_(max_reply_bytes),
      security_(security),
      resolver_(*io),
      socket_(*io) {}

void FrameLink::Ask(NodeMark wanted, FrameKind kind, Rope request, Instant now, Duration timeout,
                    Done done) {
  std::unique_lock lock(mutex_);
  Status refused = stopped_;
  if (refused.ok() && connection_ == nullptr && !connecting_) {
    if (now < rest_until_) refused = last_failure_;
    if (refused.ok()) Connect(now);
  }
  if (refused.ok() && connection_ == nullptr &&
      waiting_bytes_ + request.size() > kMaxWaitingBytes) {
    refused = Unavailable("too many requests are waiting for a connection");
  }
  if (refused.ok() && connection_ != nullptr && !MayBe(other_end_, wanted)) {
    refused = AnotherIsThere();
  }
  if (!refused.ok()) {
    lock.unlock();
    return done(refused);
  }
  if (calls_.empty()) moved_ = now;
  const std::uint64_t id = next_id_++;
  calls_.emplace(id, Call{.done = std::move(done), .expires = now + timeout});
  if (connection_ == nullptr) {
    waiting_bytes_ += request.size();
    waiting_.push_back({.wanted = wanted, .kind = kind, .id = id, .request = std::move(request)});
    return;
  }
  SendLoginIfNew();
  const auto connection = connection_;
  lock.unlock();
  if (connection->Send(kind, id, std::move(request))) return;
  lock.lock();
  auto call = calls_.extract(id);  // empty: its end came from elsewhere
  lock.unlock();
  if (call) call.mapped().done(Unavailable("the connection is closed or its send queue is full"));
}

// Requires: the lock is held, idle.
void FrameLink::Connect(Instant now) {
  connecting_ = true;
  connect_until_ = now + kConnectTimeout;
  boost::asio::post(*io_,
                    [self = shared_from_this(), attempt = ++attempt_] { self->Resolve(attempt); });
}

void FrameLink::CloseUngreeted() {
  if (ungreeted_ == nullptr) return;
  std::exchange(ungreeted_, nullptr)->Close(Unavailable("the peer sent no greeting in time"));
}

void FrameLink::Resolve(std::uint64_t attempt) {
  CloseUngreeted();  // of the last attempt, if this one has overtaken its AbandonAttempt
  const HostPort to = Split(address_);
  resolver_.async_resolve(
      to.host, to.port, tcp::resolver::numeric_service,
      [self = shared_from_this(), attempt](const boost::system::error_code& error,
                                           const tcp::resolver::results_type& found) {
        if (error) return self->Fail(attempt, Unavailable("{}", error.message()));
        self->HandleResolved(attempt, found);
      });
}

void FrameLink::HandleResolved(std::uint64_t attempt, const tcp::resolver::results_type& found) {
  {
    const std::lock_guard lock(mutex_);
    if (!connecting_ || attempt != attempt_) return;
  }
  socket_ = tcp::socket(*io_);
  boost::asio::async_connect(
      socket_, found,
      [self = shared_from_this(), attempt](const boost::system::error_code& error,
                                           const tcp::endpoint& /*at*/) {
        if (!error) return self->HandleConnected(attempt);
        self->Fail(attempt, Unavailable("{}", error.message()),
                   /*was_refused=*/error == boost::asio::error::connection_refused);
      });
}

void FrameLink::HandleConnected(std::uint64_t attempt) {
  {
    const std::lock_guard lock(mutex_);
    if (!connecting_ || attempt != attempt_) return;
  }
  std::unique_ptr<TlsStream> tls = BeginTls();
  const auto connection =
      FrameConnection::New(std::exchange(socket_, tcp::socket(*io_)),
                           {.max_body_bytes = max_reply_bytes_}, NodeMark::kNone, std::move(tls));
  ungreeted_ = connection;
  connection->Start(
      [self = shared_from_this()](Frame frame) { self->HandleFrame(std::move(frame)); },
      [self = shared_from_this(), attempt](const Status& why) { self->HandleClosed(attempt, why); },
      // Weak: it holds what it is told here.
      [self = shared_from_this(), attempt, weak = std::weak_ptr(connection)] {
        self->HandleGreeted(attempt, weak.lock());
      });
}

// nullptr: without. The mark fits into the buffer of a new connection; if it does not go out, the
// handshake fails.
std::unique_ptr<TlsStream> FrameLink::BeginTls() {
  const bool wanted =
      security_ != nullptr && security_->tls && SystemClock().Now() >= no_tls_until_;
  if (!wanted) return nullptr;
  const int descriptor = socket_.native_handle();
  const ByteSpan mark = TlsMark();
  (void)::send(descriptor, mark.data(), mark.size(), MSG_NOSIGNAL);
  return TlsStream::Connect(security_->tls(), descriptor, Split(address_).host);
}

// An attempt that was given up can be greeted late, while the next one is under way.
void FrameLink::HandleGreeted(std::uint64_t attempt,
                              const std::shared_ptr<FrameConnection>& connection) {
  if (connection == nullptr) return;
  if (ungreeted_ == connection) ungreeted_ = nullptr;
  std::unique_lock lock(mutex_);
  if (!connecting_ || attempt != attempt_) {
    return connection->Close(Unavailable("connected too late: the attempt was already abandoned"));
  }
  connecting_ = false;
  rest_ = kFirstRest;
  connection_ = connection;
  unanswered_since_.reset();
  login_.clear();
  SendLoginIfNew();
  other_end_ = connection->other_end();
  auto waiting = std::exchange(waiting_, {});
  waiting_bytes_ = 0;
  Ended misled;
  std::erase_if(waiting, [&](const Waiting& one) {
    if (MayBe(other_end_, one.wanted)) return false;
    auto call = calls_.extract(one.id);  // empty: it was given up
    if (call) misled.push_back(std::move(call.mapped().done));
    return true;
  });
  lock.unlock();
  EndAll(std::move(misled), AnotherIsThere());
  for (Waiting& one : waiting) {
    if (!connection->Send(one.kind, one.id, std::move(one.request))) break;
  }
}

// Requires: the lock is held, so that no later request overtakes the login; connected.
void FrameLink::SendLoginIfNew() {
  if (security_ == nullptr || !security_->login) return;
  std::string login = security_->login();
  if (login == login_) return;
  const bool is_private = connection_->is_encrypted() || IsLoopback(address_);
  if (is_private && !connection_->Send(FrameKind::kLogin, 0, Rope(Bytes(login)))) return;
  login_ = std::move(login);
}

void FrameLink::Fail(std::uint64_t attempt, const Status& why, bool was_refused) {
  std::unique_lock lock(mutex_);
  if (!connecting_ || attempt != attempt_) return;
  connecting_ = false;
  last_failure_ = why;
  rest_until_ = SystemClock().Now() + (was_refused ? kRestAfterRefusal : rest_);
  rest_ = was_refused ? kFirstRest : std::min(rest_ * 2, kMaxRest);
  Ended ended = TakeAll();
  lock.unlock();
  EndAll(std::move(ended), why);
}

void FrameLink::HandleFrame(Frame frame) {
  std::unique_lock lock(mutex_);
  auto call = calls_.extract(frame.id);  // empty: it was given up
  lock.unlock();
  if (!call) return;
  if (frame.kind == FrameKind::kReply) return call.mapped().done(std::move(frame.body));
  call.mapped().done(
      frame.kind == FrameKind::kRefusal
          ? DecodeRefusal(frame.body.view())
          : DataLoss("protocol error: the peer sent a request where a reply was due"));
}

void FrameLink::HandleClosed(std::uint64_t attempt, const Status& why) {
  std::unique_lock lock(mutex_);
  if (attempt != attempt_) return;
  if (connecting_) {  // before it was greeted
    lock.unlock();
    const bool was_encrypted = ungreeted_ != nullptr && ungreeted_->is_encrypted();
    ungreeted_.reset();
    if (was_encrypted && security_->falls_back && why.code() == StatusCode::kUnimplemented) {
      no_tls_until_ = SystemClock().Now() + kNoTlsFor;
      return Resolve(attempt);
    }
    // Who cannot prove to be the one that is meant is as good as away: others may be asked.
    return Fail(attempt,
                why.code() == StatusCode::kUnauthenticated ? Unavailable("{}", Message(why)) : why);
  }
  const auto let_go = std::exchange(connection_, nullptr);
  if (let_go == nullptr) return;
  Ended ended = TakeAll();
  lock.unlock();
  EndAll(std::move(ended), why);
}

// Requires: the lock is held.
bool FrameLink::IsUnanswered(Instant now) {
  if (connection_ == nullptr) return false;
  const std::uint64_t reads = connection_->reads();
  if (std::exchange(reads_, reads) != reads) unanswered_since_.reset();
  if (calls_.empty()) return false;
  if (!unanswered_since_) unanswered_since_ = now;
  if (now - *unanswered_since_ <= kSilence) return false;
  // On a slow network, later calls expire behind a large request that is still being sent.
  const auto oldest =
      std::ranges::min_element(calls_, {}, [](const auto& one) { return one.first; });
  return oldest->second.expires <= now;
}

void FrameLink::Tick(Instant now) {
  std::unique_lock lock(mutex_);
  const bool is_unanswered = IsUnanswered(now);
  Ended late;
  for (auto call = calls_.begin(); call != calls_.end();) {
    if (call->second.expires <= now) {
      late.push_back(std::move(call->second.done));
      call = calls_.erase(call);
    } else {
      ++call;
    }
  }
  const std::uint64_t progress = connection_ == nullptr ? 0 : connection_->progress();
  if (std::exchange(progress_, progress) != progress) moved_ = now;
  const bool stands = !calls_.empty() && now - moved_ > kSilence;
  const auto silent = stands || is_unanswered ? connection_ : nullptr;
  const std::uint64_t slow = connecting_ && connect_until_ <= now ? attempt_ : 0;
  lock.unlock();
  EndAll(std::move(late), DeadlineExceeded("the peer sent no answer in time"));
  if (silent != nullptr) silent->Close(Unavailable("connected, but the peer does not respond"));
  if (slow != 0) {
    Fail(slow, Unavailable("timed out connecting to the peer: no connection in time"));
    AbandonAttempt(slow);
  }
}

void FrameLink::AbandonAttempt(std::uint64_t attempt) {
  boost::asio::post(*io_, [self = shared_from_this(), attempt] {
    {
      const std::lock_guard lock(self->mutex_);
      if (self->attempt_ != attempt) return;  // the next one has begun
    }
    self->CloseUngreeted();
    boost::system::error_code ignored;
    self->resolver_.cancel();
    self->socket_.close(ignored);
  });
}

bool FrameLink::busy() const {
  const std::lock_guard lock(mutex_);
  return connecting_ || !calls_.empty();
}

void FrameLink::Stop(const Status& why) {
  std::unique_lock lock(mutex_);
  stopped_ = why;
  connecting_ = false;
  const auto connection = std::exchange(connection_, nullptr);
  const std::uint64_t attempt = attempt_;
  Ended ended = TakeAll();
  lock.unlock();
  if (connection != nullptr) connection->Close(why);
  AbandonAttempt(attempt);
  EndAll(std::move(ended), why);
}

// Requires: the lock is held.
FrameLink::Ended FrameLink::TakeAll() {
  Ended ended;
  ended.reserve(calls_.size());
  for (auto& [id, call] : calls_) ended.push_back(std::move(call.done));
  calls_.clear();
  waiting_.clear();
  waiting_bytes_ = 0;
  return ended;
}

void FrameLink::EndAll(Ended ended, const Status& why) {
  for (const Done& done : ended) done(why);
}

}  // namespace carillon
