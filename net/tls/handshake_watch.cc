#include "net/tls/handshake_watch.h"

#include <netdb.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include <array>

#include <fmt/format.h>

namespace carillon {
namespace {

void FreeWatchedClient(void* /*parent*/, void* client, CRYPTO_EX_DATA* /*data*/, int /*index*/,
                       long /*number*/, void* /*pointer*/) {
  delete static_cast<HandshakeWatch::Client*>(client);
}

// Where a connection keeps its client until the handshake has ended.
int WatchedClientIndex() {
  static const int index = SSL_get_ex_new_index(0, nullptr, nullptr, nullptr, FreeWatchedClient);
  return index;
}

// `find` is getpeername or getsockname. Returns the IP and the port, which are empty on failure.
std::pair<std::string, std::string> EndOfSocket(int descriptor,
                                                int (*find)(int, sockaddr*, socklen_t*)) {
  sockaddr_storage storage{};
  auto* const address = reinterpret_cast<sockaddr*>(&storage);
  socklen_t size = sizeof storage;
  std::array<char, NI_MAXHOST> host{};
  std::array<char, NI_MAXSERV> port{};
  if (find(descriptor, address, &size) != 0 ||
      ::getnameinfo(address, size, host.data(), host.size(), port.data(), port.size(),
                    NI_NUMERICHOST | NI_NUMERICSERV) != 0) {
    return {};
  }
  return {host.data(), port.data()};
}

void HearHandshakeStep(const SSL* connection, int step, int alert) {
  const bool is_done = (step & SSL_CB_HANDSHAKE_DONE) != 0;
  const bool has_failed = (step & SSL_CB_ALERT) != 0 && alert >> 8 == SSL3_AL_FATAL;
  if (!is_done && !has_failed) return;
  auto* const client =
      static_cast<HandshakeWatch::Client*>(::SSL_get_ex_data(connection, WatchedClientIndex()));
  if (client == nullptr || client->first.empty()) return;
  const HandshakeWatch::Client ended = std::exchange(*client, {});
  if (is_done) return AcceptedHandshakes().HandleSuccess(ended);
  AcceptedHandshakes().HandleFailure(
      ended,
      fmt::format("the {} reports '{}'", (step & SSL_CB_READ) != 0 ? "client" : "server",
                  ::SSL_alert_desc_string_long(alert)),
      SystemClock().Now());
}

}  // namespace

void HandshakeWatch::HandleFailure(const Client& client, std::string error, Instant now) {
  const auto has_ended = [now](const auto& one) { return now - one.second.last > kLasting; };
  const std::lock_guard lock(mutex_);
  auto found = spells_.find(client);
  if (found == spells_.end() || has_ended(*found)) {
    std::erase_if(spells_, has_ended);
    if (spells_.size() == kMaxClients) return;
    found = spells_.emplace(client, Spell{.first = now, .last = now}).first;
  }
  Spell& spell = found->second;
  spell.last = now;
  ++spell.failures;
  spell.error = std::move(error);
}

void HandshakeWatch::HandleSuccess(const Client& client) {
  const std::lock_guard lock(mutex_);
  spells_.erase(client);
}

std::vector<HandshakeWatch::Failing> HandshakeWatch::Lasting(Instant now) const {
  std::vector<Failing> failing;
  const std::lock_guard lock(mutex_);
  for (const auto& [client, spell] : spells_) {
    if (spell.failures >= kMinFailures && spell.last - spell.first >= kLasting &&
        now - spell.last <= kLasting) {
      failing.push_back({.client = client, .error = spell.error});
    }
  }
  return failing;
}

HandshakeWatch& AcceptedHandshakes() {
  static auto* const watch = new HandshakeWatch();  // threads may use it while the process exits
  return *watch;
}

// A socket that was reset has no peer, so the address is read before the handshake.
void WatchHandshake(ssl_st* connection, int descriptor) {
  auto* const client = new HandshakeWatch::Client(EndOfSocket(descriptor, ::getpeername).first,
                                                  EndOfSocket(descriptor, ::getsockname).second);
  if (::SSL_set_ex_data(connection, WatchedClientIndex(), client) != 1) {
    delete client;
    return;
  }
  ::SSL_set_info_callback(connection, HearHandshakeStep);
}

}  // namespace carillon
