#pragma once

#include <initializer_list>
#include <map>
#include <string>

#include "feed/services/destination/aws_environment.h"

namespace carillon {

// The keys of one section. A key that is indented below `s3 =` is named "s3.KEY".
struct AwsSection {
  std::map<std::string, std::string> keys;

  // Returns the value of `key`; empty if it is not set.
  std::string operator[](const std::string& key) const;
};

// The variables AWS_*, and the files ~/.aws/config and ~/.aws/credentials as they are now.
class AwsProfiles {
 public:
  // `around` outlives this.
  explicit AwsProfiles(const AwsEnvironment* around);

  const std::string& credentials_file() const { return credentials_file_; }
  const std::string& config_file() const { return config_file_; }
  const std::string& current() const { return current_; }  // AWS_PROFILE, or "default"

  // Returns the keys of the profile `name` from AWS's config file and credentials file. If both
  // have a key, the credentials file wins. The result has no keys if there is no such profile.
  AwsSection Profile(const std::string& name) const;

  // The first of `variables` that is set, or else `key` of the current profile.
  std::string Setting(std::initializer_list<const char*> variables, const char* key = "") const;
  // The URL that the user has set for `service` ("s3" or "sts"), in the environment or the profile;
  // empty: none. `variable`: the environment variable for that service, which takes precedence.
  std::string Endpoint(const std::string& service, const char* variable) const;

 private:
  const AwsEnvironment* const around_;
  std::string credentials_file_;
  std::string config_file_;
  std::string current_;
  std::string credentials_;
  std::string config_;
};

}  // namespace carillon
