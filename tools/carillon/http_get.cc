#include "tools/carillon/http_get.h"

#include <thread>

#include "net/http/curl_request.h"
#include "net/tls/tls_door.h"

namespace carillon {

StatusOr<std::string> HttpGet(const std::string& url, Duration timeout) {
  CurlClient client;
  CurlResponse response =
      client.Call({.url = url, .max_answer_bytes = kMaxGetBytes, .timeout = timeout});
  if (response.is_cut()) {
    return ResourceExhausted("{}: the response has more than {} bytes", url, kMaxGetBytes);
  }
  if (response.code != CURLE_OK) {
    const std::string_view why = client.error_detail();
    return Unavailable("{}: {}", url, why.empty() ? response.error() : why);
  }
  if (response.status != 200) return Unavailable("{}: HTTP status {}", url, response.status);
  return std::move(response.body);
}

bool WantsTls(const std::string& address, Duration timeout) {
  constexpr std::string_view kPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
  constexpr auto kLook = std::chrono::milliseconds(10);
  CurlClient client;
  std::size_t bytes = 0;
  if (!client.Connect(address, timeout).ok() ||
      curl_easy_send(client.handle(), kPreface.data(), kPreface.size(), &bytes) != CURLE_OK) {
    return false;
  }
  std::string answer;
  char piece[512];
  const Instant end = SystemClock().Now() + timeout;
  while (SystemClock().Now() < end && answer.find(kTlsIsWanted) == std::string::npos) {
    const CURLcode code = curl_easy_recv(client.handle(), piece, sizeof piece, &bytes);
    if (code == CURLE_OK && bytes > 0) {
      answer.append(piece, bytes);
    } else if (code != CURLE_AGAIN) {
      return false;
    } else {
      std::this_thread::sleep_for(kLook);
    }
  }
  return answer.find(kTlsIsWanted) != std::string::npos;
}

bool IsAnybodyAt(const std::string& address, Duration timeout) {
  return CurlClient().Connect(address, timeout).ok();
}

}  // namespace carillon
