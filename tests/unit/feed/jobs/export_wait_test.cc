#include "feed/jobs/export_wait.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "feed/documents.h"
#include "tests/unit/feed/jobs/shared_bucket.h"

namespace carillon {
namespace {

using testing::HasSubstr;

// The test is the group of one export, with one chunk in each of the windows at 60 and 120.
class ExportWaitTest : public testing::Test, protected JobHost {
 protected:
  ExportWaitTest() {
    store_.buckets[kGroupsBucket] = {.ttl_seconds = 0};
    for (GroupWindow* const window : {&first_, &backfill_}) {
      const std::uint64_t start = window == &first_ ? 60 : 120;
      EXPECT_EQ(StoreLine(&store_, "events", KeyAt(start), "{}\n"), OkStatus());
      window->Compare(export_.group, Epoch(start + 60), {{.key = KeyAt(start)}}, {}, Epoch());
      Save(start, *window);
    }
    FinishFirst();
  }

  BucketStore* store() override { return &store_; }
  std::uint64_t StateVersion() const override { return 1; }
  Status ForgetBucket(const std::string& /*name*/) override { return OkStatus(); }
  void RunAll(std::size_t /*count*/, const std::function<void(std::size_t)>& /*task*/) override {}
  void Pause(Duration /*time*/) override {}
  StatusOr<std::vector<ExportStatus>> ExportsOf(const std::string& /*bucket*/) override {
    return std::vector{export_};
  }
  StatusOr<std::set<std::string>> ReturnBatches(const std::string& /*group*/,
                                                const std::vector<std::string>& ids) override {
    if (!first_.Revise(export_.group, 0)) return std::set(ids.begin(), ids.end());
    Save(60, first_);
    return std::set<std::string>();
  }

  static ChunkKey KeyAt(std::uint64_t second) { return {Epoch(second), "1", "c", "WEB", "", 1}; }
  void Save(std::uint64_t start, const GroupWindow& window) {
    const ChunkKey key{Epoch(start), "1", "g0", kGroupWindowType, "lake", ++version_};
    EXPECT_EQ(StoreLine(&store_, kGroupsBucket, key, window.Encode()), OkStatus());
  }
  void FinishFirst() {
    first_.Finish(first_.IdOf(export_.group, first_.batches()[0]), std::to_string(version_));
    first_.Finish({}, first_.ResultsDigest());
    Save(60, first_);
  }

  SharedBuckets store_;
  ExportStatus export_{.group = {.name = "lake", .files = true}, .is_running = true};
  GroupWindow first_{60};
  GroupWindow backfill_{120};  // stays open
  std::uint64_t version_ = 0;
  const DeletionRequest request_{.bucket = "events", .range = EpochsFrom(0, 1000)};
  ExportWait wait_{this, request_};
};

TEST_F(ExportWaitTest, WaitsForTheChangedFileHoweverLateTheGroupLearnsOfItAndForNoOther) {
  ASSERT_EQ(RemoveChunks(&store_, "events", {KeyAt(60)}), OkStatus());
  for (int i = 0; i < 100; ++i) ASSERT_FALSE(wait_.Step().value());
  EXPECT_EQ(wait_.waits_for(), "export lake to rewrite its files");
  first_.Compare(export_.group, Epoch(120), {}, {KeyAt(60)}, Epoch());
  Save(60, first_);
  EXPECT_FALSE(wait_.Step().value());
  FinishFirst();
  EXPECT_TRUE(wait_.Step().value());
  EXPECT_EQ(wait_.waits_for(), "");
}

TEST_F(ExportWaitTest, HasTheWindowsOfALossChecked) {
  store_.losses = {{.seconds = EpochsFrom(70, 71)}};
  for (int i = 0; i < 3; ++i) ASSERT_FALSE(wait_.Step().value());
  EXPECT_TRUE(first_.IsCheckDue());
  FinishFirst();
  EXPECT_FALSE(first_.IsCheckDue());
  EXPECT_TRUE(wait_.Step().value());
}

TEST_F(ExportWaitTest, AwaitsAnExportThatStopsOrFailsButNoneThatWasStopped) {
  ASSERT_EQ(RemoveChunks(&store_, "events", {KeyAt(60)}), OkStatus());
  EXPECT_TRUE(IsAwaited(&store_, export_, request_).value());
  wait_.NoteRunning();
  export_.is_failing = true;
  EXPECT_THAT(std::string(Message(wait_.Step().status())), HasSubstr("group status lake"));
  export_.is_running = false;
  EXPECT_THAT(std::string(Message(wait_.Step().status())), HasSubstr("lake has stopped"));
  EXPECT_FALSE(IsAwaited(&store_, export_, request_).value());
  EXPECT_TRUE(ExportWait(this, request_).Step().value());
}

TEST_F(ExportWaitTest, DoesNotPromiseFilesThatTheExportDoesNotFollow) {
  export_.group.since = 120;
  EXPECT_FALSE(IsAwaited(&store_, export_, request_).value());
  export_.group.since = Group::kNever;
  EXPECT_FALSE(IsAwaited(&store_, export_, request_).value());
}

}  // namespace
}  // namespace carillon
