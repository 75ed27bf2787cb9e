#include "feed/services/replication/replicator.h"

#include <gmock/gmock.h>

#include "feed/services/replication/replication_link.h"
#include "tests/unit/feed/services/copy/memory_side.h"

namespace carillon {
namespace {

class ReplicatorTest : public testing::Test {
 protected:
  static constexpr std::uint64_t kBegin = CopyTestClock::kBegin;

  ReplicatorTest() {
    source_.before_call = [this] {
      clock_.passed += std::chrono::milliseconds(1);
      return is_cut_ ? Unavailable("the link is cut") : OkStatus();
    };
  }
  void Start(std::uint64_t bytes_per_second = 0) {
    replicator_.emplace(&source_, &target_, &clock_,
                        ReplicationOptions{.dc = "1", .bytes_per_second = bytes_per_second});
  }
  std::uint64_t Now() const { return WallSeconds(clock_.WallNow()); }

  // The source seals each second at its end. No complete second of the target may lack a chunk,
  // and no removal may count as applied before it is.
  void RunFor(int seconds) {
    const Duration until = clock_.passed + std::chrono::seconds(seconds);
    while (clock_.passed < until) {
      if (source_seals_) source_.watermarks["1"] = Epoch(Now() - 1);
      const Duration pause = replicator_->Step().value_or(std::chrono::seconds(1));
      ASSERT_EQ(replicator_->Seal(), OkStatus());
      for (const auto& [key, line] : source_.lines) {
        if (key.epoch > Mark() || late_.contains(key)) continue;
        ASSERT_TRUE(target_.lines.contains(key)) << ToString(key);
      }
      for (const auto& [key, removed_at] : removed_) {
        if (replicator_->progress().applied_until <= removed_at) continue;
        ASSERT_TRUE(target_.lines.contains(RemovalOf(key))) << ToString(key);
      }
      clock_.passed += pause;
    }
  }
  Epoch Mark() { return target_.watermarks["1"]; }
  void Remove(const ChunkKey& key) {
    source_.Remove(key);
    late_.insert(RemovalOf(key));
    removed_[key] = Now();
  }
  std::uint64_t AppliedLag() const { return Now() - replicator_->progress().applied_until; }

