#include "feed/services/destination/destination.h"

#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <thread>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace carillon {
namespace {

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

TEST(DestinationTest, RefusesToCreateADirectoryThatLooksLikeAnAddress) {
  for (const std::string text :
       {"S3:/a/x", "s3//a/x", "gs:/a", "b2:a", "nas:/x", "me@nas:x", "file:/x", "arn:aws:s3:::a",
        "~/x", "$DEST/x", " /mnt/x", "'/mnt/x'", R"(\\nas\x)"}) {
    EXPECT_EQ(Destination::Open(text).status().code(), StatusCode::kInvalidArgument) << text;
    EXPECT_TRUE(Destination::Open("./" + text).ok()) << text;
  }
  for (const char* text : {"s3", "s3/x", "backup-12:30", "me@home/12:30", "/mnt/nas:/x", "x~"}) {
    EXPECT_TRUE(Destination::Open(text).ok()) << text;
  }
}

// What every destination does. It is a directory here; destination_test.py runs the same tests on a
// real S3 server, which it names in CARILLON_TEST_DESTINATION.
class AnyDestinationTest : public FolderTest {
 protected:
  void SetUp() override {
    FolderTest::SetUp();
    const char* const given = std::getenv("CARILLON_TEST_DESTINATION");
    auto opened = Destination::Open(given != nullptr ? given / path_.filename() : path_);
    ASSERT_TRUE(opened.ok()) << Message(opened.status());
    destination_ = *std::move(opened);
  }

  Status Create(const std::string& name, Bytes bytes) {
    return destination_->Create(name, FileContent(std::move(bytes)), [] { return true; });
  }
  std::string Get(const std::string& name, FileRange range = {}) {
    auto bytes = destination_->Get(name, range);
    if (!bytes.ok()) return std::string(Message(bytes.status()));
    return std::move(*bytes).value_or("none");
  }
  std::string Names(const FileQuery& query) {
    const StatusOr<FilePage> all = destination_->ListAll(query);
    if (!all.ok()) return std::string(Message(all.status()));
    std::string names;
    for (const ListedFile& file : all->files) names += fmt::format("{}:{},", file.name, file.size);
    for (const std::string& directory : all->directories) names += directory + ",";
    return names;
  }

  std::unique_ptr<Destination> destination_;
};

TEST_F(AnyDestinationTest, ReturnsRanges) {
  ASSERT_TRUE(Create("a/file", "0123456789").ok());
  ASSERT_TRUE(Create("a/empty", "").ok());
  EXPECT_EQ(Get("a/file"), "0123456789");
  EXPECT_EQ(Get("a/file", {.offset = 3, .length = 2}), "34");
  EXPECT_EQ(Get("a/file", {.offset = 3, .length = 0}), "");
  EXPECT_EQ(Get("a/file", {.offset = 8, .length = 5}), "89");
  EXPECT_EQ(Get("a/file", {.offset = 8}), "89");
  EXPECT_EQ(Get("a/file", {.offset = 10, .length = 5}), "");
  EXPECT_EQ(Get("a/file", {.offset = 11}), "");
  EXPECT_EQ(Get("a/empty"), "");
  EXPECT_EQ(Get("a/empty", {.length = 1}), "");
  EXPECT_EQ(Get("a/other", {.offset = 1, .length = 1}), "none");
}

TEST_F(AnyDestinationTest, ListsByPrefixInPagesOfAnySize) {
  EXPECT_EQ(Names({}), "");
  for (const char* name : {"a/1", "a/2/x", "a/2/y", "a/3", "ab", "b c/ü&'+=%"}) {
    ASSERT_TRUE(Create(name, "12").ok()) << name;
  }
  for (const std::size_t size : {1U, 2U, 3U, 1000U}) {
    SCOPED_TRACE(size);
    EXPECT_EQ(Names({.max_entries = size}), "a/1:2,a/2/x:2,a/2/y:2,a/3:2,ab:2,b c/ü&'+=%:2,");
    EXPECT_EQ(Names({.prefix = "a/", .max_entries = size}), "a/1:2,a/2/x:2,a/2/y:2,a/3:2,");
    EXPECT_EQ(Names({.prefix = "a/2", .max_entries = size}), "a/2/x:2,a/2/y:2,");
    EXPECT_EQ(Names({.prefix = "b c/ü&", .max_entries = size}), "b c/ü&'+=%:2,");
    EXPECT_EQ(Names({.prefix = "c/", .max_entries = size}), "");
    EXPECT_EQ(Names({.is_shallow = true, .max_entries = size}), "ab:2,a/,b c/,");
    EXPECT_EQ(Names({.prefix = "a/", .is_shallow = true, .max_entries = size}),
              "a/1:2,a/3:2,a/2/,");
  }
}

TEST_F(AnyDestinationTest, OneOfManyThreadsCreatesAFile) {
  std::atomic<int> winners = 0;
  std::vector<std::jthread> threads;
  for (char c = 'a'; c < 'i'; ++c) {
    threads.emplace_back([&, mine = std::string(100, c)] {
      EXPECT_TRUE(Create("own/" + mine, mine).ok());
      EXPECT_EQ(Get("own/" + mine), mine);
      const Status status = Create("shared", mine);
      EXPECT_EQ(status.code(),
                Get("shared") == mine ? StatusCode::kOk : StatusCode::kAlreadyExists);
      if (status.ok()) ++winners;
    });
  }
  threads.clear();
  EXPECT_EQ(winners, 1);
}

TEST_F(AnyDestinationTest, StoresALargeFile) {
  constexpr std::size_t kSize = 64 << 20;
  Bytes bytes(kSize, 'x');
  bytes.replace(kSize - 3, 3, "end");
  ASSERT_TRUE(Create("pack", std::move(bytes)).ok());
  EXPECT_EQ(Get("pack", {.offset = kSize - 4}), "xend");
  EXPECT_EQ(Get("pack").size(), kSize);
}

}  // namespace
}  // namespace carillon
