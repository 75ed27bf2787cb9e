#include "feed/services/destination/aws_request.h"

#include <fmt/format.h>

#include "feed/services/destination/aws_environment.h"

namespace carillon {
namespace {

std::string Escape(std::string_view text, bool keeps_slashes) {
  std::string escaped;
  for (const char c : text) {
    const bool is_plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
                          (c >= '0' && c <= '9') || c == '-' || c == '.' || c == '_' || c == '~' ||
                          (c == '/' && keeps_slashes);
    if (is_plain) {
      escaped += c;
    } else {
      escaped += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
  }
  return escaped;
}

}  // namespace

std::string EscapeValue(std::string_view text) {
  return Escape(text, /*keeps_slashes=*/false);
}

std::string EscapePath(std::string_view text) {
  return Escape(text, /*keeps_slashes=*/true);
}

CurlHeaders SignedHeaders(const std::vector<std::string>& lines,
                          const AwsCredentials& credentials) {
  curl_slist* list = nullptr;
  for (const std::string& line : lines) list = curl_slist_append(list, line.c_str());
  if (!credentials.token.empty()) {
    list = curl_slist_append(list, ("x-amz-security-token: " + credentials.token).c_str());
  }
  return {list, &curl_slist_free_all};
}

void SetSignature(CURL* easy, const AwsCredentials& credentials, const std::string& region,
                  std::string_view service) {
  curl_easy_setopt(easy, CURLOPT_AWS_SIGV4, fmt::format("aws:amz:{}:{}", region, service).c_str());
  curl_easy_setopt(easy, CURLOPT_USERNAME, credentials.key_id.c_str());
  curl_easy_setopt(easy, CURLOPT_PASSWORD, credentials.secret.c_str());
}

std::string AwsDomain(const std::string& region) {
  if (region.starts_with("cn-")) return region + ".amazonaws.com.cn";
  if (region.starts_with("eusc-")) return region + ".amazonaws.eu";
  return region + ".amazonaws.com";
}

}  // namespace carillon
