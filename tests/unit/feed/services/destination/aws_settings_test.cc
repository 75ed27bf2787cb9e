#include "feed/services/destination/aws_settings.h"

#include <map>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace carillon {
namespace {

using ::testing::HasSubstr;

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Environment, files, programs, and services as they are given. Nothing here reaches a network.
struct Machine {
  std::map<std::string, std::string> environment = {{"HOME", "/home/me"}};
  std::map<std::string, std::string> files;
  std::map<std::string, std::string> programs;
  std::map<std::string, AwsReply> replies;  // by URL
  std::vector<AwsCall> calls;

  AwsEnvironment Around() {
    return {.environment = [this](const char* name) { return environment[name]; },
            .read_file = [this](const std::string& path) { return files[path]; },
            .run = [this](const std::string& command) { return programs[command]; },
            .call =
                [this](const AwsCall& call) {
                  calls.push_back(call);
                  return replies[call.url];
                }};
  }
  StatusOr<AwsSettings> Find() { return FindAwsSettings(Around()); }
  // The key that was found, or why none was.
  std::string Key() {
    const auto settings = Find();
    return settings.ok() ? settings->credentials.key_id : std::string(Message(settings.status()));
  }
};

constexpr char kConfig[] = "/home/me/.aws/config";
constexpr char kSts[] = "https://sts.us-east-1.amazonaws.com/";
const AwsReply kRoleXml{200,
                        "<Credentials><AccessKeyId>role</AccessKeyId><SecretAccessKey>s"
                        "</SecretAccessKey><SessionToken>t</SessionToken>"
                        "<Expiration>2030-01-01T00:00:00Z</Expiration></Credentials>"};
const AwsReply kRoleJson{200, R"({"AccessKeyId":"role","SecretAccessKey":"s","Token":"t",)"
                              R"("Expiration":"2030-01-01T01:00:00+01:00"})"};
const AwsCredentials kRole{"role", "s", "t", WallTime(std::chrono::seconds(1'893'456'000))};

TEST(AwsSettingsTest, TheEnvironmentWins) {
  Machine machine;
  machine.environment["AWS_ACCESS_KEY_ID"] = "id";
  machine.environment["AWS_SECRET_ACCESS_KEY"] = "secret";
  machine.environment["AWS_ENDPOINT_URL"] = "http://127.0.0.1:9";
  machine.files["/home/me/.aws/credentials"] =
      "[default]\naws_access_key_id=other\naws_secret_access_key=other\naws_session_token=other\n";
  machine.files["/home/me/.aws/config"] = "[default]\nregion = eu-central-1\n";
  const auto settings = machine.Find();
  ASSERT_TRUE(settings.ok());
  EXPECT_EQ(settings->credentials.key_id, "id");
  EXPECT_EQ(settings->credentials.secret, "secret");
  EXPECT_EQ(settings->credentials.token, "");
  EXPECT_EQ(settings->region, "eu-central-1");
  EXPECT_EQ(settings->endpoint, "http://127.0.0.1:9");
}

TEST(AwsSettingsTest, AProfileHasItsOwn) {
  Machine machine;
  machine.environment["AWS_PROFILE"] = "logs";
  machine.files["/home/me/.aws/credentials"] =
      "# ours\r\n[default]\r\naws_access_key_id = no\r\n[ logs ]\r\n  aws_access_key_id = no\r\n"
      "aws_access_key_id = id\r\naws_secret_access_key = a/b+c=\r\n";
  machine.files["/home/me/.aws/config"] =
      "[profile logs]\nregion=eu-west-1\ns3 =\n  region = no\n[profile other]\nregion=no\n";
  const auto settings = machine.Find();
  ASSERT_TRUE(settings.ok());
  EXPECT_EQ(settings->credentials.key_id, "id");
  EXPECT_EQ(settings->credentials.secret, "a/b+c=");
  EXPECT_EQ(settings->region, "eu-west-1");
}

TEST(AwsSettingsTest, AProgramTellsThem) {
  Machine machine;
  machine.files["/home/me/.aws/config"] = "[default]\ncredential_process = /bin/who --json\n";
  machine.programs["/bin/who --json"] =
      R"({"Version":1,"AccessKeyId":"id","SecretAccessKey":"secret","SessionToken":"token"})";
  const auto settings = machine.Find();
  ASSERT_TRUE(settings.ok());
  EXPECT_EQ(settings->credentials.token, "token");
  EXPECT_EQ(settings->region, "us-east-1");
  machine.programs.clear();
  EXPECT_EQ(machine.Find().status().code(), StatusCode::kUnavailable);
  EXPECT_TRUE(CheckAwsSettings(machine.Around()).ok());
}

TEST(AwsSettingsTest, SaysWhereCredentialsCouldBe) {
  const Status status = Machine().Find().status();
  EXPECT_EQ(status.code(), StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(Message(status)), HasSubstr("/home/me/.aws/credentials"));
}

TEST(AwsSettingsTest, ReadsWhatOtherToolsRead) {
  Machine machine;
  machine.environment["AWS_SHARED_CREDENTIALS_FILE"] = "~/keys";
  machine.environment["AWS_PROFILE"] = "my team";
  machine.files["/home/me/keys"] = "[my team]\nAWS_Access_Key_ID = id\naws_secret_access_key = s\n";
  machine.files["/home/me/.aws/config"] =
      "[profile\t\"my team\"]\nREGION = eu-west-1\nca_bundle = /ca.pem\n";
  const auto settings = machine.Find();
  ASSERT_TRUE(settings.ok()) << Message(settings.status());
  EXPECT_EQ(settings->credentials.key_id, "id");
  EXPECT_EQ(settings->region, "eu-west-1");
  EXPECT_EQ(settings->ca_file, "/ca.pem");
}

TEST(AwsSettingsTest, ReadsIndentedKeysAndColons) {
  Machine machine;
  machine.files[kConfig] =
      "[default]\n  aws_access_key_id: id\n  s3 =\n    aws_access_key_id = nested\n"
      "  aws_secret_access_key = a:b\n";
  EXPECT_EQ(machine.Key(), "id");
  EXPECT_EQ(machine.Find().value().credentials.secret, "a:b");
}

TEST(AwsSettingsTest, AsksAgainOnlyAfterATransientFailure) {
  const auto calls_after = [](const AwsReply& reply) {
    Machine machine;
    machine.environment["AWS_WEB_IDENTITY_TOKEN_FILE"] = "/token";
    machine.environment["AWS_ROLE_ARN"] = "arn:role/x";
    machine.files["/token"] = "a";
    machine.replies[kSts] = reply;
    EXPECT_FALSE(machine.Find().ok());
    return machine.calls.size();
  };
  EXPECT_EQ(calls_after({503, ""}), 3U);
  EXPECT_EQ(calls_after({400, "<Code>IDPCommunicationError</Code>"}), 3U);
  EXPECT_EQ(calls_after({403, "<Code>AccessDenied</Code>"}), 1U);
}

TEST(AwsSettingsTest, RefusesWhatWouldGoWrongLater) {
  const auto refusal = [](const char* name, const char* value) {
    Machine machine;
    machine.environment["AWS_ACCESS_KEY_ID"] = "id";
    machine.environment["AWS_SECRET_ACCESS_KEY"] = "secret";
    machine.environment[name] = value;
    return std::string(Message(machine.Find().status()));
  };
  EXPECT_EQ(refusal("AWS_REGION", "eu-west-1"), "");
  EXPECT_THAT(refusal("AWS_SECRET_ACCESS_KEY", ""), HasSubstr("only one of"));
  EXPECT_THAT(refusal("AWS_SESSION_TOKEN", "a\nx-amz-acl: public-read"), HasSubstr("control"));
  EXPECT_THAT(refusal("AWS_ENDPOINT_URL", "127.0.0.1:9000"), HasSubstr("http://"));
}

TEST(AwsSettingsTest, AWebIdentityWinsOverTheKeysOfAProfile) {
  Machine machine;
  machine.environment["AWS_WEB_IDENTITY_TOKEN_FILE"] = "/token";
  machine.files[kConfig] = "[default]\naws_access_key_id=user\naws_secret_access_key=s\n";
  machine.replies[kSts] = kRoleXml;
  EXPECT_THAT(machine.Key(), HasSubstr("AWS_ROLE_ARN is not"));
  machine.environment["AWS_ROLE_ARN"] = "arn:role/x";
  EXPECT_THAT(machine.Key(), HasSubstr("/token is empty or cannot be read"));
  machine.files["/token"] = "a+b\n";
  EXPECT_EQ(machine.Find().value().credentials, kRole);
  ASSERT_EQ(machine.calls.size(), 1U);
  EXPECT_EQ(machine.calls[0].body,
            "Action=AssumeRoleWithWebIdentity&WebIdentityToken=a%2Bb&Version=2011-06-15"
            "&RoleArn=arn%3Arole%2Fx&RoleSessionName=carillon");
  EXPECT_EQ(machine.calls[0].signer.key_id, "");
}

TEST(AwsSettingsTest, EachRoleOfAChainIsAssumedWithTheOneBefore) {
  Machine machine;
  machine.files[kConfig] =
      "[default]\nrole_arn=last\nsource_profile=middle\nexternal_id=e\nduration_seconds=900\n"
      "[profile middle]\nrole_arn=first\nsource_profile=user\nrole_session_name=mine\n"
      "[profile user]\nrole_arn=unused\naws_access_key_id=user\naws_secret_access_key=s\n";
  machine.replies[kSts] = kRoleXml;
  EXPECT_EQ(machine.Key(), "role");
  ASSERT_EQ(machine.calls.size(), 2U);
  EXPECT_EQ(machine.calls[0].signer.key_id, "user");
  EXPECT_THAT(machine.calls[0].body, HasSubstr("RoleArn=first&RoleSessionName=mine"));
  EXPECT_EQ(machine.calls[1].signer, kRole);
  EXPECT_EQ(machine.calls[1].body,
            "Action=AssumeRole&ExternalId=e&Version=2011-06-15&RoleArn=last"
            "&RoleSessionName=carillon&DurationSeconds=900");
}

TEST(AwsSettingsTest, ARoleThatFailsIsNotReplacedByAnotherIdentity) {
  const auto key_with = [](const std::string& lines) {
    Machine machine;
    machine.environment["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = "http://localhost/keys";
    machine.replies["http://localhost/keys"] = kRoleJson;
    machine.replies[kSts] = {403, "<Code>AccessDenied</Code><Message>not you</Message>"};
    machine.files[kConfig] = "[default]\n" + lines;
    return machine.Key();
  };
  const std::string keys = "aws_access_key_id=user\naws_secret_access_key=s\n";
  EXPECT_EQ(key_with(""), "role");
  EXPECT_EQ(key_with(keys), "user");
  EXPECT_THAT(key_with(keys + "role_arn=r\nsource_profile=default"),
              HasSubstr("403: AccessDenied: not you"));
  EXPECT_THAT(key_with(keys + "role_arn=r"), HasSubstr("exactly one of source_profile"));
  EXPECT_THAT(key_with("role_arn=r\nsource_profile=default"), HasSubstr("leads back"));
  EXPECT_THAT(key_with("role_arn=r\nsource_profile=x"), HasSubstr("'x' has no credentials"));
  EXPECT_THAT(key_with("role_arn=r\ncredential_source=Environment"), HasSubstr("no credentials"));
  EXPECT_THAT(key_with("role_arn=r\ncredential_source=EcsContainer"), HasSubstr("not you"));
  EXPECT_THAT(key_with("role_arn=r\nmfa_serial=m"), HasSubstr("mfa_serial, which is not"));
  EXPECT_THAT(key_with("sso_session=s"), HasSubstr("SSO, which is not"));
  EXPECT_THAT(key_with("aws_access_key_id=user"), HasSubstr("only one of"));
}

TEST(AwsSettingsTest, AContainerGetsItsTokenOnlyWhereNobodyListens) {
  Machine machine;
  machine.environment["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"] = "/token";
  machine.files["/token"] = "secret\n";
  for (const char* url : {"http://example.invalid/x", "http://127.0.0.1@example.invalid/",
                          "http://127.0.0.1.example.invalid/", "ftp://127.0.0.1/"}) {
    machine.environment["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = url;
    EXPECT_THAT(machine.Key(), HasSubstr("expected https://")) << url;
  }
  EXPECT_THAT(machine.calls, IsEmpty());
  machine.environment["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = "http://[::1]:9/x";
  machine.replies["http://[::1]:9/x"] = kRoleJson;
  EXPECT_EQ(machine.Find().value().credentials, kRole);
  EXPECT_THAT(machine.calls.back().headers, ElementsAre("Authorization: secret"));
  EXPECT_TRUE(machine.calls.back().is_local);
  machine.environment["AWS_PROFILE"] = "misspelled";
  EXPECT_THAT(machine.Key(), HasSubstr("[misspelled]"));
}

TEST(AwsSettingsTest, AnInstanceIsAskedOnlyOnRequest) {
  Machine machine;
  const std::string service = "http://127.0.0.1:9";
  const std::string roles = service + "/latest/meta-data/iam/security-credentials/";
  machine.environment["AWS_EC2_METADATA_SERVICE_ENDPOINT"] = service;
  machine.replies = {{service + "/latest/api/token", {200, "session"}},
                     {roles, {200, "writer\n"}},
                     {roles + "writer", kRoleJson}};
  EXPECT_THAT(machine.Key(), HasSubstr("CARILLON_AWS_INSTANCE_ROLE=true"));
  EXPECT_THAT(machine.calls, IsEmpty());
  machine.files[kConfig] = "[default]\ncredential_source = Ec2InstanceMetadata\n";
  EXPECT_EQ(machine.Key(), "role");
  machine.files.clear();
  machine.environment["CARILLON_AWS_INSTANCE_ROLE"] = "true";
  EXPECT_EQ(machine.Key(), "role");
  EXPECT_THAT(machine.calls.back().headers, ElementsAre("X-aws-ec2-metadata-token: session"));
  machine.calls.clear();
  machine.environment["AWS_EC2_METADATA_DISABLED"] = "true";
  EXPECT_THAT(machine.Key(), HasSubstr("AWS_EC2_METADATA_DISABLED"));
  EXPECT_THAT(machine.calls, IsEmpty());
}

TEST(AwsSettingsTest, EachServiceMayHaveItsEndpoint) {
  Machine machine;
  const std::string profile =
      "[default]\nservices=own\nrole_arn=r\nweb_identity_token_file=/token\n"
      "request_checksum_calculation=when_required\n";
  machine.files = {{kConfig, profile}, {"/token", "t"}};
  EXPECT_THAT(machine.Key(), HasSubstr("no section [services own]"));
  machine.files[kConfig] +=
      "[services own]\ns3 =\n  endpoint_url = http://s3.invalid\n"
      "sts =\n  endpoint_url = http://sts.invalid\n";
  machine.replies["http://sts.invalid/"] = kRoleXml;
  const auto settings = machine.Find();
  ASSERT_TRUE(settings.ok()) << Message(settings.status());
  EXPECT_EQ(settings->endpoint, "http://s3.invalid");
  EXPECT_FALSE(settings->sends_checksum);
}

}  // namespace
}  // namespace carillon
