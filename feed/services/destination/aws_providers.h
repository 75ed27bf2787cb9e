#pragma once

#include <string>

#include "base/status.h"
#include "feed/services/destination/aws_environment.h"

// The programs and services that give out temporary credentials. Each function asks one of them.
// Every error names the provider, and none contains a secret.
namespace carillon {

// Gets credentials from the command in a profile's `credential_process`.
StatusOr<AwsCredentials> AskProcess(const AwsEnvironment& around, const std::string& command);

struct StsRole {
  std::string endpoint;  // of STS
  std::string region;
  std::string ca_file;
  std::string arn;
  std::string session_name;
  std::string external_id = {};       // empty: none
  std::string duration_seconds = {};  // empty: STS decides
};
StatusOr<AwsCredentials> AssumeRole(const AwsEnvironment& around, const StsRole& role,
                                    const AwsCredentials& source);
// The file is read at each call: Kubernetes replaces the token.
StatusOr<AwsCredentials> AssumeRoleWithWebIdentity(const AwsEnvironment& around,
                                                   const StsRole& role,
                                                   const std::string& token_file);

// The URL in AWS_CONTAINER_CREDENTIALS_RELATIVE_URI or _FULL_URI; empty: neither is set.
// FAILED_PRECONDITION: credentials would cross a network in plain text.
StatusOr<std::string> FindContainerUrl(const AwsEnvironment& around);
// Gets a container's credentials from ECS, or from the agent of EKS Pod Identity.
StatusOr<AwsCredentials> AskContainer(const AwsEnvironment& around, const std::string& url);

// The role of an EC2 instance, by version 2 of the metadata service at `endpoint`.
StatusOr<AwsCredentials> AskInstance(const AwsEnvironment& around, std::string endpoint);

}  // namespace carillon
