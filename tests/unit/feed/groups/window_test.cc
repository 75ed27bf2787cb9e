#include "feed/groups/window.h"

#include <algorithm>
#include <map>
#include <random>
#include <set>

#include <gtest/gtest.h>

#include "base/model/event_origin.h"
#include "base/model/restore_mark.h"
#include "feed/groups/leases.h"
#include "tests/effort.h"

namespace carillon {
namespace {

constexpr std::uint64_t kStart = 1'428'415'020;  // a multiple of 60
constexpr Epoch kLimit{kStart + 60};
constexpr Epoch kOnTime{0};

Group SomeGroup(bool files = false) {
  return {.name = "billing", .generation = 7, .batch_bytes = 1000, .files = files};
}

ChunkInfo Chunk(std::uint64_t second, std::uint64_t number, std::uint32_t bytes = 400) {
  return {.key = {Epoch(kStart + second), "1", "cell", "WEB", "", number}, .value_bytes = bytes};
}

EpochRange All() {
  return {.first = Epoch(kStart), .limit = kLimit};
}

TEST(GroupTest, IsReadAsItWasWritten) {
  Group group = SomeGroup(true);
  group.purpose = "s3://a/\"b\"";
  const auto read = DecodeGroup(EncodeGroup(group));
  ASSERT_TRUE(read.ok());
  EXPECT_EQ(*read, group);
  EXPECT_EQ(DecodeGroup("{\"name\":1}").status().code(), StatusCode::kDataLoss);
  const auto range = DecodeGroupRange(EncodeGroupRange(All()));
  ASSERT_TRUE(range.ok());
  EXPECT_EQ(*range, All());
}

TEST(GroupTest, RefusesWhatCannotWork) {
  const auto code = [](auto change) {
    Group group = SomeGroup();
    change(&group);
    return Validate(group).code();
  };
  EXPECT_EQ(code([](Group*) {}), StatusCode::kOk);
  EXPECT_EQ(code([](Group* group) { group->name = "a/b"; }), StatusCode::kInvalidArgument);
  EXPECT_EQ(code([](Group* group) { group->window = 0; }), StatusCode::kInvalidArgument);
  EXPECT_EQ(code([](Group* group) { group->window = 7200; }), StatusCode::kInvalidArgument);
  EXPECT_EQ(code([](Group* group) { group->batch_bytes = 0; }), StatusCode::kInvalidArgument);
}

TEST(BatchIdTest, IsReadAsItWasWritten) {
  for (const BatchId id : {BatchId{9, 7, 3, 0}, BatchId{9, 7, 0, 0}, BatchId{9, 7, 3, 2}}) {
    const auto read = ParseBatchId(ToString(id));
    ASSERT_TRUE(read.ok()) << ToString(id);
    EXPECT_EQ(*read, id);
  }
  EXPECT_EQ(ToString(BatchId{9, 7, 3, 2}), "9-7-3.2");
  for (const char* text :
       {"", "7", "7-3", "7-3-", "-7-3", "9-7-3.", "9-7.3", "9-7-3-1", "9-7-3.1.1", "a-b-c"}) {
    EXPECT_FALSE(ParseBatchId(text).ok()) << text;
  }
}

TEST(GroupWindowTest, CutsBatchesByTheirBytes) {
  GroupWindow window(kStart);
  EXPECT_TRUE(window.Compare(SomeGroup(), kLimit,
                             {Chunk(0, 1), Chunk(0, 2), Chunk(1, 1), Chunk(2, 1, 5000)}, {},
                             kOnTime));
  ASSERT_EQ(window.batches().size(), 3);
  EXPECT_EQ(window.batches()[0].chunks.size(), 2);
  EXPECT_EQ(window.batches()[2].bytes, 5000);  // a chunk is never cut
  EXPECT_FALSE(window.Compare(SomeGroup(), kLimit,
                              {Chunk(0, 1), Chunk(0, 2), Chunk(1, 1), Chunk(2, 1, 5000)}, {},
                              kOnTime));
}

TEST(GroupWindowTest, WhatIsAddedLaterComesAsLate) {
  GroupWindow window(kStart);
  window.Compare(SomeGroup(), kLimit, {Chunk(5, 1)}, {}, kOnTime);
  window.Compare(SomeGroup(), kLimit, {Chunk(3, 1), Chunk(5, 1), Chunk(7, 1)}, {},
                 Epoch(kStart + 6));
  ASSERT_EQ(window.batches().size(), 3);
  EXPECT_EQ(window.batches()[1].chunks, std::vector<std::string>{ToString(Chunk(3, 1).key)});
  EXPECT_TRUE(window.batches()[1].late);
  EXPECT_FALSE(window.batches()[2].late);
}

TEST(GroupWindowTest, WhatIsRemovedIsNamedOnce) {
  GroupWindow window(kStart);
  window.Compare(SomeGroup(), kLimit, {Chunk(5, 1), Chunk(6, 1)}, {}, kOnTime);
  const auto compare = [&] {
    return window.Compare(SomeGroup(), kLimit, {Chunk(6, 1)}, {Chunk(5, 1).key}, kOnTime);
  };
  EXPECT_TRUE(compare());
  EXPECT_FALSE(compare());
  EXPECT_EQ(window.batches()[1].removed, std::vector<std::string>{ToString(Chunk(5, 1).key)});
}

TEST(GroupWindowTest, WhatIsLeftOfAChunkIsNotNewToWhoHadIt) {
  const ChunkInfo whole = Chunk(5, 77);
  ChunkInfo rest = whole;
  rest.key.number = NextChunkNumber(NextChunkNumber(whole.key.number));
  const ChunkInfo other = Chunk(5, 78);  // of the same second, and late
  for (const bool is_done : {false, true}) {
    GroupWindow window(kStart);
    window.Compare(SomeGroup(), kLimit, {whole}, {}, kOnTime);
    if (is_done) window.Finish({7, kStart, 1, 0}, "");
    window.Compare(SomeGroup(), kLimit, {rest, other}, {whole.key}, kOnTime);
    ASSERT_EQ(window.batches().size(), 3);
    EXPECT_EQ(window.batches()[1].removed, std::vector<std::string>{ToString(whole.key)});
    EXPECT_EQ(window.batches()[1].chunks, std::vector{ToString(rest.key)});
    EXPECT_EQ(window.batches()[2].chunks, std::vector{ToString(other.key)});
    EXPECT_EQ(window.IsReady(window.batches()[1]), is_done);
    EXPECT_TRUE(window.batches()[2].removed.empty());
  }
}

TEST(GroupWindowTest, ABatchFollowsItsChunksThroughDeletions) {
  const ChunkInfo whole = Chunk(5, 77);
  const ChunkInfo gone = Chunk(6, 78);
  const ChunkInfo rest = Chunk(5, NextChunkNumber(77));
  const ChunkInfo last = Chunk(5, NextChunkNumber(rest.key.number));
  GroupWindow window(kStart);
  window.Compare(SomeGroup(), kLimit, {whole, gone}, {}, kOnTime);
  window.Compare(SomeGroup(), kLimit, {rest}, {whole.key, gone.key}, kOnTime);
  window.Compare(SomeGroup(), kLimit, {last}, {whole.key, gone.key, rest.key}, kOnTime);
  EXPECT_EQ(window.RemainingChunks(window.batches()[0]), std::vector{ToString(last.key)});
  window.RepeatRemainders({7, kStart, 1, 0});
  EXPECT_EQ(window.batches().back().chunks, std::vector{ToString(last.key)});
  EXPECT_TRUE(window.batches().back().removed.empty());
}

// The group compares at two places of a chain of deletions that has one restore.
TEST(GroupWindowTest, ASuccessorIsNewIfARestoreLiesBetween) {
  constexpr std::size_t kRestored = 2;
  std::vector<ChunkInfo> chain = {Chunk(5, 77)};
  while (chain.size() < 5) chain.push_back(Chunk(5, NextChunkNumber(chain.back().key.number)));
  const auto compare = [&](GroupWindow* window, std::size_t at) {
    std::vector<ChunkKey> removed;
    for (std::size_t i = 0; i < at; ++i) removed.push_back(chain[i].key);
    if (at >= kRestored) removed.push_back(RestoreMarkOf(chain[kRestored].key));
    return window->Compare(SomeGroup(), kLimit, {chain[at]}, removed, kLimit);
  };
  for (std::size_t had = 0; had < chain.size(); ++had) {
    for (std::size_t now = had + 1; now < chain.size(); ++now) {
      SCOPED_TRACE(fmt::format("from {} to {}", had, now));
      GroupWindow window(kStart);
      compare(&window, had);
      EXPECT_TRUE(compare(&window, now));
      EXPECT_FALSE(compare(&window, now));
      const bool is_new = had < kRestored && kRestored <= now;
      const std::vector<GroupBatch>& batches = window.batches();
      ASSERT_EQ(batches.size(), is_new ? 3 : 2);
      EXPECT_EQ(batches[1].removed, std::vector{ToString(chain[had].key)});
      EXPECT_EQ(batches.back().chunks, std::vector{ToString(chain[now].key)});
      EXPECT_EQ(batches.back().removed.empty(), is_new);
      EXPECT_EQ(window.RemainingChunks(batches[0]).empty(), is_new);
    }
  }
}

TEST(GroupWindowTest, TheNumberOfARestoreMarkIsPartOfTheFormat) {
  EXPECT_EQ(RestoreMarkOf(Chunk(5, (std::uint64_t{1} << 32) + 7).key), Chunk(5, 5851747091).key);
}

TEST(GroupWindowTest, AChunkIsNotNewToWhoHadItsSuccessor) {
  GroupWindow window(kStart);
  window.Compare(SomeGroup(), kLimit, {Chunk(5, NextChunkNumber(77))}, {Chunk(5, 77).key}, kOnTime);
  EXPECT_FALSE(window.Compare(SomeGroup(), kLimit, {Chunk(5, 77)}, {}, kOnTime));
}

TEST(GroupWindowTest, WhatHasExpiredIsNotRemoved) {
  for (const Group& group : {SomeGroup(), SomeGroup(true)}) {
    GroupWindow window(kStart);
    window.Compare(group, kLimit, {Chunk(5, 1), Chunk(30, 1)}, {}, kOnTime);
    const std::string before = window.Encode();
    EXPECT_FALSE(window.Compare(group, kLimit, {}, {}, kOnTime));
    EXPECT_EQ(window.Encode(), before);
  }
}

TEST(GroupWindowTest, WhatItNeverHadIsNotRemoved) {
  GroupWindow window(kStart);
  EXPECT_FALSE(window.Compare(SomeGroup(), kLimit, {}, {Chunk(5, 1).key}, kOnTime));
}

TEST(GroupWindowTest, AFileThatLosesChunksIsMadeAgain) {
  const Group group = SomeGroup(true);
  GroupWindow window(kStart);
  window.Compare(group, kLimit, {Chunk(5, 1), Chunk(6, 1)}, {}, kOnTime);
  const BatchId first{7, kStart, 1, 0};
  EXPECT_TRUE(window.Finish(first, "both"));
  EXPECT_TRUE(window.IsReportDue(group));
  EXPECT_TRUE(window.Finish({7, kStart, 0, 0}, window.ResultsDigest()));
  EXPECT_FALSE(window.HasOpen(group));

  EXPECT_TRUE(window.Compare(group, kLimit, {Chunk(6, 1)}, {Chunk(5, 1).key}, kOnTime));
  ASSERT_EQ(window.batches().size(), 1);
  EXPECT_EQ(window.batches()[0].chunks, std::vector<std::string>{ToString(Chunk(6, 1).key)});
  EXPECT_FALSE(window.Finish(first, "both"));  // who made it with both is too late
  EXPECT_FALSE(window.IsReportDue(group));
  EXPECT_TRUE(window.Finish({7, kStart, 1, 1}, "one"));
  EXPECT_TRUE(window.IsReportDue(group));
}

TEST(GroupWindowTest, ARemainderStaysInItsFileAndARestoredChunkGetsANewOne) {
  const Group group = SomeGroup(true);
  const ChunkInfo whole = Chunk(5, 77);
  const ChunkInfo rest = Chunk(5, NextChunkNumber(77));
  const ChunkInfo restored = Chunk(5, NextChunkNumber(rest.key.number));
  const ChunkInfo other = Chunk(6, 1);
  GroupWindow window(kStart);
  window.Compare(group, kLimit, {whole, other}, {}, kOnTime);
  window.Compare(group, kLimit, {rest, other}, {whole.key}, kOnTime);
  ASSERT_EQ(window.batches().size(), 1);
  EXPECT_EQ(window.batches()[0].chunks, (std::vector{ToString(rest.key), ToString(other.key)}));
  EXPECT_EQ(window.batches()[0].revision, 1);

  window.Compare(group, kLimit, {restored, other},
                 {whole.key, rest.key, RestoreMarkOf(restored.key)}, kOnTime);
  ASSERT_EQ(window.batches().size(), 2);
  EXPECT_EQ(window.batches()[0].chunks, std::vector{ToString(other.key)});
  EXPECT_EQ(window.batches()[1].chunks, std::vector{ToString(restored.key)});
}

TEST(GroupWindowTest, ASuccessorReplacesAChunkWhoseRemovalHasExpired) {
  const ChunkInfo whole = Chunk(5, 77);
  const ChunkInfo expired = Chunk(5, 78);
  const ChunkInfo rest = Chunk(5, NextChunkNumber(77));
  const ChunkInfo last = Chunk(5, NextChunkNumber(rest.key.number));
  const auto batches = [&](const Group& group) {
    GroupWindow window(kStart);
    window.Compare(group, kLimit, {whole, expired}, {}, kOnTime);
    window.Compare(group, kLimit, {last}, {rest.key}, kOnTime);
    return window.batches();
  };
  const std::vector<GroupBatch> files = batches(SomeGroup(true));
  ASSERT_EQ(files.size(), 1);
  EXPECT_EQ(files[0].chunks, (std::vector{ToString(last.key), ToString(expired.key)}));

  const std::vector<GroupBatch> consumed = batches(SomeGroup());
  ASSERT_EQ(consumed.size(), 2);
  EXPECT_EQ(consumed[1].removed, std::vector{ToString(whole.key)});
  EXPECT_EQ(consumed[1].chunks, std::vector{ToString(last.key)});
}

TEST(GroupWindowTest, TellsByItsLinesWhetherSomethingIsOpen) {
  GroupWindow window(kStart);
  window.Compare(SomeGroup(), kLimit, {Chunk(5, 1)}, {}, kOnTime);
  const auto lines = [&] {
    const std::string text = window.Encode();
    return std::count(text.begin(), text.end(), '\n');
  };
  EXPECT_EQ(lines(), 2);
  window.Finish({7, kStart, 1, 0}, "with \"quotes\"");
  EXPECT_EQ(lines(), 1);
  const auto read = GroupWindow::Decode(window.Encode());
  ASSERT_TRUE(read.ok());
  EXPECT_EQ(read->Encode(), window.Encode());
  EXPECT_EQ(read->batches()[0].result, "with \"quotes\"");
  EXPECT_EQ(read->end(), kStart + 60);
  for (const char* text : {"", "{}", "{\"window\":1}\n"}) {
    EXPECT_EQ(GroupWindow::Decode(text).status().code(), StatusCode::kDataLoss) << text;
  }
}

TEST(BatchLeasesTest, ABatchIsOneMembersUntilHeIsSilent) {
  BatchLeases leases;
  const BatchId id{7, kStart, 1, 0};
  const Instant start{};
  EXPECT_TRUE(leases.Take(id, "a", start));
  EXPECT_FALSE(leases.Take(id, "b", start));
  EXPECT_FALSE(leases.Take(id, "a", start));  // he has it
  const Instant later = start + BatchLeases::kLease / 2;
  EXPECT_TRUE(leases.Renew(id, "a", later));
  EXPECT_FALSE(leases.Take(id, "b", start + BatchLeases::kLease));
  EXPECT_TRUE(leases.Take(id, "b", later + BatchLeases::kLease));
  EXPECT_FALSE(leases.Renew(id, "a", later + BatchLeases::kLease));
  EXPECT_TRUE(leases.IsOthers(id, "a", later + BatchLeases::kLease));
  // Whoever writes the old one may still do so.
  EXPECT_FALSE(leases.Take({7, kStart, 1, 1}, "c", later + BatchLeases::kLease));
}

TEST(BatchLeasesTest, WhoLeavesGivesBack) {
  BatchLeases leases;
  const Instant now{};
  leases.Hear("a", now, {});
  leases.Hear("b", now, {.text = "exited with 7", .since = kStart});
  leases.Take({7, kStart, 1, 0}, "a", now);
  ASSERT_EQ(leases.Members(now).size(), 2);
  EXPECT_EQ(leases.Members(now)[0].batches, 1);
  EXPECT_EQ(leases.Members(now)[1].trouble.text, "exited with 7");
  leases.Hear("b", now, {});
  EXPECT_EQ(leases.Members(now)[1].trouble.text, "");
  leases.Leave("a");
  EXPECT_TRUE(leases.Take({7, kStart, 1, 0}, "b", now));
  leases.GiveBack({7, kStart, 1, 0}, "a");  // not his
  EXPECT_FALSE(leases.Take({7, kStart, 1, 0}, "c", now));
}

// A store that changes, members that are late or die, and a record that is read again at any time:
// in the end the files hold what the store has, each chunk once.
class World {
 public:
  explicit World(std::uint64_t seed) : random_(seed), window_(kStart) {}

