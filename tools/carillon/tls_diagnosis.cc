#include "tools/carillon/tls_diagnosis.h"

#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <memory>
#include <utility>

#include "net/frames/frame.h"
#include "net/http/curl_request.h"
#include "net/tls/tls_door.h"
#include "net/tls/tls_stream.h"

namespace carillon {
namespace {

// nullptr: they are unusable, which the connection itself reports.
std::unique_ptr<TlsFiles> OpenUserFiles(const std::string& certs) {
  StatusOr<TlsPaths> paths = TlsPathsIn(certs, "user");
  if (!paths.ok()) return nullptr;
  auto files = TlsFiles::Open(*std::move(paths), {.is_client = true});
  return files.ok() ? *std::move(files) : nullptr;
}

// Whether the socket is ready before `end`.
bool AwaitSocket(int socket, short events, Instant end) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(end - SystemClock().Now());
  pollfd wanted{.fd = socket, .events = events, .revents = 0};
  return left.count() > 0 && ::poll(&wanted, 1, static_cast<int>(left.count())) > 0;
}

// Errors as TlsStream::ShakeHands.
Status TryHandshake(std::shared_ptr<const TlsContext> context, const std::string& address,
                    Duration timeout) {
  CurlClient client;
  ASSIGN_OR_RETURN(const int socket, client.Connect(address, timeout));
  // As for frames: gRPC's side of the port closes a connection without saying why.
  if (::send(socket, TlsMark().data(), TlsMark().size(), MSG_NOSIGNAL) < 0) {
    return Unavailable("no connection");
  }
  std::string host = address.substr(0, address.rfind(':'));
  if (host.starts_with('[')) host = host.substr(1, host.size() - 2);
  const auto tls = TlsStream::Connect(std::move(context), socket, host);
  const Instant end = SystemClock().Now() + timeout;
  while (true) {
    ASSIGN_OR_RETURN(const TlsStream::Wait wait, tls->ShakeHands());
    if (wait == TlsStream::Wait::kNothing) break;
    if (!AwaitSocket(socket, wait == TlsStream::Wait::kReadable ? POLLIN : POLLOUT, end)) {
      return Unavailable("no answer");
    }
  }
  char byte = 0;  // the node's verdict on our certificate comes after the handshake
  while (tls->Receive(&byte, 1) < 0 && errno == EAGAIN && AwaitSocket(socket, POLLIN, end)) {
  }
  return tls->refusal();
}

}  // namespace

std::optional<std::string> ExplainTlsFailure(const std::string& certs, const std::string& address,
                                             Duration timeout) {
  const std::unique_ptr<TlsFiles> files = OpenUserFiles(certs);
  if (files == nullptr) return std::nullopt;
  const Status handshake = TryHandshake(files->Current(), address, timeout);
  if (handshake.code() != StatusCode::kUnauthenticated) return std::nullopt;
  const Status own = CheckCertificates(files->report(), SystemClock().WallNow());
  if (own.ok()) return fmt::format("{}: {}", address, Message(handshake));
  return fmt::format("{}; {}: {}", Message(own), address, Message(handshake));
}

std::optional<std::string> UserCertificateWarning(const std::string& certs) {
  const std::unique_ptr<TlsFiles> files = OpenUserFiles(certs);
  const std::optional<Validity> own = files == nullptr ? std::nullopt : files->report().own;
  // A certificate for some hours is a login, and always about to expire.
  if (!own || std::chrono::seconds(own->end - own->begin) <= std::chrono::days(1)) {
    return std::nullopt;
  }
  return ExpiryWarning(*own, SystemClock().WallNow(), kCertificateWarningDays);
}

}  // namespace carillon
