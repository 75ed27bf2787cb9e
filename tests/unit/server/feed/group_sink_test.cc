#include "server/feed/group_sink.h"

#include <gmock/gmock.h>

#include "tests/unit/feed/jobs/shared_bucket.h"

namespace carillon {
namespace {

// Its lists name removals, and may be partial.
class BucketsOfGroup final : public SharedBuckets {
 public:
  std::string partial_bucket;

  StatusOr<ChangesAnswer> ListChanges(const ChangeCursor& /*cursor*/) override {
    ChangesAnswer answer;
    answer.has_gap = true;
    return answer;
  }
  Status CommitSecond(Commit commit) override {
    for (const ChunkInfo& line : commit.chunks) {
      if (IsRemoval(line.key)) removed_[commit.bucket].insert(RemovedBy(line.key));
    }
    return SharedBuckets::CommitSecond(std::move(commit));
  }

 protected:
  StatusOr<SecondsAnswer> ListPage(const std::string& bucket, const EpochRange& range,
                                   const ListFilter& filter) override {
    SecondsAnswer page = List(bucket, range, filter);
    page.partial = bucket == partial_bucket;
    page.removed.clear();
    for (const ChunkKey& key : removed_[bucket]) {
      if (key.epoch >= range.first && key.epoch < range.limit) page.removed.push_back(key);
    }
    return page;
  }

 private:
  std::map<std::string, std::set<ChunkKey>> removed_;
};

class GroupSinkTest : public testing::Test {
 protected:
  static constexpr std::uint64_t kFirst = 900'000;  // begins a window

  GroupSinkTest() { store_.buckets[kGroupsBucket] = {.ttl_seconds = 0}; }

  void Start(bool files, std::uint64_t since = kFirst) {
    Group group;
    group.name = "billing";
    group.since = since;
    group.files = files;
    sink_.emplace(&store_, &feed_, group, FeedMutations());
    ASSERT_EQ(sink_->Load(Checkpoint()).status(), OkStatus());
  }
  ChunkKey Add(std::uint64_t epoch, std::uint64_t number,
               const std::vector<ChunkKey>& replaced = {}) {
    ChunkKey key{Epoch(epoch), "1", "cell0", "web", "", number};
    EXPECT_EQ(StoreLine(&store_, "events", key, "{}\n", replaced), OkStatus());
    pending_.Add(EpochsFrom(epoch, epoch + 1));
    return key;
  }
  // One turn, in which a member finishes `done`, and takes up to `max_batches`.
  v1::TakeBatchesResponse Take(std::uint32_t max_batches, v1::Reading reading = v1::READING_EVENTS,
                               const v1::TakeBatchesResponse& done = {},
                               const std::string& result = "") {
    v1::TakeBatchesRequest request;
    request.set_member("member");
    request.set_max_batches(max_batches);
    request.set_reading(reading);
    for (const v1::Batch& batch : done.batches()) {
      v1::DoneBatch* const one = request.add_done();
      one->set_id(batch.id());
      one->set_result(result);
    }
    StatusOr<v1::TakeBatchesResponse> response;
    sink_->Take({request, [&](const StatusOr<v1::TakeBatchesResponse>& one) { response = one; }});
    EXPECT_EQ(feed_.Poll(), OkStatus());
    const Sink::Turn turn{.pending = &pending_, .known_until = store_.now_seconds, .trouble = {}};
    EXPECT_EQ(sink_->Follow(turn).status(), OkStatus());
    EXPECT_EQ(response.status(), OkStatus());
    return response.value_or(v1::TakeBatchesResponse());
  }
  static std::vector<std::string> ChunksOf(const v1::TakeBatchesResponse& response) {
    std::vector<std::string> chunks;
    for (const v1::Batch& batch : response.batches()) {
      chunks.insert(chunks.end(), batch.chunks().begin(), batch.chunks().end());
    }
    return chunks;
  }
  // Returns the chunk of the first of many open batches.
  ChunkKey FallBehind() {
    for (std::uint64_t window = 1; window < 100; ++window) Add(kFirst + window * 60, 1);
    ChunkKey first = Add(kFirst, 1);
    Start(/*files=*/false);
    EXPECT_EQ(Take(0).status().open(), 64);
    return first;
  }