  CopyTestClock clock_;
  MemorySide source_;
  MemorySide target_;
  std::set<ChunkKey> late_;
  std::map<ChunkKey, std::uint64_t> removed_;  // with the time
  bool is_cut_ = false;
  bool source_seals_ = true;
  std::optional<Replicator> replicator_;
};

TEST_F(ReplicatorTest, InSyncItListsNoOldHourAndFindsALateEventByTheTokens) {
  for (std::uint64_t hour = 1; hour <= 192; ++hour) source_.Add(kBegin - hour * 3600, 1);
  Start();
  RunFor(40);
  EXPECT_GE(Mark().value(), Now() - 2);
  EXPECT_GE(replicator_->progress().current_at, Now() - 1);
  source_.listed.clear();
  RunFor(60);
  EXPECT_LE(source_.listed.size(), 4 * 60 + 1);
  for (const EpochRange& range : source_.listed) ASSERT_GE(range.first.value(), kBegin);
  late_.insert(source_.Add(kBegin - 7 * kDaySeconds, 2));
  RunFor(21);
  EXPECT_EQ(target_.Visible(), source_.Visible());
}

TEST_F(ReplicatorTest, AfterAnOutageNewSecondsGoFirstWithinTheBandwidth) {
  constexpr std::uint64_t kRate = 10'000;
  const Bytes value(1000, 'x');
  Start(kRate);
  RunFor(2);
  is_cut_ = true;
  const Epoch before = Mark();
  for (int i = 0; i < 300; ++i) {
    source_.Add(Now(), 1, value);
    RunFor(1);
  }
  EXPECT_EQ(Mark(), before);
  is_cut_ = false;
  RunFor(5);
  const ChunkKey fresh = source_.Add(Now(), 1, value);
  RunFor(2);
  EXPECT_TRUE(target_.lines.contains(fresh));
  EXPECT_LE(source_.bytes_read, 8 * kRate);
  EXPECT_LT(replicator_->progress().current_at, kBegin + 3);
  RunFor(26);
  EXPECT_EQ(target_.Visible(), source_.Visible());
  EXPECT_EQ(source_.bytes_read, 301 * value.size());
  EXPECT_GE(Mark().value(), Now() - 2);
}

TEST_F(ReplicatorTest, ARemovalCountsAsAppliedOnlyOnceItIs) {
  std::vector<ChunkKey> old;
  for (std::uint64_t hour = 1; hour <= 5; ++hour)
    old.push_back(source_.Add(kBegin - hour * 3600, 1));
  source_.changes = BucketChanges();
  Start();
  RunFor(40);
  Remove(old[0]);
  RunFor(4);
  EXPECT_LE(AppliedLag(), 3);

  Remove(old[1]);
  clock_.passed += std::chrono::minutes(7);
  source_.changes->has_gap = true;
  RunFor(2);
  Remove(old[2]);  // after the tokens
  RunFor(2);
  source_.changes->has_gap = false;
  RunFor(60);
  EXPECT_LE(AppliedLag(), 3);

  Remove(old[3]);
  Start();
  RunFor(60);
  EXPECT_LE(AppliedLag(), 3);

  source_.changes->silent_members = 1;
  Remove(old[4]);
  for (int i = 0; i < 200; ++i) {
    source_.Add(Now(), 1);  // this hour is never finished
    RunFor(1);
  }
  EXPECT_LE(AppliedLag(), 150);
}

TEST_F(ReplicatorTest, AComparisonThatStandsStillDelaysTheNextOneOnlyBriefly) {
  const ChunkKey older = source_.Add(kBegin - 2 * kDaySeconds, 1);
  const ChunkKey newer = source_.Add(kBegin - kDaySeconds, 1);
  Start();
  RunFor(40);
  target_.Remove(newer);  // so its hour is compared, and nothing is copied
  Remove(newer);
  Remove(older);
  bool has_stood = false;
  source_.listed.clear();
  target_.before_call = [&] {
    const bool compares = !source_.listed.empty() && source_.listed.back().limit < Epoch(kBegin);
    if (compares && !std::exchange(has_stood, true)) clock_.passed += std::chrono::hours(1);
    return OkStatus();
  };
  RunFor(30);
  ASSERT_TRUE(has_stood);
  RunFor(90);
  EXPECT_EQ(target_.Visible(), source_.Visible());
}

TEST_F(ReplicatorTest, ItStopsSealingIfTheSourceHasLostItsWatermark) {
  Start();
  RunFor(5);
  source_.watermarks.clear();
  Start();
  const int seals = target_.seals;
  for (const Duration until = clock_.passed + std::chrono::minutes(2); clock_.passed < until;) {
    clock_.passed += *replicator_->Step();
    ASSERT_EQ(replicator_->Seal(), OkStatus());
  }
  EXPECT_GT(seals, 0);
  EXPECT_EQ(target_.seals, seals);
}

TEST_F(ReplicatorTest, ItHoldsTheTargetOnlyWhileTheSourceHasWriters) {
  Start();
  RunFor(5);
  EXPECT_THAT(target_.live_writers, testing::SizeIs(1));
  for (int round = 0; round < 3; ++round) {
    source_seals_ = false;
    source_.idle_dcs = {"1"};
    RunFor(1);
    EXPECT_THAT(target_.live_writers, testing::IsEmpty());
    EXPECT_EQ(Mark(), source_.watermarks["1"]);
    const int seals = target_.seals;
    RunFor(60);
    EXPECT_EQ(target_.seals, seals);
    source_.idle_dcs.clear();  // a writer has announced itself, and sealed nothing new
    RunFor(1);
    EXPECT_THAT(target_.live_writers, testing::ElementsAre("replication"));
    source_seals_ = true;
    RunFor(3);
  }
}

TEST_F(ReplicatorTest, ItReturnsUnderTheNameWithWhichAnEarlierProcessHasLeft) {
  target_.idle_dcs = {"1"};
  target_.watermarks["1"] = source_.watermarks["1"] = Epoch(kBegin - 5);
  source_seals_ = false;
  Start();
  RunFor(2);
  EXPECT_THAT(target_.live_writers, testing::ElementsAre("replication"));
}

TEST(WriterOfReplicationTest, ItIsTheWriterWhoseNumberTheStatusHas) {
  v1::Copy copy;
  copy.set_dc("ams");
  copy.mutable_replication()->set_writer(SealOf("replication.ams", {}).number());
  EXPECT_EQ(WriterOfReplication(copy), "replication.ams");
  copy.mutable_replication()->set_writer(12345);  // as 0.9.0 has stored it
  EXPECT_EQ(SealOf(WriterOfReplication(copy), {}).number(), 12345U);
}

TEST_F(ReplicatorTest, ItHoldsTheTargetUntilAnIdleSourceIsCopied) {
  Start();
  RunFor(2);
  const ChunkKey unreadable = source_.Add(Now(), 1);
  source_.values.clear();
  RunFor(2);
  source_seals_ = false;
  source_.idle_dcs = {"1"};
  RunFor(30);
  EXPECT_THAT(target_.live_writers, testing::SizeIs(1));
  source_.values[unreadable] = "value";
  RunFor(25);
  EXPECT_THAT(target_.live_writers, testing::IsEmpty());
}

TEST_F(ReplicatorTest, AChunkThatCannotBeReadHoldsBackTheSeal) {
  Start();
  RunFor(2);
  const ChunkKey lost = source_.Add(Now(), 1);
  source_.values.clear();
  RunFor(30);
  EXPECT_LT(Mark(), lost.epoch);
  EXPECT_THAT(ToString(replicator_->progress().left_out), testing::HasSubstr(ToString(lost)));
  source_.values[lost] = "value";
  RunFor(25);
  EXPECT_GE(Mark().value(), Now() - 2);
  EXPECT_EQ(replicator_->progress().left_out, OkStatus());
}

TEST_F(ReplicatorTest, AListedCommitIsRepeatedOnceBeforeItsSecondIsSealed) {
  source_.Add(kBegin - 200, 1);
  const ChunkKey failed = source_.Add(kBegin - 50, 1);
  target_.lines = source_.lines;
  target_.values = source_.values;
  target_.watermarks["1"] = Epoch(kBegin - 100);
  target_.check_commit = [&](const Commit& commit) {
    EXPECT_TRUE(!commit.seal || commit.seal->epoch < failed.epoch || !target_.acknowledged.empty());
    return OkStatus();
  };
  Start();
  RunFor(90);
  EXPECT_GE(Mark().value(), Now() - 2);
  EXPECT_THAT(target_.AcknowledgedKeys(), testing::ElementsAre(std::set{failed}));
}

TEST_F(ReplicatorTest, ATargetThatLostItsDataIsFilledBeforeItIsSealedAgain) {
  for (std::uint64_t hour = 1; hour <= 3; ++hour) source_.Add(kBegin - hour * 3600, 1);
  Start();
  RunFor(30);
  target_.lines.clear();
  target_.values.clear();
  target_.watermarks.clear();
  RunFor(5);
  EXPECT_EQ(target_.Visible(), source_.Visible());
  EXPECT_GE(Mark().value(), Now() - 2);
}

}  // namespace
}  // namespace carillon
