#include "feed/jobs/deletion.h"

#include <semaphore>
#include <set>
#include <thread>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/chunk/chunk_codec.h"
#include "base/random.h"
#include "feed/documents.h"
#include "tests/effort.h"
#include "tests/unit/feed/jobs/shared_bucket.h"

namespace carillon {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr int kVisitors = 4;

// Event `n` is of visitor n % kVisitors.
Bytes VisitLines(int first, int count) {
  Bytes lines;
  for (int n = first; n < first + count; ++n) {
    lines += fmt::format("{{\"n\":{},\"v\":{}}}\n", n, n % kVisitors);
  }
  return lines;
}

ChunkKey VisitKey(std::uint64_t epoch, std::uint64_t sequence = 0) {
  return {Epoch(epoch), "1", "c", "WEB", "", (sequence + 7) << 32};
}

// The numbers of all listed events.
std::multiset<int> StoredVisits(SharedBuckets* store) {
  std::multiset<int> numbers;
  const std::size_t page_seconds = std::exchange(store->page_seconds, 1000);
  for (const Second& second : store->List("events", kEveryEpoch, {}).seconds) {
    for (const ChunkInfo& chunk : second.chunks) {
      const Bytes lines = *DecodeChunkValue(store->Get("events", chunk.key)->view());
      const std::size_t events = ForEachEvent(lines, [&](std::string_view event) {
        numbers.insert(std::stoi(std::string(event.substr(5))));
        return true;
      });
      EXPECT_EQ(events, chunk.events);
    }
  }
  store->page_seconds = page_seconds;
  return numbers;
}

DeletionRequest DeletionOf(std::optional<std::string> where) {
  return {.bucket = "events", .range = kEveryEpoch, .where = std::move(where)};
}

StatusOr<DeletedCounts> RunDeletion(SharedBuckets* store, const DeletionRequest& request) {
  Deletion deletion(store, request);
  while (true) {
    ASSIGN_OR_RETURN(const bool done, deletion.Step());
    if (done) return deletion.progress();
  }
}

class DeletionTest : public testing::Test {
 protected:
  DeletionTest() {
    EXPECT_TRUE(StoreLine(&store_, "events", VisitKey(100), VisitLines(0, 8)).ok());
  }

  DeletedCounts Delete(std::optional<std::string> where) {
    const StatusOr<DeletedCounts> counts = RunDeletion(&store_, DeletionOf(std::move(where)));
    EXPECT_TRUE(counts.ok()) << ToString(counts.status());
    return counts.value_or(DeletedCounts());
  }
  ChunkInfo OnlyChunk() {
    return store_.List("events", kEveryEpoch, {}).seconds.at(0).chunks.at(0);
  }
  // Puts `lines` under the key of the only chunk's successor, as a process does before it dies.
  void PutSuccessor(const Bytes& lines) {
    ChunkKey key = OnlyChunk().key;
    key.number = NextChunkNumber(key.number);
    EXPECT_TRUE(store_.PutChunk("events", key, EncodeChunkValue(lines)).ok());
  }

