#pragma once

#include <memory>
#include <string>

#include "feed/exports/aws_settings.h"
#include "feed/exports/destination.h"

namespace carillon {

// `place`: "BUCKET/PREFIX". Asks S3 nothing yet. Errors as Destination::Open.
StatusOr<std::unique_ptr<Destination>> OpenS3(const std::string& place);

// The URL of an object. Every byte that S3 would write in another way is escaped, since the
// signature is of the URL as it stands. Buckets with dots, and those of other makers' servers, are
// named in the path.
std::string S3Url(const AwsSettings& settings, const std::string& bucket, const std::string& key);

// What S3 says in an error: "SlowDown: Please reduce your request rate". It says so if
// there is nothing that we can read.
std::string S3ErrorText(const std::string& body);

}  // namespace carillon
