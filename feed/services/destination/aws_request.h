#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "net/http/curl_request.h"

// What requests to S3 and to STS have in common.
namespace carillon {

struct AwsCredentials;

// Percent-encoding as signatures expect it. In a path, '/' stays.
std::string EscapeValue(std::string_view text);
std::string EscapePath(std::string_view text);

// `lines` and the session's token. There is no empty "Expect:", which curl would sign.
CurlHeaders SignedHeaders(const std::vector<std::string>& lines, const AwsCredentials& credentials);

// Makes curl sign the request with Signature Version 4.
void SetSignature(CURL* easy, const AwsCredentials& credentials, const std::string& region,
                  std::string_view service);

// What follows the service in a host name: "eu-west-1.amazonaws.com".
std::string AwsDomain(const std::string& region);

}  // namespace carillon
