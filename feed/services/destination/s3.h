#pragma once

#include <memory>
#include <string>

#include "feed/services/destination/aws_settings.h"
#include "feed/services/destination/destination.h"

namespace carillon {

// Opens the S3 destination `place`, given as "BUCKET/PREFIX". It writes nothing. The first request
// looks for credentials, and is UNAVAILABLE without them. INVALID_ARGUMENT: the bucket's name is
// missing or invalid.
StatusOr<std::unique_ptr<Destination>> OpenS3(const std::string& place);

// The URL of an object. Every byte that S3 would normalize is escaped, because the signature covers
// the URL as it is written. A bucket with dots, or on another vendor's server, is named in the
// path.
std::string S3Url(const AwsSettings& settings, const std::string& bucket, const std::string& key);

// The query of a ListObjectsV2 request. curl 7.88 signs a query as it is written, so this is the
// canonical form: sorted by name, and with '/' escaped.
std::string S3ListQuery(const FileQuery& query);

// Parses a ListObjectsV2 response, and removes `root` from the start of each key.
// FAILED_PRECONDITION: the response is not a complete page.
StatusOr<FilePage> ParseS3List(std::string_view xml, std::string_view root);

// The code and message of an S3 error: "SlowDown: Please reduce your request rate". If the body
// cannot be parsed, the text says that.
std::string S3ErrorText(const std::string& body);

}  // namespace carillon