  SharedBuckets store_;
};

TEST_F(DeletionTest, TheRemainderIsOnTheChainAndKeepsTheRawSize) {
  const ChunkInfo before = OnlyChunk();
  EXPECT_EQ(Delete("v = 1"), (DeletedCounts{1, 1, 2, before.value_bytes}));
  EXPECT_THAT(StoredVisits(&store_), ElementsAre(0, 2, 3, 4, 6, 7));
  EXPECT_TRUE(IsRemainderOf(OnlyChunk().key, before.key));
  EXPECT_EQ(OnlyChunk().raw_bytes, before.raw_bytes);
  EXPECT_EQ(Delete("v = 1"), DeletedCounts());
}

TEST_F(DeletionTest, AChunkWithoutRemainingEventsIsNotListed) {
  EXPECT_EQ(Delete("v < 9").events, 8u);
  EXPECT_THAT(store_.List("events", kEveryEpoch, {}).seconds.at(0).chunks, IsEmpty());
}

TEST_F(DeletionTest, WholeChunksNeedOneCommitAndNoSpace) {
  store_.is_full = true;
  store_.commits = 0;
  EXPECT_EQ(Delete({}).events, 8u);
  EXPECT_EQ(store_.commits, 1);
  EXPECT_THAT(StoredVisits(&store_), IsEmpty());
}

TEST_F(DeletionTest, KeepsToItsRangeAndFilter) {
  ChunkKey other_cell = VisitKey(101);
  other_cell.cell = "d";
  ASSERT_TRUE(StoreLine(&store_, "events", other_cell, VisitLines(10, 1)).ok());
  ASSERT_TRUE(StoreLine(&store_, "events", VisitKey(101), VisitLines(11, 1)).ok());
  ASSERT_TRUE(StoreLine(&store_, "events", VisitKey(102), VisitLines(12, 1)).ok());
  store_.page_seconds = 1;
  const DeletionRequest request{
      .bucket = "events", .range = EpochsFrom(100, 102), .filter = {.cell = "c"}};
  EXPECT_EQ(RunDeletion(&store_, request)->seconds, 2u);
  EXPECT_THAT(StoredVisits(&store_), ElementsAre(10, 12));
}

TEST_F(DeletionTest, ContinuesFromTheRemainderOfADeletionThatDied) {
  PutSuccessor(VisitLines(0, 4));
  Delete("v = 1");
  EXPECT_THAT(StoredVisits(&store_), ElementsAre(0, 2, 3));
}

TEST_F(DeletionTest, DoesNotCompleteALoadThatDied) {
  Delete("v = 1");
  PutSuccessor(VisitLines(0, 8));
  Delete("v = 2");
  EXPECT_THAT(StoredVisits(&store_), ElementsAre(0, 3, 4, 7));
}

// Version 0.2 stored a large remainder under several keys of one chain.
TEST_F(DeletionTest, KeepsChunksOfOneChainApart) {
  ChunkKey second_part = VisitKey(100);
  second_part.number = NextChunkNumber(second_part.number);
  ASSERT_TRUE(StoreLine(&store_, "events", second_part, VisitLines(8, 4)).ok());
  Delete("v = 1");
  Delete("v = 2");
  EXPECT_THAT(StoredVisits(&store_), ElementsAre(0, 3, 4, 7, 8, 11));
}

TEST_F(DeletionTest, RefusesARemainderThatTheBucketCannotHold) {
  store_.buckets["events"].max_chunk_bytes = 10;
  const Status status = RunDeletion(&store_, DeletionOf("v = 1")).status();
  EXPECT_TRUE(IsFinalJobError(status));
  EXPECT_THAT(ToString(status), testing::HasSubstr("raise --max-chunk-bytes"));
  EXPECT_EQ(StoredVisits(&store_).size(), 8u);
}

TEST_F(DeletionTest, CountsOnceWhicheverCallFails) {
  for (int failing = 1; failing < 16; ++failing) {
    SharedBuckets store;
    ASSERT_TRUE(StoreLine(&store, "events", VisitKey(100), VisitLines(0, 8)).ok());
    int calls = 0;
    store.between = [&] { return ++calls == failing ? Unavailable("lost") : OkStatus(); };
    Deletion deletion(&store, DeletionOf("v = 1"));
    while (!deletion.Step().value_or(false)) ASSERT_LT(calls, 100);
    EXPECT_EQ(deletion.progress().events, 2u) << failing;
    EXPECT_THAT(StoredVisits(&store), ElementsAre(0, 2, 3, 4, 6, 7));
  }
}

// Deleters, repeating writers, and perhaps a load. Each has a thread, and one runs at a time. A
// seed decides who goes on before and after each call, which calls fail, and who crashes.
class DeletionRace {
 public:
  DeletionRace(std::uint64_t seed, DeletionMutations mutations, bool renumbers = false)
      : random_(seed), mutations_(mutations), renumbers_(renumbers) {}

  // What went wrong; empty if nothing did.
  std::string Run() {
    store_.checks_remainders = random_.OneIn(2);
    store_.page_seconds = 1 + random_.Below(2);
    for (int chunk = 0; chunk < kChunks; ++chunk) {
      EXPECT_TRUE(StoreLine(&store_, "events", KeyOf(chunk), LinesOf(chunk)).ok());
      if (random_.OneIn(2)) Spawn([this, chunk] { Repeat(chunk); });
    }
    for (std::uint64_t i = 2 + random_.Below(3); i > 0; --i) SpawnDeleter();
    loads_ = random_.OneIn(4);
    if (loads_) Spawn([this] { Load(); });
    store_.between = [this] { return Yield(); };
    while (!waiting_.empty()) {
      // Long runs of one actor, and strict turns, both occur.
      if (current_ >= waiting_.size() || random_.OneIn(3))
        current_ = random_.Below(waiting_.size());
      Actor* const actor = waiting_[current_];
      actor->turn.release();
      back_.acquire();
      if (actor->is_done) std::erase(waiting_, actor);
      CheckStore();
    }
    for (Actor& actor : actors_) actor.thread.join();
    return fault_;
  }

 private:
  static constexpr int kChunks = 3;
  static constexpr int kEvents = 4;  // of a chunk
  struct Actor {
    std::binary_semaphore turn{0};
    std::thread thread;
    bool is_done = false;
  };

  static ChunkKey KeyOf(int chunk) {
    return VisitKey(100 + static_cast<std::uint64_t>(chunk) / 2, static_cast<std::uint64_t>(chunk));
  }
  static Bytes LinesOf(int chunk) { return VisitLines(chunk * kEvents, kEvents); }

