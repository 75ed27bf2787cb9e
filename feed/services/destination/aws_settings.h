#pragma once

#include <string>

#include "base/status.h"
#include "feed/services/destination/aws_environment.h"

// Finds S3 and its credentials where the AWS SDKs do; docs/operating/S3.md gives the order. Unlike
// the SDKs, it asks an instance's metadata service only if the user says so. Threads: any.
namespace carillon {

// The credentials and the address of S3.
struct AwsSettings {
  AwsCredentials credentials = {};
  std::string region;          // "us-east-1" by default
  std::string endpoint = {};   // "https://HOST:PORT"; empty: Amazon's
  std::string ca_file = {};    // trusted authorities; empty: those of the system
  bool sends_checksum = true;  // x-amz-checksum-sha256
  friend bool operator==(const AwsSettings&, const AwsSettings&) = default;
};

// The first source of credentials that is configured decides: if it fails, no other is tried.
// FAILED_PRECONDITION: none is configured, or a setting is wrong; the message says what to set.
// UNAVAILABLE: a program or a service gave no credentials.
StatusOr<AwsSettings> FindAwsSettings(const AwsEnvironment& around);

// Checks the settings without running a program or calling a service. FAILED_PRECONDITION: no
// source of credentials is configured, or a setting is wrong.
Status CheckAwsSettings(const AwsEnvironment& around);

// Returns the configured URL of S3 without validating it; empty: Amazon's. Runs no program, and
// calls no service.
std::string FindS3Endpoint(const AwsEnvironment& around);

}  // namespace carillon