  void Run() {
    for (int step = 0; step < 200; ++step) Step();
    while (window_.HasOpen(group_) || Compare()) {
      Take();
      FinishOne();
    }
    std::set<std::string> wanted;
    for (const auto& [key, chunk] : store_) wanted.insert(ToString(key));
    std::multiset<std::string> found;
    for (const auto& [number, chunks] : files_) found.insert(chunks.begin(), chunks.end());
    EXPECT_EQ(std::multiset<std::string>(wanted.begin(), wanted.end()), found);
  }

 private:
  struct Work {
    BatchId id;
    std::vector<std::string> chunks;
    std::string digest;
  };

  std::uint64_t Below(std::uint64_t limit) { return random_() % limit; }

  bool Compare() {
    std::vector<ChunkInfo> listed;
    for (const auto& [key, chunk] : store_) listed.push_back(chunk);
    return window_.Compare(group_, kLimit, listed, removed_, kOnTime);
  }

  void Take() {
    for (const GroupBatch& batch : window_.batches()) {
      if (!batch.done) work_.push_back({window_.IdOf(group_, batch), batch.chunks, ""});
    }
    if (window_.IsReportDue(group_)) work_.push_back({{7, kStart}, {}, window_.ResultsDigest()});
  }

  // The file is written whether the word of it arrives or not.
  void FinishOne() {
    if (work_.empty()) return;
    const std::size_t i = Below(work_.size());
    const Work work = work_[i];
    work_.erase(work_.begin() + static_cast<std::ptrdiff_t>(i));
    if (work.id.number > 0 && window_.IsOpen(group_, work.id)) files_[work.id.number] = work.chunks;
    const std::string result = work.id.number == 0 ? work.digest : std::to_string(Below(3));
    if (Below(4) > 0) window_.Finish(work.id, result);
  }

