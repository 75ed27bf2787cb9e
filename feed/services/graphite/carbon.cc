#include "feed/services/graphite/carbon.h"

#include <curl/curl.h>
#include <poll.h>

#include <utility>

namespace carillon {
namespace {

constexpr int kPatienceMs = 30'000;

class CarbonSocket final : public Carbon {
 public:
  CarbonSocket(std::string address, bool pickle) : address_(std::move(address)), pickle_(pickle) {}

  // The first bytes that are sent to a closed connection would vanish without an error.
  bool TakeBreak() override {
    if (easy_ != nullptr && Await(POLLIN, 0)) {
      easy_.reset();
      has_broken_ = true;
    }
    return std::exchange(has_broken_, false);
  }

  Status Send(const std::vector<GraphitePoint>& points) override {
    const std::string all = pickle_ ? GraphitePickle(points) : GraphitePlain(points);
    std::string_view bytes = all;
    if (points.empty()) return OkStatus();
    if (easy_ == nullptr) RETURN_IF_ERROR(Connect());
    while (!bytes.empty()) {
      std::size_t sent = 0;
      const CURLcode code = curl_easy_send(easy_.get(), bytes.data(), bytes.size(), &sent);
      // A carbon whose cache is full takes nothing for a while.
      if (code != CURLE_OK && (code != CURLE_AGAIN || !Await(POLLOUT, kPatienceMs))) {
        easy_.reset();
        has_broken_ = true;
        return Unavailable("carbon at {}: {}", address_, curl_easy_strerror(code));
      }
      bytes.remove_prefix(sent);
    }
    return OkStatus();
  }

 private:
  bool Await(short events, int milliseconds) {
    curl_socket_t socket = CURL_SOCKET_BAD;
    curl_easy_getinfo(easy_.get(), CURLINFO_ACTIVESOCKET, &socket);
    pollfd wanted{.fd = socket, .events = events, .revents = 0};
    return socket == CURL_SOCKET_BAD || ::poll(&wanted, 1, milliseconds) == 1;
  }

  Status Connect() {
    easy_.reset(curl_easy_init());
    curl_easy_setopt(easy_.get(), CURLOPT_URL, ("http://" + address_).c_str());
    curl_easy_setopt(easy_.get(), CURLOPT_CONNECT_ONLY, 1L);
    curl_easy_setopt(easy_.get(), CURLOPT_PROXY, "");
    curl_easy_setopt(easy_.get(), CURLOPT_CONNECTTIMEOUT, 5L);
    const CURLcode code = curl_easy_perform(easy_.get());
    if (code == CURLE_OK) return OkStatus();
    easy_.reset();
    return Unavailable("carbon at {}: {}", address_, curl_easy_strerror(code));
  }

  const std::string address_;
  const bool pickle_;
  bool has_broken_ = false;
  std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> easy_{nullptr, &curl_easy_cleanup};
};

}  // namespace

std::unique_ptr<Carbon> Carbon::Open(std::string address, bool pickle) {
  return std::make_unique<CarbonSocket>(std::move(address), pickle);
}

}  // namespace carillon
