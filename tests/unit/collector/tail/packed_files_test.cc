#include "collector/tail/packed_files.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <zlib.h>
#include <zstd.h>

#include <filesystem>
#include <fstream>

#include "base/checksum.h"

namespace carillon {
namespace {

class PackedFilesTest : public ::testing::Test {
 protected:
  PackedFilesTest() : root_(std::filesystem::path(::testing::TempDir()) / "packed_files_test") {
    std::filesystem::remove_all(root_);
    std::filesystem::create_directories(root_);
    for (int i = 0; i < 100'000; ++i) text_ += fmt::format("line {}\n", i);
  }
  ~PackedFilesTest() override { std::filesystem::remove_all(root_); }

  void WriteGzip(const std::string& name) {
    const gzFile file = ::gzopen((root_ / name).c_str(), "wb");
    ::gzwrite(file, text_.data(), static_cast<unsigned>(text_.size()));
    ::gzclose(file);
  }
  void WriteZstd(const std::string& name) {
    std::string packed(ZSTD_compressBound(text_.size()), '\0');
    packed.resize(ZSTD_compress(packed.data(), packed.size(), text_.data(), text_.size(), 1));
    std::ofstream(root_ / name, std::ios::binary) << packed;
  }
  SeenFile See(const std::string& name) const {
    SeenFile seen{.path = root_ / name, .sibling = true};
    FileLook look;
    EXPECT_TRUE(LookAtFile(AT_FDCWD, seen.path.c_str(), 0, &look));
    seen.identity = look.identity;
    seen.size = look.size;
    return seen;
  }
  TailFile ReadUpTo(std::uint64_t offset) const {
    return {.number = 7, .offset = offset, .head = text_.substr(0, kTailHeadBytes)};
  }

  const std::filesystem::path root_;
  std::string text_;
};

TEST_F(PackedFilesTest, HasWhatWasNotReadBeforeItWasPacked) {
  WriteGzip("app.log.1.gz");
  WriteZstd("app.log.1.zst");
  for (const char* name : {"app.log.1.gz", "app.log.1.zst"}) {
    PackedFiles packed(root_);
    const TailFile missed = ReadUpTo(500'000);
    SeenFile seen = See(name);
    ASSERT_TRUE(packed.Look({&missed}, &seen)) << name;
    EXPECT_EQ(seen.size, text_.size());
    EXPECT_EQ(seen.head, text_.substr(0, kTailHeadBytes));
    EXPECT_EQ(seen.end, text_.substr(text_.size() - kTailBeforeBytes));
    const OpenFile file = packed.Take(seen.identity);
    std::string bytes;
    const std::uint64_t from = missed.offset - kTailBeforeBytes;
    ASSERT_TRUE(file.Read(from, text_.size(), &bytes).ok());
    EXPECT_TRUE(bytes == text_.substr(from));
    SeenFile again = See(name);
    EXPECT_FALSE(packed.Look({&missed}, &again));  // once is enough
  }
}

TEST_F(PackedFilesTest, LeavesOthersAlone) {
  WriteGzip("app.log.1.gz");
  PackedFiles packed(root_);
  TailFile missed = ReadUpTo(500'000);
  missed.head[0] = 'x';
  SeenFile seen = See("app.log.1.gz");
  EXPECT_FALSE(packed.Look({&missed}, &seen));
  EXPECT_FALSE(packed.Look({}, &seen));
  EXPECT_EQ(packed.unread(), 0u);
}

TEST_F(PackedFilesTest, WaitsForAFileThatIsStillBeingPacked) {
  WriteGzip("app.log.1.gz");
  std::filesystem::resize_file(root_ / "app.log.1.gz", 100'000);
  PackedFiles packed(root_);
  const TailFile missed = ReadUpTo(500'000);
  SeenFile part = See("app.log.1.gz");
  EXPECT_FALSE(packed.Look({&missed}, &part));
  WriteGzip("app.log.1.gz");
  SeenFile whole = See("app.log.1.gz");
  EXPECT_TRUE(packed.Look({&missed}, &whole));
  EXPECT_EQ(packed.unread(), 0u);
}

TEST_F(PackedFilesTest, SaysWhatItCannotUnpack) {
  WriteGzip("app.log.1.xz");
  PackedFiles packed(root_);
  const TailFile missed = ReadUpTo(500'000);
  SeenFile seen = See("app.log.1.xz");
  EXPECT_FALSE(packed.Look({&missed}, &seen));
  EXPECT_FALSE(packed.Look({&missed}, &seen));
  EXPECT_EQ(packed.unread(), 1u);
  EXPECT_THAT(packed.TakeNotes(), ::testing::ElementsAre(::testing::HasSubstr(".gz and .zst")));
}

}  // namespace
}  // namespace carillon
