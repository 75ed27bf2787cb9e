#include "server/api/acceptor.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <system_error>
#include <utility>

#include "base/process/log.h"
#include "base/process/process_tuning.h"
#include "base/process/work.h"
#include "net/frames/frame.h"
#include "net/http/listener.h"
#include "net/http/server_limits.h"
#include "net/http/socket_address.h"

namespace carillon {
namespace {

// At connections to gRPC: a flood of calls takes 2 MB a millisecond.
constexpr std::chrono::milliseconds kLookEvery{50};
constexpr std::chrono::milliseconds kForgetEvery{1000};
// Errors of HTTP/2.
constexpr char kRefusedStream = 0x07;
constexpr char kInadequateSecurity = 0x0c;

std::string ErrnoText() {
  return std::generic_category().message(errno);
}

int OpenReserve() {
  return ::open("/dev/null", O_RDONLY | O_CLOEXEC);
}

StatusOr<int> BindAndListen(const addrinfo& info, int backlog) {
  const int fd =
      ::socket(info.ai_family, info.ai_socktype | SOCK_CLOEXEC | SOCK_NONBLOCK, info.ai_protocol);
  if (fd < 0) return Unavailable("socket: {}", ErrnoText());
  const int on = 1;
  (void)::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  (void)::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);  // accepted sockets inherit it
  if (::bind(fd, info.ai_addr, info.ai_addrlen) == 0 && ::listen(fd, backlog) == 0) return fd;
  const Status status = Unavailable("{}", ErrnoText());
  (void)::close(fd);
  return status;
}

std::string BoundPort(int fd) {
  sockaddr_storage storage;
  socklen_t size = sizeof storage;
  if (::getsockname(fd, reinterpret_cast<sockaddr*>(&storage), &size) != 0) return "0";
  const auto port = storage.ss_family == AF_INET6
                        ? reinterpret_cast<sockaddr_in6*>(&storage)->sin6_port
                        : reinterpret_cast<sockaddr_in*>(&storage)->sin_port;
  return std::to_string(ntohs(port));
}

// Says why in HTTP/2, which gRPC speaks: SETTINGS without any, then GOAWAY with the reason.
void RefuseGrpc(int connection, char error, std::string_view reason) {
  constexpr std::string_view kSettings("\0\0\0\4\0\0\0\0\0", 9);
  constexpr std::string_view kGoAway("\7\0\0\0\0\0", 6);
  constexpr std::size_t kStreamAndErrorBytes = 8;
  std::string answer(kSettings);
  answer.append(2, '\0');
  answer += static_cast<char>(kStreamAndErrorBytes + reason.size());
  answer += kGoAway;
  answer.append(kStreamAndErrorBytes - 1, '\0');
  answer += error;
  answer += reason;
  char unread[4096];  // what is left unread would make the end a reset, which hides the answer
  (void)!::recv(connection, unread, sizeof unread, MSG_DONTWAIT);
  (void)::send(connection, answer.data(), answer.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  (void)::shutdown(connection, SHUT_WR);
  (void)::close(connection);
}

std::uint64_t InodeOf(int fd) {
  struct stat status;
  return ::fstat(fd, &status) == 0 ? status.st_ino : 0;
}

}  // namespace

Acceptor::Acceptor(int listener, std::string address, const Options& options, Metrics* metrics)
    : options_(options),
      address_(std::move(address)),
      metrics_(metrics),
      listener_(listener),
      stop_(::eventfd(0, EFD_CLOEXEC)),
      reserve_(OpenReserve()),
      clients_(std::make_shared<Budget>(Budget::Options{.limit = options.max_connections})) {}

StatusOr<std::unique_ptr<Acceptor>> Acceptor::Listen(const Options& options, Metrics* metrics) {
  const std::string address = AddressToListenOn(options.address);
  const std::size_t colon = address.rfind(':');
  if (colon == std::string::npos || colon == 0 || colon + 1 == address.size()) {
    return InvalidArgument("'{}' is not HOST:PORT", address);
  }
  std::string host = address.substr(0, colon);
  const std::string port = address.substr(colon + 1);
  if (host.size() > 2 && host.front() == '[' && host.back() == ']') {
    host = host.substr(1, host.size() - 2);
  }
  // It may be first ::1, where nobody looks who has no IPv6.
  if (host == "localhost") host = "127.0.0.1";
  addrinfo hints{};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE | AI_NUMERICSERV;
  addrinfo* found = nullptr;
  if (const int error = ::getaddrinfo(host.c_str(), port.c_str(), &hints, &found); error != 0) {
    return InvalidArgument("'{}': {}", address, ::gai_strerror(error));
  }
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> addresses(found, ::freeaddrinfo);
  const auto listener = BindAndListen(*addresses, options.backlog);
  if (!listener.ok()) return Annotate(listener.status(), "listen on " + address);
  const std::string bound = address.substr(0, colon + 1) + BoundPort(*listener);
  return std::unique_ptr<Acceptor>(new Acceptor(*listener, bound, options, metrics));
}

Acceptor::~Acceptor() {
  Stop();
  for (Handed& one : open_) {
    if (one.is_silent) End(&one);
  }
  for (const int fd : {listener_, stop_, reserve_}) {
    if (fd >= 0) (void)::close(fd);
  }
}

void Acceptor::Start(Takers takers) {
  takers_ = std::move(takers);
  thread_ = StartThread(WorkKind::kRequests, "acceptor", [this] { Loop(); });
}

void Acceptor::Stop() {
  if (!thread_.joinable()) return;
  const std::uint64_t one = 1;
  (void)!::write(stop_, &one, sizeof one);
  thread_.join();
}

int Acceptor::PatienceMs() const {
  const bool watches = std::any_of(open_.begin(), open_.end(),
                                   [](const Handed& one) { return one.watch.has_value(); });
  if (open_.empty()) return -1;
  return static_cast<int>((watches ? kLookEvery : kForgetEvery).count());
}

void Acceptor::Loop() {
  std::vector<pollfd> watched;
  Instant looked;
  while (true) {
    watched.assign({{listener_, POLLIN, 0}, {stop_, POLLIN, 0}});
    for (const Handed& one : open_) {
      if (one.is_silent) watched.push_back({one.fd, POLLIN, 0});
    }
    const int ready = ::poll(watched.data(), watched.size(), PatienceMs());
    if (ready < 0 && errno != EINTR) LogError("poll: {}", ErrnoText());
    if ((watched[1].revents & POLLIN) != 0) return;
    const Instant now = SystemClock().Now();
    HearSilent(watched, now);
    if (ready > 0 && (watched[0].revents & POLLIN) != 0) AcceptOne(now);
    LimitUndecided(now);
    if (now - looked >= kLookEvery / 2) {
      looked = now;
      CutOffHarmful(now);
      if (takers_.tick) takers_.tick(now);
    }
    if (now - forgot_ < kForgetEvery) continue;
    forgot_ = now;
    ForgetClosed();
    if (std::exchange(was_flooded_, false)) ReleaseFreeMemory();  // hundreds of MB at once
  }
}

// `watched`: the listener, the eventfd, then the silent connections in their order.
void Acceptor::HearSilent(const std::vector<pollfd>& watched, Instant now) {
  auto polled = watched.begin() + 2;
  for (Handed& one : open_) {
    if (!one.is_silent) continue;
    const bool is_ready = (polled++)->revents != 0;
    char first[kPreambleMarkBytes];
    const ssize_t size =
        is_ready ? ::recv(one.fd, first, sizeof first, MSG_PEEK | MSG_DONTWAIT) : -1;
    if (size > 0) {
      HandOver(&one, {first, static_cast<std::size_t>(size)}, now);
    } else if (is_ready || now - one.since > kSpeakWithin) {
      End(&one);
    }
  }
}

// `first`: what it says first, which is still to be read.
void Acceptor::HandOver(Handed* connection, ByteSpan first, Instant now) {
  const int fd = connection->fd;
  const int one = 1;
  (void)::setsockopt(fd, SOL_SOCKET, SO_RCVLOWAT, &one, sizeof one);
  const bool encrypted_frames = first == TlsMark() && options_.tls != TlsMode::kOff;
  const bool is_frames = encrypted_frames || first == FramePreamble().substr(0, kPreambleMarkBytes);
  if (is_frames && !takers_.frames) return End(connection);
  const bool has_place = FindPlace(connection, now);
  connection->is_silent = false;
  if (is_frames) {
    char mark[kPreambleMarkBytes];
    if (encrypted_frames) (void)!::recv(fd, mark, sizeof mark, MSG_DONTWAIT);
    connection->role = std::make_shared<ConnectionRole>();
    connection->role->serves_clients = has_place;
    return takers_.frames(fd, encrypted_frames, connection->role);
  }
  constexpr char kHandshake = 0x16;  // how TLS begins
  const bool encrypted = first.front() == kHandshake && options_.tls != TlsMode::kOff;
  const bool lacks_tls = !encrypted && options_.tls == TlsMode::kRequire;
  if (has_place && !lacks_tls) {
    connection->watch.emplace();
    return takers_.grpc(listener_, fd, encrypted);
  }
  *connection = {.is_silent = false};
  if (lacks_tls) return RefuseGrpc(fd, kInadequateSecurity, kTlsIsWanted);
  if (!encrypted) return RefuseGrpc(fd, kRefusedStream, kTooManyConnections);
  (void)::close(fd);
}

// Gives it a place among the clients, if need be that of an idle one. False: there is none.
bool Acceptor::FindPlace(Handed* connection, Instant now) {
  Lease& place = connection->place;
  if (!place.Resize(1).ok()) ForgetClosed();
  if (!place.Resize(1).ok()) {
    Handed* idlest = nullptr;
    Duration longest = options_.least_idle;
    for (Handed& one : open_) {
      if (one.place.size() == 0 || one.is_silent) continue;
      if (const Duration idle = IdleTimeOf(one.fd); idle >= longest) {
        idlest = &one;
        longest = idle;
      }
    }
    if (idlest != nullptr) End(idlest);
  }
  const bool has_place = place.Resize(1).ok();
  metrics_->CountConnection("grpc",
                            has_place ? OkStatus() : AllConnectionsUsed(options_.max_connections));
  metrics_->SetConnections("grpc", clients_->used());
  if (!has_place && (logged_ == Instant() || now - logged_ > std::chrono::seconds(10))) {
    logged_ = now;
    LogWarning("clients use all {} connections (max_connections): new clients are refused",
               options_.max_connections);
  }
  return has_place;
}

// Also takes the ended connections out of open_.
void Acceptor::LimitUndecided(Instant now) {
  // Silent ones may fill the places that clients have left free.
  std::size_t room = kMaxUndecided + clients_->limit() - clients_->used();
  for (auto one = open_.rbegin(); one != open_.rend(); ++one) {
    if (!one->is_undecided()) continue;
    if (room == 0 || now - one->since > kSpeakWithin) {
      End(&*one);
    } else {
      --room;
    }
  }
  std::erase_if(open_, [](const Handed& one) { return one.fd < 0; });
}

// Its taker closes a connection that was handed over.
void Acceptor::End(Handed* connection) {
  if (connection->is_silent) {
    (void)::close(connection->fd);
  } else {
    // The taker may close it at any time, and somebody else get its number.
    const int held = ::fcntl(connection->fd, F_DUPFD_CLOEXEC, 0);
    if (held >= 0 && InodeOf(held) == connection->inode) (void)::shutdown(held, SHUT_RDWR);
    if (held >= 0) (void)::close(held);
  }
  *connection = {.is_silent = false};
}

// Frees the places of connections that are closed, or have turned out to be members'.
void Acceptor::ForgetClosed() {
  for (Handed& one : open_) {
    if (one.is_member()) one.place = {};
    if (one.fd >= 0 && InodeOf(one.fd) != one.inode) one = {.is_silent = false};
  }
  metrics_->SetConnections("grpc", clients_->used());
}

void Acceptor::CutOffHarmful(Instant now) {
  for (Handed& one : open_) {
    const std::string harm = one.watch ? one.watch->Look(one.fd, now) : "";
    if (harm.empty()) continue;
    LogWarning("disconnected the client {}: {}", ToString(PeerAddressOf(one.fd)), harm);
    End(&one);
    was_flooded_ = true;
  }
}

// Takes the connection in with the reserve, closes it, and gets the reserve back.
void Acceptor::RefuseForWantOfDescriptors() {
  if (reserve_ >= 0) (void)::close(std::exchange(reserve_, -1));
  const int fd = ::accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC);
  if (fd >= 0) (void)::close(fd);
  reserve_ = OpenReserve();
  metrics_->CountConnection("grpc", OutOfDescriptors());
  LogWarning(
      "a connection is refused: out of file descriptors; raise the limit (ulimit -n, LimitNOFILE)");
  // Somebody else took the reserve: do not spin on a listener that stays ready.
  if (reserve_ < 0) (void)::poll(nullptr, 0, 10);
}

void Acceptor::AcceptOne(Instant now) {
  const int fd = ::accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
  if (fd < 0) {
    if (errno == EMFILE || errno == ENFILE) RefuseForWantOfDescriptors();
    return;  // the others: the peer was gone again
  }
  open_.push_back({.fd = fd, .inode = InodeOf(fd), .since = now, .place = Lease(clients_)});
  // Readable when it has said enough to be told apart; gRPC's own preface is longer.
  const int enough = kPreambleMarkBytes;
  (void)::setsockopt(fd, SOL_SOCKET, SO_RCVLOWAT, &enough, sizeof enough);
}

}  // namespace carillon
