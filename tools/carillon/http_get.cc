#include "tools/carillon/http_get.h"

#include <memory>
#include <thread>

#include "net/http/curl_request.h"
#include "net/tls/tls_door.h"

namespace carillon {
namespace {

using Curl = std::unique_ptr<CURL, decltype(&curl_easy_cleanup)>;

// nullptr: libcurl cannot be used.
Curl NewCurl(const std::string& url, Duration timeout, CurlAnswer* answer = nullptr) {
  Curl curl(curl_easy_init(), &curl_easy_cleanup);
  CurlRequest request;
  request.url = url;
  request.method = "GET";
  request.answer = answer;
  request.timeout = timeout;
  if (curl != nullptr) SetCurlRequest(curl.get(), request);
  return curl;
}

}  // namespace

StatusOr<std::string> HttpGet(const std::string& url, Duration timeout) {
  CurlAnswer answer{.body = {}, .limit = kMaxGetBytes};
  const Curl curl = NewCurl(url, timeout, &answer);
  if (curl == nullptr) return Unavailable("libcurl cannot be used");
  std::string error(CURL_ERROR_SIZE, '\0');
  curl_easy_setopt(curl.get(), CURLOPT_ERRORBUFFER, error.data());
  const CURLcode code = curl_easy_perform(curl.get());
  if (code == CURLE_WRITE_ERROR)
    return ResourceExhausted("{}: more than {} bytes", url, kMaxGetBytes);
  if (code != CURLE_OK) {
    const std::string why(error.c_str());
    return Unavailable("{}: {}", url, why.empty() ? curl_easy_strerror(code) : why);
  }
  long status = 0;
  curl_easy_getinfo(curl.get(), CURLINFO_RESPONSE_CODE, &status);
  if (status != 200) return Unavailable("{}: HTTP status {}", url, status);
  return std::move(answer.body);
}

bool WantsTls(const std::string& address, Duration timeout) {
  constexpr std::string_view kPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
  constexpr auto kLook = std::chrono::milliseconds(10);
  const Curl curl = NewCurl("http://" + address, timeout);
  if (curl == nullptr) return false;
  curl_easy_setopt(curl.get(), CURLOPT_CONNECT_ONLY, 1L);
  std::size_t bytes = 0;
  if (curl_easy_perform(curl.get()) != CURLE_OK ||
      curl_easy_send(curl.get(), kPreface.data(), kPreface.size(), &bytes) != CURLE_OK) {
    return false;
  }
  std::string answer;
  char piece[512];
  const Instant end = SystemClock().Now() + timeout;
  while (SystemClock().Now() < end && answer.find(kTlsIsWanted) == std::string::npos) {
    const CURLcode code = curl_easy_recv(curl.get(), piece, sizeof piece, &bytes);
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
  const Curl curl = NewCurl("http://" + address, timeout);
  if (curl == nullptr) return true;  // not known
  curl_easy_setopt(curl.get(), CURLOPT_CONNECT_ONLY, 1L);
  return curl_easy_perform(curl.get()) == CURLE_OK;
}

}  // namespace carillon