  BucketsOfGroup store_;
  SharedFeed feed_{&store_};
  EpochSet pending_;
  std::optional<GroupSink> sink_;
};

TEST_F(GroupSinkTest, NoBatchIsMadeFromAPartialListOfEventsOrOfRecords) {
  std::uint64_t epoch = kFirst;
  for (const std::string bucket : {"events", kGroupsBucket}) {
    for (const bool files : {false, true}) {
      const ChunkKey chunk = Add(epoch += 600, 1);
      Start(files, epoch);
      store_.partial_bucket = bucket;
      const v1::TakeBatchesResponse waiting = Take(1);
      EXPECT_THAT(ChunksOf(waiting), testing::IsEmpty());
      EXPECT_LE(waiting.status().position(), epoch);
      EXPECT_THAT(waiting.status().trouble(), testing::HasSubstr("too few nodes"));
      store_.partial_bucket.clear();
      EXPECT_THAT(ChunksOf(Take(1)), testing::ElementsAre(ToString(chunk)));
    }
  }
}

TEST_F(GroupSinkTest, OnlyOneDeliveryFinishesABatchAlsoAfterAChangeOfTheLeader) {
  Add(kFirst, 1);
  Start(/*files=*/false);
  const v1::TakeBatchesResponse taken = Take(1);
  ASSERT_EQ(taken.batches_size(), 1);
  EXPECT_EQ(Take(0, v1::READING_EVENTS, taken, "delivery 1").lost_size(), 0);
  Start(/*files=*/false);
  EXPECT_EQ(Take(0, v1::READING_EVENTS, taken, "delivery 2").lost_size(), 1);
  EXPECT_EQ(Take(0, v1::READING_EVENTS, taken, "delivery 1").lost_size(), 0);
  EXPECT_EQ(Take(0, v1::READING_EVENTS, taken, "a program's own result").lost_size(), 0);
  EXPECT_EQ(Take(0, v1::READING_EVENTS, taken).lost_size(), 0);
}

TEST_F(GroupSinkTest, ARangeIsNotDoneWhileItsListIsPartial) {
  const ChunkKey definition{Epoch(0), "1", "g0", kGroupRangeType, "billing", 1};
  ASSERT_EQ(StoreLine(&store_, kGroupsBucket, definition, "{}\n", {}), OkStatus());
  Start(/*files=*/true, Group::kNever);
  sink_->SetRanges({{definition, EpochsFrom(kFirst, kFirst + 600)}});
  store_.partial_bucket = "events";
  Take(1);
  EXPECT_TRUE(store_.Get(kGroupsBucket, definition).ok());
  store_.partial_bucket.clear();
  Take(1);
  EXPECT_FALSE(store_.Get(kGroupsBucket, definition).ok());
}

TEST_F(GroupSinkTest, AGroupThatIsFarBehindHandsOutTheRemainderOfADeletion) {
  const ChunkKey deleted = FallBehind();
  const ChunkKey rest = Add(kFirst, NextChunkNumber(deleted.number), {deleted});
  EXPECT_THAT(ChunksOf(Take(1)), testing::ElementsAre(ToString(rest)));
}

TEST_F(GroupSinkTest, AMemberThatReadsChunksIsNotGivenARemovedOne) {
  const ChunkKey deleted = FallBehind();
  const ChunkKey rest = Add(kFirst, NextChunkNumber(deleted.number), {deleted});
  const v1::TakeBatchesResponse first = Take(1, v1::READING_CHUNKS);
  EXPECT_THAT(ChunksOf(first), testing::IsEmpty());
  EXPECT_THAT(ChunksOf(Take(1, v1::READING_CHUNKS, first)), testing::ElementsAre(ToString(rest)));
}

TEST_F(GroupSinkTest, ALateEventWaitsForRoomAndKeepsItsHourOpen) {
  FallBehind();
  const ChunkKey late = Add(kFirst, 2);
  const v1::TakeBatchesResponse all = Take(100);
  EXPECT_EQ(all.batches_size(), 64);
  EXPECT_EQ(Take(0, v1::READING_EVENTS, all).status().open(), 0);
  EXPECT_EQ(sink_->NoteIfDone(kFirst / kHourSeconds), std::nullopt);
  EXPECT_THAT(ChunksOf(Take(1)), testing::ElementsAre(ToString(late)));
}

}  // namespace
}  // namespace carillon
