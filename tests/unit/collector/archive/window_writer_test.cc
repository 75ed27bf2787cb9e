#include "collector/archive/window_writer.h"

#include <set>

#include "tests/effort.h"
#include "tests/unit/collector/archive/archive_fixture.h"

namespace carillon {
namespace {

using ::testing::Contains;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Key;
using ::testing::Pair;
using ::testing::SizeIs;

constexpr char kFolder[] = "2023/11/14/23/events-20231114T230000Z-10m-web1.00000001";

class WindowWriterTest : public ArchiveTest {
 protected:
  WindowWriterTest() { EXPECT_TRUE(Open().ok()); }
};

TEST_F(WindowWriterTest, WritesAWindowWhenItIsOver) {
  ASSERT_TRUE(Keep(1, kHour).ok());
  ASSERT_TRUE(Keep(2, kHour + 599).ok());
  ASSERT_TRUE(Keep(3, kHour + 600).ok());
  EXPECT_TRUE(writer_->Write(Epoch(kHour + 599), false).ok());
  EXPECT_THAT(destination_.files, IsEmpty());
  EXPECT_TRUE(writer_->Write(Epoch(kHour + 600), false).ok());
  EXPECT_THAT(destination_.files, SizeIs(2));
  EXPECT_THAT(destination_.Events(), SizeIs(2));
  EXPECT_THAT(destination_.files, Contains(Key(std::string(kFolder) + "-1.ndjson.zst")));
  const Bytes& manifest = destination_.files.at(std::string(kFolder) + ".manifest.json");
  EXPECT_THAT(manifest, HasSubstr(R"("source":"web1.00000001")"));
  EXPECT_THAT(manifest, HasSubstr(R"("events":2)"));
  EXPECT_EQ(log_->FirstWaiting(Epoch(0)), Epoch(kHour + 600));
}

TEST_F(WindowWriterTest, ABacklogOfManyWindowsIsWrittenOnceAndFreed) {
  for (std::uint64_t i = 0; i < 40; ++i) ASSERT_TRUE(Keep(i, kHour + i % 10 * 600).ok());
  destination_.fail_every = 7;
  EXPECT_FALSE(writer_->Write(Epoch(kHour + 6000), false).ok());
  destination_.fail_every = 0;
  ASSERT_TRUE(Open().ok());
  ASSERT_TRUE(writer_->Write(Epoch(kHour + 6000), false).ok());
  EXPECT_THAT(destination_.files, SizeIs(20));
  EXPECT_THAT(destination_.Events(), SizeIs(40));
  EXPECT_THAT(destination_.Events(), Each(Pair(::testing::_, 1)));
  EXPECT_EQ(log_->bytes(), 0U);
}

TEST_F(WindowWriterTest, WhatComesLateGetsAFileOfItsOwn) {
  ASSERT_TRUE(Keep(1, kHour).ok());
  ASSERT_TRUE(writer_->Write(Epoch(kHour + 600), false).ok());
  const auto before = destination_.files;
  ASSERT_TRUE(Keep(2, kHour + 1).ok());
  ASSERT_TRUE(writer_->Write(Epoch(kHour + 1200), false).ok());
  EXPECT_THAT(destination_.files, SizeIs(3));
  EXPECT_EQ(destination_.files.at(std::string(kFolder) + "-1.ndjson.zst"),
            before.at(std::string(kFolder) + "-1.ndjson.zst"));
  EXPECT_THAT(destination_.files.at(std::string(kFolder) + ".manifest.json"),
              HasSubstr(R"("late":true)"));
}

TEST_F(WindowWriterTest, AnOpenWindowIsWrittenWhenItIsAskedFor) {
  ASSERT_TRUE(Keep(1, kHour).ok());
  ASSERT_TRUE(writer_->Write(Epoch(kHour + 10), true).ok());
  ASSERT_TRUE(Keep(2, kHour + 20).ok());
  ASSERT_TRUE(writer_->Write(Epoch(kHour + 600), false).ok());
  EXPECT_THAT(destination_.Events(), SizeIs(2));
  EXPECT_THAT(destination_.files.at(std::string(kFolder) + ".manifest.json"),
              ::testing::Not(HasSubstr(R"("late":true)")));
}

TEST_F(WindowWriterTest, AChunkThatComesAgainCountsOnce) {
  ASSERT_TRUE(Keep(1, kHour).ok());
  ASSERT_TRUE(Keep(1, kHour).ok());
  ASSERT_TRUE(writer_->Write(Epoch(kHour + 600), false).ok());
  ASSERT_TRUE(Keep(1, kHour).ok());
  ASSERT_TRUE(writer_->Write(Epoch(kHour + 1200), false).ok());
  EXPECT_THAT(destination_.Events(), ElementsAre(Pair(EventOf(1), 1)));
  EXPECT_EQ(log_->FirstWaiting(Epoch(0)), std::nullopt);
}

// Their records are gone, so that nobody knows which names were used.
TEST_F(WindowWriterTest, OldWindowsGetNamesOfTheirOwn) {
  ASSERT_TRUE(Keep(1, kHour).ok());
  ASSERT_TRUE(writer_->Write(Epoch(kHour + 600), false).ok());
  const std::uint64_t later = kHour + WindowWriter::kRemembered + 1200;
  for (std::uint64_t i = 0; i < 3; ++i) {
    ASSERT_TRUE(Keep(10 + i, kHour).ok());
    ASSERT_TRUE(writer_->Write(Epoch(later + i * 600), false).ok());
  }
  EXPECT_THAT(destination_.Events(), SizeIs(4));
  EXPECT_THAT(destination_.Events(), Each(Pair(::testing::_, 1)));
  EXPECT_THAT(*records_.List(), SizeIs(::testing::Le(1)));
}

TEST_F(WindowWriterTest, AnotherLengthOfWindowsRepeatsNothing) {
  ASSERT_TRUE(Keep(1, kHour).ok());
  destination_.fail_every = 1;
  EXPECT_FALSE(writer_->Write(Epoch(kHour + 600), false).ok());
  destination_.fail_every = 0;
  WindowWriter hourly({.log = log_.get(),
                       .records = &records_,
                       .destination = &destination_,
                       .window = 3600,
                       .source = "web1.00000001",
                       .decode = [](const std::string&, const ChunkKey&, ByteSpan value) {
                         return DecodeChunkValue(value);
                       }});
  ASSERT_TRUE(Keep(2, kHour + 1).ok());
  ASSERT_TRUE(hourly.Write(Epoch(kHour + 3600), false).ok());
  EXPECT_THAT(destination_.Events(), ElementsAre(Pair(EventOf(1), 1), Pair(EventOf(2), 1)));
}

TEST_F(WindowWriterTest, WhatWasLeftOutIsCountedInTheManifest) {
  ASSERT_TRUE(Open(1).ok());
  ASSERT_TRUE(Keep(1, kHour).ok());
  EXPECT_EQ(log_->left_out(), 1);
  ASSERT_TRUE(Open().ok());
  ASSERT_TRUE(Keep(2, kHour).ok());
  ASSERT_TRUE(writer_->Write(Epoch(kHour + 600), false).ok());
  EXPECT_THAT(destination_.Events(), ElementsAre(Pair(EventOf(2), 1)));
  EXPECT_THAT(destination_.files.at(std::string(kFolder) + ".manifest.json"),
              HasSubstr(R"("damaged_chunks":1)"));
}

class ArchiveCrashTest : public ArchiveTest, public ::testing::WithParamInterface<CrashManner> {
 protected:
  // Keeps chunks as an outbox does: again, until it hears that they are kept. False: the machine
  // has stopped.
  bool Work(std::set<std::uint64_t>* left) {
    if (!Open().ok()) return false;
    for (std::uint64_t i = 0; i < 6; ++i) {
      const std::set<std::uint64_t> waiting = *left;
      for (const std::uint64_t number : waiting) {
        if (number / 10 > i) break;
        if (Keep(number, kHour + number * 13 % 1800).ok()) left->erase(number);
      }
      (void)writer_->Write(Epoch(kHour + 600 * i), i % 3 == 2);  // fails now and then
    }
    return !files_.stopped();
  }
};

TEST_P(ArchiveCrashTest, EachEventIsInOneFileWhereverItStops) {
  bool stopped = true;
  std::uint64_t at = 1;
  for (; stopped; at += SweepStride()) {
    files_.Lose("/archive");
    destination_.files.clear();
    destination_.fail_every = 3 + static_cast<int>(at % 5);
    std::set<std::uint64_t> left;
    for (std::uint64_t number = 0; number < 60; ++number) left.insert(number);
    files_.StopAfter(files_.operations() + at);
    stopped = !Work(&left);
    writer_.reset();
    log_.reset();
    Random random(at);
    files_.Crash(GetParam(), &random);
    ASSERT_TRUE(Work(&left)) << at;
    destination_.fail_every = 0;
    ASSERT_TRUE(writer_->Write(Epoch(kHour + 4000), true).ok()) << at;
    const std::map<std::string, int> events = destination_.Events();
    ASSERT_THAT(events, SizeIs(60)) << "stopped after operation " << at;
    ASSERT_THAT(events, Each(Pair(::testing::_, 1))) << "stopped after operation " << at;
  }
  EXPECT_GT(at, 50u);
}

INSTANTIATE_TEST_SUITE_P(Manners, ArchiveCrashTest,
                         ::testing::Values(CrashManner::kKeepNothing, CrashManner::kKeepAll,
                                           CrashManner::kKeepSome));

}  // namespace
}  // namespace carillon