  void Spawn(std::function<void()> work) {
    Actor* const actor = waiting_.emplace_back(&actors_.emplace_back());
    actor->thread = std::thread([this, actor, work = std::move(work)] {
      actor->turn.acquire();
      work();
      actor->is_done = true;
      back_.release();
    });
  }

  Status Yield() {
    if (random_.OneIn(2)) {
      Actor* const actor = waiting_[current_];
      back_.release();
      actor->turn.acquire();
    }
    if (faults_left_ == 0 || !random_.OneIn(25)) return OkStatus();
    --faults_left_;
    return Unavailable("lost");
  }

  void SpawnDeleter() {
    const int visitor = static_cast<int>(random_.Below(kVisitors));
    const std::uint64_t kind = random_.Below(8);
    DeletionRequest request = DeletionOf(fmt::format("v = {}", visitor));
    if (kind == 0) request.where = "v >= 0";
    if (kind <= 2) request.range = EpochsFrom(100, 101);
    if (kind == 1 || kind == 2) request.where.reset();
    std::set<int> events;
    for (int n = 0; n < kChunks * kEvents; ++n) {
      if (kind <= 2 ? n < 2 * kEvents : n % kVisitors == visitor) events.insert(n);
    }
    doomed_.insert(events.begin(), events.end());
    Spawn([this, request, events] {
      std::optional<Deletion> deletion(std::in_place, &store_, request, mutations_);
      for (StatusOr<bool> done = false; !done.value_or(false);) {
        done = deletion->Step();
        if (IsFinalJobError(done.status())) return Fail(ToString(done.status()));
        if (!done.ok() && random_.OneIn(2)) deletion.emplace(&store_, request, mutations_);
      }
      deleted_.insert(events.begin(), events.end());
    });
  }

  // As a collector that has not noted its commit.
  void Repeat(int chunk) {
    for (ChunkKey key = KeyOf(chunk);;) {
      const Status status = StoreLine(&store_, "events", key, LinesOf(chunk));
      const bool was_removed = KeyConflictOf(status) == KeyConflict::kRemoved;
      if (status.ok() || (was_removed && !renumbers_)) return;
      if (was_removed) ++key.number;
    }
  }

  // It may stop at any error, as a process that is killed.
  void Load() {
    ChunkOpener opener(&store_);
    for (int chunk = 0; chunk < kChunks; ++chunk) {
      (void)RestoreChunk(&opener, "events", KeyOf(chunk), LinesOf(chunk), 512'000);
    }
  }

  void Fail(const std::string& fault) {
    if (fault_.empty()) fault_ = fault;
  }

  void CheckStore() {
    const std::multiset<int> stored = StoredVisits(&store_);
    // Where nodes accept a late remainder, its events are back until the deletion that closes the
    // chain has finished.
    const bool is_settled = store_.checks_remainders || waiting_.empty();
    for (int n = 0; n < kChunks * kEvents; ++n) {
      const std::size_t count = stored.count(n);
      if (count > 1) Fail(fmt::format("event {} is stored twice", n));
      if (count == 0 && !doomed_.contains(n)) Fail(fmt::format("event {} is lost", n));
      if (count > 0 && deleted_.contains(n) && !loads_ && is_settled) {
        Fail(fmt::format("event {} was deleted, and is stored", n));
      }
    }
  }

  Random random_;
  const DeletionMutations mutations_;
  const bool renumbers_;
  SharedBuckets store_;
  std::deque<Actor> actors_;
  std::vector<Actor*> waiting_;
  std::size_t current_ = 0;
  std::binary_semaphore back_{0};
  int faults_left_ = 12;
  bool loads_ = false;
  std::set<int> doomed_;   // by any deletion
  std::set<int> deleted_;  // by those that are complete
  std::string fault_;
};

TEST(DeletionRaceTest, DeletedEventsStayDeletedAndOthersStayOnce) {
  for (std::uint64_t seed = 1; seed <= Scaled(200); ++seed) {
    ASSERT_EQ(DeletionRace(seed, {}).Run(), "") << "seed " << seed;
  }
}

bool RaceNotices(DeletionMutations mutations, bool renumbers = false) {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    if (!DeletionRace(seed, mutations, renumbers).Run().empty()) return true;
  }
  return false;
}

TEST(DeletionRaceTest, EachBrokenRuleIsNoticed) {
  EXPECT_TRUE(RaceNotices({.leaves_successors = true}));
  EXPECT_TRUE(RaceNotices({.keeps_predecessor = true}));
  EXPECT_TRUE(RaceNotices({.trusts_rival = true}));
  EXPECT_TRUE(RaceNotices({}, /*renumbers=*/true));
}

}  // namespace
}  // namespace carillon
