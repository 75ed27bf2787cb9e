#pragma once

#include <memory>
#include <string>

#include "feed/services/destination/aws_settings.h"
#include "feed/services/destination/destination.h"

namespace carillon {

// `place`: "BUCKET/PREFIX". As Destination::OpenWithoutCredentials.
StatusOr<std::unique_ptr<Destination>> OpenS3(const std::string& place);

// The URL of an object. Every byte that S3 would write in another way is escaped, since the
// signature is of the URL as it stands. Buckets with dots, and those of other makers' servers, are
// named in the path.
std::string S3Url(const AwsSettings& settings, const std::string& bucket, const std::string& key);

// The query of a ListObjectsV2 request. curl 7.88 signs a query as it is written, so this is the
// canonical form: sorted by name, and with '/' escaped.
std::string S3ListQuery(const FileQuery& query);

// Reads its answer, and removes `root` from the start of each key. FAILED_PRECONDITION: the answer
// is not a complete page.
StatusOr<FilePage> ParseS3List(std::string_view xml, std::string_view root);

// What S3 says in an error: "SlowDown: Please reduce your request rate". It says so if
// there is nothing that we can read.
std::string S3ErrorText(const std::string& body);

}  // namespace carillon
