#include "tools/bench/http_nodes.h"

#include <utility>

namespace carillon {

void HttpNodes::Prepare(CurlClient* client, std::size_t turn, CurlRequest request) const {
  request.url = fmt::format("{}://{}{}", certs.empty() ? "http" : "https",
                            addresses[turn % addresses.size()], request.url);
  if (!certs.empty()) request.ca_file = certs + "/ca.crt";
  client->Prepare(std::move(request));
  curl_easy_setopt(client->handle(), CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
  if (certs.empty()) return;
  curl_easy_setopt(client->handle(), CURLOPT_SSLCERT, (certs + "/user.crt").c_str());
  curl_easy_setopt(client->handle(), CURLOPT_SSLKEY, (certs + "/user.key").c_str());
}

}  // namespace carillon