  void Step() {
    switch (Below(6)) {
      case 0: {
        const ChunkInfo chunk =
            Chunk(Below(60), ++numbers_, static_cast<std::uint32_t>(Below(900)));
        store_[chunk.key] = chunk;
        break;
      }
      case 1:
        if (store_.empty()) break;
        removed_.push_back(store_.extract(std::next(store_.begin(), Below(store_.size()))).key());
        break;
      case 2:
        Compare();
        break;
      case 3:
        Take();
        break;
      case 4:
        FinishOne();
        break;
      default: {  // another node goes on
        auto read = GroupWindow::Decode(window_.Encode());
        ASSERT_TRUE(read.ok());
        window_ = *std::move(read);
      }
    }
  }

  const Group group_ = SomeGroup(true);
  std::mt19937_64 random_;
  GroupWindow window_;
  std::map<ChunkKey, ChunkInfo> store_;
  std::vector<ChunkKey> removed_;
  std::vector<Work> work_;
  std::map<std::uint32_t, std::vector<std::string>> files_;
  std::uint64_t numbers_ = 0;
};

TEST(GroupWindowTest, FilesHoldWhatTheStoreHasInManyWorlds) {
  for (std::uint64_t seed = 1; seed <= Scaled(200); ++seed) {
    SCOPED_TRACE(seed);
    World(seed).Run();
    if (HasFailure()) return;
  }
}

}  // namespace
}  // namespace carillon
