#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <zlib.h>
#include <zstd.h>

#include "feed/exports/aws_settings.h"
#include "feed/exports/destination.h"
#include "feed/exports/event_file.h"
#include "feed/exports/s3.h"
#include "feed/exports/window_files.h"

namespace carillon {
namespace {

using ::testing::HasSubstr;

std::string ManyLines(int count) {
  std::string lines;
  for (int i = 0; i < count; ++i) lines += fmt::format("{{\"n\":{},\"page\":\"home\"}}\n", i);
  return lines;
}

TEST(EventFileTest, IsOneZstdFrameWithAllLines) {
  const std::string lines = ManyLines(50'000);
  const auto file = EventFile::Make(EventFile::Compression::kZstd);
  file->Add(ByteSpan(lines).substr(0, 700'000));
  file->Add(ByteSpan(lines).substr(700'000));
  const Bytes bytes = file->Take();
  EXPECT_EQ(file->events(), 50'000);
  EXPECT_EQ(file->raw_bytes(), lines.size());
  EXPECT_EQ(ZSTD_findFrameCompressedSize(bytes.data(), bytes.size()), bytes.size());
  std::string read(lines.size() + 1, '\0');
  read.resize(ZSTD_decompress(read.data(), read.size(), bytes.data(), bytes.size()));
  EXPECT_EQ(read, lines);
}

TEST(EventFileTest, IsGzipWithAllLines) {
  const std::string lines = ManyLines(50'000);
  const auto file = EventFile::Make(EventFile::Compression::kGzip);
  file->Add(lines);
  const Bytes bytes = file->Take();
  z_stream stream{};
  ASSERT_EQ(inflateInit2(&stream, 15 + 16), Z_OK);
  std::string in(bytes);
  std::string read(lines.size() + 1, '\0');
  stream.next_in = reinterpret_cast<Bytef*>(in.data());
  stream.avail_in = static_cast<uInt>(in.size());
  stream.next_out = reinterpret_cast<Bytef*>(read.data());
  stream.avail_out = static_cast<uInt>(read.size());
  EXPECT_EQ(inflate(&stream, Z_FINISH), Z_STREAM_END);
  read.resize(stream.total_out);
  inflateEnd(&stream);
  EXPECT_EQ(read, lines);
}

TEST(EventFileTest, KnowsPublishedDigests) {  // FIPS 180-2
  EXPECT_EQ(HexOf(Sha256("abc")),
            "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
  EXPECT_EQ(HexOf(Sha256("")), "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855");
}

WindowFiles SomeWindow() {
  return {.bucket = "events",
          .types = "WEB,API",
          .window = {.first = Epoch(1'428'415'200), .limit = Epoch(1'428'415'800)},
          .ending = "zst"};
}

TEST(WindowFilesTest, NamesTellTheirTime) {
  EXPECT_EQ(SomeWindow().FileName(3),
            "2015/04/07/14/events~WEB~API-20150407T140000Z-10m-3.ndjson.zst");
  EXPECT_EQ(SomeWindow().ManifestName(),
            "2015/04/07/14/events~WEB~API-20150407T140000Z-10m.manifest.json");
  WindowFiles long_one = SomeWindow();
  for (int i = 0; i < 100; ++i) long_one.types += ",TYPE" + std::to_string(i);
  EXPECT_LT(long_one.FileName(1).size(), 200);
}

TEST(WindowFilesTest, AManifestHasSumsAndFilesWithEvents) {
  const ExportedFile full{.name = "a", .events = 7, .bytes = 70, .raw_bytes = 700, .sha256 = "x"};
  const ExportedFile empty{.name = "b"};
  const auto read = DecodeExportedFile(EncodeExportedFile(full));
  ASSERT_TRUE(read.ok());
  EXPECT_EQ(EncodeExportedFile(*read), EncodeExportedFile(full));
  EXPECT_EQ(DecodeExportedFile("{}").status().code(), StatusCode::kDataLoss);
  EXPECT_EQ(EncodeManifest(SomeWindow(), {full, empty}),
            R"({"bucket":"events","types":"WEB,API","from":"2015-04-07T14:00:00Z",)"
            R"("to":"2015-04-07T14:10:00Z","events":7,"bytes":70,"files":[{"name":"a","events":7,)"
            R"("bytes":70,"raw_bytes":700,"sha256":"x","late":false}]})"
            "\n");
}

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

TEST(S3Test, UrlsAreEscapedAsTheyAreSigned) {
  const AwsSettings amazon{.region = "eu-west-1"};
  EXPECT_EQ(S3Url(amazon, "logs", "a b/dt=1/ü~x.zst"),
            "https://logs.s3.eu-west-1.amazonaws.com/a%20b/dt%3D1/%C3%BC~x.zst");
  EXPECT_EQ(S3Url(amazon, "logs.example.com", "x"),
            "https://s3.eu-west-1.amazonaws.com/logs.example.com/x");
  const AwsSettings other{.region = "x", .endpoint = "http://127.0.0.1:9000/"};
  EXPECT_EQ(S3Url(other, "logs", "x"), "http://127.0.0.1:9000/logs/x");
}

TEST(S3Test, SaysWhatS3Says) {
  EXPECT_EQ(S3ErrorText("<Error><Code>SlowDown</Code><Message>Less, please</Message></Error>"),
            "SlowDown: Less, please");
  EXPECT_EQ(S3ErrorText("<Error><Code>X</Code><Message>&quot;a&amp;lt;&quot;</Message></Error>"),
            "X: \"a&lt;\"");
  EXPECT_EQ(S3ErrorText("<html>"), "no readable error message");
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

class FolderTest : public ::testing::Test {
 protected:
  void SetUp() override {
    std::string name = ::testing::TempDir() + "carillon-XXXXXX";
    ASSERT_NE(::mkdtemp(name.data()), nullptr);
    path_ = name;
  }
  void TearDown() override { std::filesystem::remove_all(path_); }
  std::filesystem::path path_;
};

TEST_F(FolderTest, HasWholeFilesAndNothingElse) {
  const Destination::IsWanted kWanted = [] { return true; };
  const auto folder = Destination::Open(path_ / "new" / "one");
  ASSERT_TRUE(folder.ok());
  ASSERT_TRUE((*folder)->Put("2026/12/a.zst", FileContent("first"), kWanted).ok());
  ASSERT_TRUE((*folder)->Put("2026/12/a.zst", FileContent("second"), kWanted).ok());
  const Status unwanted =
      (*folder)->Put("2026/12/a.zst", FileContent("third"), [] { return false; });
  EXPECT_EQ(unwanted.code(), StatusCode::kAborted);
  std::ifstream file(path_ / "new/one/2026/12/a.zst");
  std::stringstream text;
  text << file.rdbuf();
  EXPECT_EQ(text.str(), "second");
  const std::filesystem::directory_iterator files(path_ / "new/one/2026/12");
  EXPECT_EQ(std::distance(begin(files), end(files)), 1);
  EXPECT_TRUE((*folder)->Remove("2026/12/a.zst").ok());
  EXPECT_TRUE((*folder)->Remove("2026/12/a.zst").ok());
  EXPECT_FALSE(std::filesystem::exists(path_ / "new/one/2026/12/a.zst"));
}

TEST_F(FolderTest, AFileInItsPlaceWillNotBeBetterLater) {
  std::ofstream(path_ / "file") << "x";
  const auto folder = Destination::Open(path_ / "file");
  ASSERT_TRUE(folder.ok());
  const Status status = (*folder)->Put("2026/a.zst", FileContent("x"), [] { return true; });
  EXPECT_EQ(status.code(), StatusCode::kFailedPrecondition) << Message(status);
}

TEST(DestinationTest, RefusesOtherSchemes) {
  for (const char* text : {"", "gs://bucket/x", "https://host/x", "s3://", "s3:///x", "s3:/a/x",
                           "s3://a b/x", "s3://a/caf\xe9", "out\xff"}) {
    EXPECT_EQ(Destination::Open(text).status().code(), StatusCode::kInvalidArgument) << text;
  }
}

}  // namespace
}  // namespace carillon
