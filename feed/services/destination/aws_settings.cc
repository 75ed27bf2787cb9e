#include "feed/services/destination/aws_settings.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "base/contains.h"
#include "base/text/secrets.h"
#include "feed/services/destination/aws_profiles.h"
#include "feed/services/destination/aws_providers.h"
#include "feed/services/destination/aws_request.h"

namespace carillon {
namespace {

// Asks a source that has been chosen.
using Provider = std::function<StatusOr<AwsCredentials>()>;

bool IsTrue(const std::string& text) {
  return text == "true" || text == "True" || text == "TRUE" || text == "1";
}

// What does not belong in a header, or leads to another place than was meant.
Status CheckPlain(const std::string& text) {
  if (std::ranges::all_of(text, [](unsigned char c) { return c > ' ' && c < 0x7f; })) {
    return OkStatus();
  }
  return FailedPrecondition("the S3 settings contain a space or a control character");
}

Status CheckPlain(const AwsCredentials& credentials) {
  return CheckPlain(credentials.key_id + credentials.secret + credentials.token);
}

Status CheckEndpoint(const std::string& endpoint) {
  RETURN_IF_ERROR(CheckPlain(endpoint));
  if (endpoint.starts_with("http://") || endpoint.starts_with("https://")) return OkStatus();
  return FailedPrecondition("the endpoint '{}' must begin with https:// or http://",
                            UrlWithoutSecrets(endpoint));
}

// Chooses the source of credentials. It reads variables and files, and asks nobody.
class ProviderChain {
 public:
  // The arguments outlive this and its providers.
  ProviderChain(const AwsEnvironment* around, const AwsProfiles* profiles,
                const AwsSettings* settings)
      : around_(around), profiles_(profiles), settings_(settings) {}

  StatusOr<Provider> Choose() {
    ASSIGN_OR_RETURN(Provider provider, OfEnvironment());
    if (provider) return provider;
    const std::string& name = profiles_->current();
    const AwsSection profile = profiles_->Profile(name);
    const std::string token_file = profiles_->Setting({"AWS_WEB_IDENTITY_TOKEN_FILE"});
    if (!token_file.empty() && !HasRoleSource(profile)) {
      AwsSection role = profile;
      role.keys["role_arn"] = profiles_->Setting({"AWS_ROLE_ARN"}, "role_arn");
      if (!role["role_arn"].empty()) return OfWebIdentity(role, token_file);
      return FailedPrecondition("AWS_WEB_IDENTITY_TOKEN_FILE is set, but AWS_ROLE_ARN is not");
    }
    ASSIGN_OR_RETURN(provider, OfProfile(name));
    if (provider) return provider;
    // A misspelled profile must not become another identity.
    if (name == "default" || !profile.keys.empty()) {
      ASSIGN_OR_RETURN(provider, OfContainer());
      if (provider) return provider;
      if (IsTrue(profiles_->Setting({"CARILLON_AWS_INSTANCE_ROLE"}))) return OfInstance();
    }
    return FailedPrecondition(
        "no credentials for S3: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY; or put keys, "
        "role_arn, or credential_process into {} under [{}]; or, for the role of an EC2 instance, "
        "set CARILLON_AWS_INSTANCE_ROLE=true",
        profiles_->credentials_file(), name);
  }

 private:
  // Each of the following returns an empty Provider if its source is not configured.

  static StatusOr<Provider> OfKeys(const AwsCredentials& keys, const char* names) {
    if (keys.key_id.empty() && keys.secret.empty()) return Provider();
    if (keys.key_id.empty() || keys.secret.empty()) {
      return FailedPrecondition("only one of {} is set: set both, or neither", names);
    }
    RETURN_IF_ERROR(CheckPlain(keys));
    return Provider([keys] { return keys; });
  }

