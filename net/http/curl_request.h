#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <curl/curl.h>

#include "base/status.h"
#include "base/time/clock.h"

// What all our requests by libcurl have in common: no proxy, no signals, no other protocol than
// HTTP, a path that goes as it is, times, and an answer that has a bound.
namespace carillon {

using CurlHeaders = std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)>;
// "Name: value" each, behind one that switches "Expect: 100-continue" off.
CurlHeaders MakeCurlHeaders(const std::vector<std::string>& headers);

struct CurlRequest {
  std::string url;
  std::string method = "GET";
  std::string_view body;  // must live as long as the request
  CurlHeaders headers{nullptr, &curl_slist_free_all};
  std::size_t max_answer_bytes = 0;  // a longer body is cut; 0: what comes is thrown away
  std::size_t expected_bytes = 0;    // memory to reserve for the body
  Duration connect_timeout{0};       // 0: curl's own
  Duration timeout{0};               // of all of it; 0: none
  std::chrono::seconds patience{0};  // while nothing moves; 0: no end
  std::string ca_file;               // empty: the system's
  bool uses_proxy = false;           // the one that the environment names
  std::function<bool()> is_wanted;   // asked at least once a second; false aborts the request
};

struct CurlResponse {
  CURLcode code = CURLE_OK;
  long status = 0;  // 0: there was no answer
  std::string body;

  bool is_cut() const { return code == CURLE_WRITE_ERROR; }  // at max_answer_bytes
  const char* error() const { return curl_easy_strerror(code); }
};

// Sends one request after the other, and keeps its connections. Threads: one caller at a time.
class CurlClient {
 public:
  CurlClient();
  ~CurlClient();
  CurlClient(const CurlClient&) = delete;
  CurlClient& operator=(const CurlClient&) = delete;

  // Blocks.
  CurlResponse Call(CurlRequest request);

  // Call in steps. After Prepare, the caller may set further options on handle(). It then calls
  // Perform, which blocks; or it gives the handle to a curl multi, and the result to Finish.
  void Prepare(CurlRequest request);
  CurlResponse Perform() { return Finish(curl_easy_perform(easy_)); }
  CurlResponse Finish(CURLcode code);

  // Only opens a TCP connection to HOST:PORT, and returns its socket, which this client owns.
  // UNAVAILABLE: no connection.
  StatusOr<int> Connect(const std::string& address, Duration timeout);

  CURL* handle() const { return easy_; }
  // Of the last failure, with more detail than CurlResponse::error. It may be empty.
  std::string_view error_detail() const { return error_detail_.data(); }

 private:
  static std::size_t Receive(char* bytes, std::size_t size, std::size_t count, void* client);

  CURL* easy_;
  CurlRequest request_;
  std::string received_;
  std::array<char, CURL_ERROR_SIZE> error_detail_{};
};

}  // namespace carillon
