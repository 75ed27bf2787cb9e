#include "feed/destination/aws_settings.h"

#include <map>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace carillon {
namespace {

using ::testing::HasSubstr;

// Environment, files, and programs as they are given.
struct Machine {
  std::map<std::string, std::string> environment = {{"HOME", "/home/me"}};
  std::map<std::string, std::string> files;
  std::map<std::string, std::string> programs;

  StatusOr<AwsSettings> Find() const {
    const auto get = [](const auto& map, const std::string& key) {
      const auto found = map.find(key);
      return found == map.end() ? std::string() : found->second;
    };
    return FindAwsSettings({.environment = [&](const char* name) { return get(environment, name); },
                            .read_file = [&](const std::string& path) { return get(files, path); },
                            .run = [&](const std::string& command) -> StatusOr<std::string> {
                              return get(programs, command);
                            }});
  }
};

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
  EXPECT_EQ(settings->key_id, "id");
  EXPECT_EQ(settings->secret, "secret");
  EXPECT_EQ(settings->token, "");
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
  EXPECT_EQ(settings->key_id, "id");
  EXPECT_EQ(settings->secret, "a/b+c=");
  EXPECT_EQ(settings->region, "eu-west-1");
}

TEST(AwsSettingsTest, AProgramTellsThem) {
  Machine machine;
  machine.files["/home/me/.aws/config"] = "[default]\ncredential_process = /bin/who --json\n";
  machine.programs["/bin/who --json"] =
      R"({"Version":1,"AccessKeyId":"id","SecretAccessKey":"secret","SessionToken":"token"})";
  const auto settings = machine.Find();
  ASSERT_TRUE(settings.ok());
  EXPECT_EQ(settings->token, "token");
  EXPECT_EQ(settings->region, "us-east-1");
  machine.programs.clear();
  EXPECT_EQ(machine.Find().status().code(), StatusCode::kFailedPrecondition);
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
  EXPECT_EQ(settings->key_id, "id");
  EXPECT_EQ(settings->region, "eu-west-1");
  EXPECT_EQ(settings->ca_file, "/ca.pem");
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

}  // namespace
}  // namespace carillon
