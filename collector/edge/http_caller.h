#pragma once

#include <string>
#include <string_view>

#include "base/status.h"
#include "base/time/clock.h"
#include "collector/copies/copy_link.h"
#include "net/http/curl_request.h"

namespace carillon {

struct HttpCallerOptions {
  std::string url;      // "http://HOST:PORT", https as well
  std::string ca_file;  // PEM, of whoever signed the other's certificate; empty: the system's
  Duration connect_timeout = std::chrono::seconds(1);
  Duration timeout = std::chrono::seconds(2);  // of a call
  std::size_t max_answer_bytes = std::size_t{4} << 20;
};

struct HttpAnswer {
  int status = 0;
  std::string body;
};

// INVALID_ARGUMENT: not as HttpCallerOptions::url wants it.
Status CheckPeerUrl(const std::string& url);

// Where CopyService is served, and how its key is shown.
inline constexpr std::string_view kCopiesPath = "/v1/copies";
inline constexpr std::string_view kBearer = "Bearer ";

// The way to another collector that keeps copies.
class HttpCopyLink final : public CopyLink {
 public:
  HttpCopyLink(HttpCallerOptions options, std::string key)
      : options_(std::move(options)), key_(std::move(key)) {}
  StatusOr<Bytes> Ask(ByteSpan ask) override;

 private:
  const HttpCallerOptions options_;
  const std::string key_;
  CurlClient client_;
};

}  // namespace carillon
