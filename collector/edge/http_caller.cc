#include "collector/edge/http_caller.h"

namespace carillon {

Status CheckPeerUrl(const std::string& url) {
  CURLU* parsed = curl_url();
  const bool good = curl_url_set(parsed, CURLUPART_URL, url.c_str(), 0) == CURLUE_OK &&
                    (url.starts_with("http://") || url.starts_with("https://")) &&
                    url.find('/', url.find("//") + 2) == std::string::npos;
  curl_url_cleanup(parsed);
  return good ? OkStatus() : InvalidArgument("'{}': want http://HOST:PORT", url);
}

StatusOr<Bytes> HttpCopyLink::Ask(ByteSpan ask) {
  CurlResponse answer =
      client_.Call({.url = options_.url + std::string(kCopiesPath),
                    .method = "POST",
                    .body = ask,
                    .headers = MakeCurlHeaders({"Content-Type: application/octet-stream",
                                                "Authorization: " + std::string(kBearer) + key_}),
                    .max_answer_bytes = options_.max_answer_bytes,
                    .connect_timeout = options_.connect_timeout,
                    .timeout = options_.timeout,
                    .ca_file = options_.ca_file});
  if (answer.code != CURLE_OK) return Unavailable("{}: {}", options_.url, answer.error());
  if (answer.status == 200) return std::move(answer.body);
  if (answer.status == 401) {
    return MakeStatus(StatusCode::kPermissionDenied,
                      "the peer refuses this collector's key: check key_file");
  }
  if (answer.status == 404)
    return Unimplemented("the peer does not keep copies at this address: check [replica]");
  return Unavailable("status {}", answer.status);
}

}  // namespace carillon