  StatusOr<Provider> OfEnvironment() const {
    return OfKeys({.key_id = profiles_->Setting({"AWS_ACCESS_KEY_ID"}),
                   .secret = profiles_->Setting({"AWS_SECRET_ACCESS_KEY"}),
                   .token = profiles_->Setting({"AWS_SESSION_TOKEN"})},
                  "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  }

  static bool HasRoleSource(const AwsSection& profile) {
    return !profile["role_arn"].empty() &&
           !(profile["source_profile"].empty() && profile["credential_source"].empty());
  }

  StatusOr<Provider> OfProfile(const std::string& name) {
    const AwsSection profile = profiles_->Profile(name);
    const bool is_source = !visited_.empty();
    const std::string command = profile["credential_process"];
    const bool has_keys = !profile["aws_access_key_id"].empty();
    // A source's own keys win over its role, so a profile can be its own source. A program wins
    // too: it is the way to assume a role that needs MFA or SSO.
    if (!profile["role_arn"].empty() && command.empty() && !(is_source && has_keys)) {
      return OfRole(name, profile);
    }
    if (has_keys || command.empty()) {
      ASSIGN_OR_RETURN(Provider keys, OfKeys({.key_id = profile["aws_access_key_id"],
                                              .secret = profile["aws_secret_access_key"],
                                              .token = profile["aws_session_token"]},
                                             "aws_access_key_id and aws_secret_access_key"));
      if (keys) return keys;
    }
    if (!command.empty()) {
      return Provider([around = around_, command] { return AskProcess(*around, command); });
    }
    if (!profile["sso_session"].empty() || !profile["sso_start_url"].empty()) {
      return Unsupported(name, "SSO");
    }
    return profile["credential_source"].empty() ? Provider() : OfCredentialSource(name, profile);
  }

  StatusOr<Provider> OfRole(const std::string& name, const AwsSection& profile) {
    if (Contains(visited_, name)) {
      return FailedPrecondition(
          "the AWS profile '{}' has no keys, and source_profile leads back to it", name);
    }
    visited_.push_back(name);
    if (!profile["mfa_serial"].empty()) return Unsupported(name, "mfa_serial");
    const std::string source_name = profile["source_profile"];
    if (!profile["web_identity_token_file"].empty()) {
      return OfWebIdentity(profile, profile["web_identity_token_file"]);
    }
    if (source_name.empty() == profile["credential_source"].empty()) {
      return FailedPrecondition(
          "the AWS profile '{}' has role_arn, and needs exactly one of source_profile, "
          "credential_source, and web_identity_token_file",
          name);
    }
    ASSIGN_OR_RETURN(const Provider source, source_name.empty() ? OfCredentialSource(name, profile)
                                                                : OfProfile(source_name));
    if (!source) {
      return FailedPrecondition("the AWS profile '{}' has no credentials for the role of '{}'",
                                source_name, name);
    }
    ASSIGN_OR_RETURN(const StsRole role, RoleOf(profile));
    return Provider([around = around_, role, source]() -> StatusOr<AwsCredentials> {
      ASSIGN_OR_RETURN(const AwsCredentials signer, source());
      RETURN_IF_ERROR(CheckPlain(signer));
      return AssumeRole(*around, role, signer);
    });
  }

  StatusOr<Provider> OfWebIdentity(const AwsSection& profile, const std::string& file) const {
    ASSIGN_OR_RETURN(const StsRole role, RoleOf(profile));
    return Provider(
        [around = around_, role, file] { return AssumeRoleWithWebIdentity(*around, role, file); });
  }

  // Never empty.
  StatusOr<Provider> OfCredentialSource(const std::string& name, const AwsSection& profile) const {
    const std::string source = profile["credential_source"];
    if (source == "Ec2InstanceMetadata") return OfInstance();
    StatusOr<Provider> provider = Provider();
    if (source == "Environment") provider = OfEnvironment();
    if (source == "EcsContainer") provider = OfContainer();
    if (!provider.ok() || *provider) return provider;
    return FailedPrecondition("the AWS profile '{}': credential_source = {} has no credentials",
                              name, source);
  }

  StatusOr<Provider> OfContainer() const {
    ASSIGN_OR_RETURN(const std::string url, FindContainerUrl(*around_));
    if (url.empty()) return Provider();
    return Provider([around = around_, url] { return AskContainer(*around, url); });
  }

  StatusOr<Provider> OfInstance() const {
    if (IsTrue(profiles_->Setting({"AWS_EC2_METADATA_DISABLED"}))) {
      return FailedPrecondition(
          "the settings ask for the credentials of the EC2 instance's role, but "
          "AWS_EC2_METADATA_DISABLED is set");
    }
    std::string endpoint =
        profiles_->Setting({"AWS_EC2_METADATA_SERVICE_ENDPOINT"}, "ec2_metadata_service_endpoint");
    if (endpoint.empty()) {
      const std::string mode = profiles_->Setting({"AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE"},
                                                  "ec2_metadata_service_endpoint_mode");
      endpoint =
          mode == "IPv6" || mode == "ipv6" ? "http://[fd00:ec2::254]" : "http://169.254.169.254";
    }
    RETURN_IF_ERROR(CheckEndpoint(endpoint));
    return Provider([around = around_, endpoint] { return AskInstance(*around, endpoint); });
  }

  StatusOr<StsRole> RoleOf(const AwsSection& profile) const {
    StsRole role{.endpoint = profiles_->Endpoint("sts", "AWS_ENDPOINT_URL_STS"),
                 .region = settings_->region,
                 .ca_file = settings_->ca_file,
                 .arn = profile["role_arn"],
                 .session_name = profile["role_session_name"],
                 .external_id = profile["external_id"],
                 .duration_seconds = profile["duration_seconds"]};
    if (role.endpoint.empty()) role.endpoint = "https://sts." + AwsDomain(role.region);
    RETURN_IF_ERROR(CheckEndpoint(role.endpoint));
    if (role.session_name.empty())
      role.session_name = profiles_->Setting({"AWS_ROLE_SESSION_NAME"});
    if (role.session_name.empty()) role.session_name = "carillon";
    return role;
  }

  static Status Unsupported(const std::string& profile, const char* what) {
    return FailedPrecondition(
        "the AWS profile '{0}' uses {1}, which is not supported: use a profile with "
        "credential_process = aws configure export-credentials --profile {0} --format process",
        profile, what);
  }

  const AwsEnvironment* const around_;
  const AwsProfiles* const profiles_;
  const AwsSettings* const settings_;
  std::vector<std::string> visited_;  // profiles whose roles are being assumed
};

// All but the credentials.
StatusOr<AwsSettings> ReadSettings(const AwsProfiles& profiles) {
  const std::string checksums =
      profiles.Setting({"AWS_REQUEST_CHECKSUM_CALCULATION"}, "request_checksum_calculation");
  AwsSettings settings{
      .region = profiles.Setting({"AWS_REGION", "AWS_DEFAULT_REGION"}, "region"),
      .endpoint = profiles.Endpoint("s3", "AWS_ENDPOINT_URL_S3"),
      .ca_file = profiles.Setting({"AWS_CA_BUNDLE"}, "ca_bundle"),
      .sends_checksum = checksums != "when_required" && checksums != "WHEN_REQUIRED"};
  if (settings.region.empty()) settings.region = "us-east-1";
  RETURN_IF_ERROR(CheckPlain(settings.region));
  if (!settings.endpoint.empty()) {
    RETURN_IF_ERROR(CheckEndpoint(settings.endpoint));
  } else if (const std::string services = profiles.Setting({}, "services");
             !services.empty() && profiles.Profile("services " + services).keys.empty()) {
    return FailedPrecondition("{} has no section [services {}]", profiles.config_file(), services);
  }
  return settings;
}

}  // namespace

StatusOr<AwsSettings> FindAwsSettings(const AwsEnvironment& around) {
  const AwsProfiles profiles(&around);
  ASSIGN_OR_RETURN(AwsSettings settings, ReadSettings(profiles));
  ASSIGN_OR_RETURN(const Provider provider, ProviderChain(&around, &profiles, &settings).Choose());
  ASSIGN_OR_RETURN(settings.credentials, provider());
  RETURN_IF_ERROR(CheckPlain(settings.credentials));
  return settings;
}

Status CheckAwsSettings(const AwsEnvironment& around) {
  const AwsProfiles profiles(&around);
  ASSIGN_OR_RETURN(const AwsSettings settings, ReadSettings(profiles));
  return ProviderChain(&around, &profiles, &settings).Choose().status();
}

std::string FindS3Endpoint(const AwsEnvironment& around) {
  return AwsProfiles(&around).Endpoint("s3", "AWS_ENDPOINT_URL_S3");
}

}  // namespace carillon
