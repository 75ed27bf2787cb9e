#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"

namespace carillon {

// Who we are at S3, and where it is.
struct AwsSettings {
  std::string key_id;
  std::string secret;
  std::string token;     // of a session; empty: none
  std::string region;    // "us-east-1" when nothing says another one
  std::string endpoint;  // "https://HOST:PORT"; empty: Amazon's
  std::string ca_file;   // whom to trust; empty: whom the system trusts
  friend bool operator==(const AwsSettings&, const AwsSettings&) = default;
};

// From where all programs for S3 take them: the environment (AWS_ACCESS_KEY_ID,
// AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN, AWS_REGION, AWS_DEFAULT_REGION, AWS_ENDPOINT_URL_S3,
// AWS_ENDPOINT_URL, AWS_CA_BUNDLE), then the profile AWS_PROFILE in ~/.aws/credentials and
// ~/.aws/config, where credential_process names a program that tells them. Metadata services are
// not asked.
//
// FAILED_PRECONDITION: there are no credentials, or half of them; the message says where they could
// be.
StatusOr<AwsSettings> FindAwsSettings();

// The same, with what it needs of the machine. Threads: any.
struct AwsEnvironment {
  std::function<std::string(const char*)> environment;           // empty: not set
  std::function<std::string(const std::string&)> read_file;      // empty: none
  std::function<StatusOr<std::string>(const std::string&)> run;  // its output
};
StatusOr<AwsSettings> FindAwsSettings(const AwsEnvironment& around);

}  // namespace carillon
