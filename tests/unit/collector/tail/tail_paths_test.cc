#include "collector/tail/tail_paths.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

namespace carillon {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class FindPathsTest : public ::testing::Test {
 protected:
  FindPathsTest() : root_(std::filesystem::path(::testing::TempDir()) / "find_paths_test") {
    std::filesystem::remove_all(root_);
    for (const char* path : {"0.log", "a/1.log", "a/b/2.log", "a/b/2.txt", "a/[x]/3.log",
                             "a/.hidden/4.log", "c/5.log"}) {
      std::filesystem::create_directories((root_ / path).parent_path());
      std::ofstream(root_ / path) << path;
    }
    std::filesystem::create_directory_symlink("a", root_ / "link");
  }
  ~FindPathsTest() override { std::filesystem::remove_all(root_); }

  // Without the root.
  std::vector<std::string> Find(const std::string& pattern) {
    std::vector<std::string> paths = FindPaths(root_.string() + pattern).paths;
    for (std::string& path : paths) path.erase(0, root_.string().size());
    return paths;
  }

  const std::filesystem::path root_;
};

TEST_F(FindPathsTest, TwoStarsAreAnyNumberOfDirectories) {
  EXPECT_THAT(Find("/**/*.log"),
              ElementsAre("/0.log", "/a/1.log", "/a/[x]/3.log", "/a/b/2.log", "/c/5.log"));
  EXPECT_THAT(Find("/a/**/2.*"), ElementsAre("/a/b/2.log", "/a/b/2.txt"));
  EXPECT_THAT(Find("/**/b/**/*.log"), ElementsAre("/a/b/2.log"));
}

TEST_F(FindPathsTest, TwoStarsAtTheEndAreAllThatIsBelow) {
  EXPECT_THAT(Find("/a/b/**"), ElementsAre("/a/b/2.log", "/a/b/2.txt"));
}

TEST_F(FindPathsTest, BracesMayHoldTwoStars) {
  EXPECT_THAT(Find("/{a/**,c}/{2,5}.log"), ElementsAre("/a/b/2.log", "/c/5.log"));
}

TEST_F(FindPathsTest, OneStarIsOneLevel) {
  EXPECT_THAT(Find("/*/*.log"), ElementsAre("/a/1.log", "/c/5.log", "/link/1.log"));
  EXPECT_THAT(Find("/nothing/**/*.log"), IsEmpty());
}

TEST(CheckPatternTest, TellsWhatCannotMatch) {
  EXPECT_TRUE(CheckPattern("/logs/**/*.log").ok());
  EXPECT_TRUE(CheckPattern("/logs/{a,b}/**").ok());
  EXPECT_THAT(Message(CheckPattern("/logs/**.log")), HasSubstr("a whole path component"));
  EXPECT_THAT(Message(CheckPattern("/logs/{x,a**}/b")), HasSubstr("a whole path component"));
  EXPECT_THAT(Message(CheckPattern("/logs/*.gz")), HasSubstr("never read"));
}

TEST(IsPackedTest, KnowsPackedFilesByNameAndByContent) {
  for (const char* name : {"a.gz", "a.tmp", "a.lz4", "a.Z", "a.zst", "a.log.1.xz"}) {
    EXPECT_TRUE(IsPackedName(name)) << name;
  }
  EXPECT_FALSE(IsPackedName("app.log.20261218-150000"));
  EXPECT_TRUE(IsPackedHead("\x1f\x8b\x08 and more"));
  EXPECT_TRUE(IsPackedHead("\x28\xb5\x2f\xfd"));
  EXPECT_TRUE(IsPackedHead("BZh91AY&SY..."));
  EXPECT_FALSE(IsPackedHead("BZhello, this is a log"));
  EXPECT_FALSE(IsPackedHead(""));
}

}  // namespace
}  // namespace carillon
