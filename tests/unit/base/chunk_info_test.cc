#include "base/model/chunk_info.h"

#include <gtest/gtest.h>

namespace carillon {
namespace {

Commit GoodCommit() {
  Commit commit{.bucket = "events", .epoch = Epoch(100), .dc = "ams"};
  for (std::uint64_t number = 0; number < 3; ++number) {
    commit.chunks.push_back({.key = {.epoch = Epoch(100),
                                     .dc = "ams",
                                     .cell = "cell0",
                                     .type = "WEB",
                                     .subtype = number == 0 ? "" : "app",
                                     .number = number << 32},
                             .events = 7 * number,
                             .raw_bytes = 1'000'000 * number,
                             .value_bytes = static_cast<std::uint32_t>(512'000 * number),
                             .value_crc = 0xdeadbeef});
  }
  commit.seal = Seal{.writer = 3, .epoch = Epoch(99)};
  return commit;
}

Commit Empty() {
  return {.bucket = "events", .epoch = Epoch(100), .dc = "ams"};
}

template <typename Change>
std::string ErrorAfter(Change change) {
  Commit commit = GoodCommit();
  change(&commit);
  return std::string(Message(Validate(commit)));
}

TEST(CommitTest, AGoodOneIsAccepted) {
  EXPECT_TRUE(Validate(GoodCommit()).ok());
}

TEST(CommitTest, AStampedSealHasTheBytesOfFormat10AndAnyOtherThoseOfEarlierReleases) {
  Commit commit = Empty();
  commit.seal = Seal{.writer = 3, .epoch = Epoch(99), .name = "web7", .process = 4};
  EXPECT_EQ(EncodeCommitValue(commit), Bytes("\1\3c\0", 4));
  commit.seal->writer = SealOf("web7", Epoch(99)).writer;
  commit.seal->stamp = 5;
  commit.seal->generation = StateVersion(6);
  const Bytes value("\2\4web7\0\7\4\5\6\0", 12);  // 7 is 99 XOR 100
  EXPECT_EQ(EncodeCommitValue(commit), value);
  Commit decoded = Empty();
  ASSERT_EQ(DecodeCommitValue(value, &decoded), OkStatus());
  EXPECT_EQ(decoded, commit);
}

TEST(SealTest, ANumberIsANameAndAnyTextGivesOne) {
  EXPECT_EQ(SealOf("7", Epoch(9), Seal::kLeaves), (Seal{7 | Seal::kLeaves, Epoch(9)}));
  for (const char* name : {"07", "7a", "web7", "4611686018427387903"}) {
    const Seal seal = SealOf(name, Epoch(9));
    EXPECT_TRUE(seal.name == name && seal.writer != 7 && seal.writer < Seal::kNumbers) << name;
  }
  EXPECT_EQ(WriterNameOf("load.web7"), "load.web7");
  for (const std::string& text : {std::string("a b"), std::string(100, 'a'), std::string()}) {
    EXPECT_EQ(CheckName("writer", WriterNameOf(text)), OkStatus());
    EXPECT_NE(WriterNameOf(text), WriterNameOf(text + "/"));
  }
}

TEST(CommitTest, NamesWhatIsWrong) {
  EXPECT_EQ(ErrorAfter([](Commit* commit) { commit->bucket = ""; }), "bucket is empty");
  EXPECT_EQ(ErrorAfter([](Commit* commit) { commit->dc = ""; }), "dc is empty");
  EXPECT_TRUE(ErrorAfter([](Commit* commit) {
                commit->epoch = Epoch(kMaxEpoch + 1);
              }).starts_with("epoch"));
  EXPECT_TRUE(ErrorAfter([](Commit* commit) {
                commit->seal->epoch = Epoch(kMaxEpoch + 1);
              }).starts_with("seal epoch"));
  EXPECT_EQ(ErrorAfter([](Commit* commit) { commit->chunks[1].key.type = ""; }), "type is empty");
}

TEST(CommitTest, RefusesAChunkOfAnotherSecond) {
  const std::string want = "chunk 101:ams:cell0:WEB:app:chunk4294967296 is not of second 100-ams";
  EXPECT_EQ(ErrorAfter([](Commit* commit) { commit->chunks[1].key.epoch = Epoch(101); }), want);
  EXPECT_NE(ErrorAfter([](Commit* commit) { commit->chunks[1].key.dc = "sin"; }), "");
}

TEST(CommitTest, MaySayOnlyASealButNotNothing) {
  Commit commit = Empty();
  EXPECT_FALSE(Validate(commit).ok());
  commit.seal = Seal{};
  EXPECT_TRUE(Validate(commit).ok());
}

TEST(CommitTest, HoldsAtMost4096Chunks) {
  Commit commit = GoodCommit();
  commit.chunks.resize(kMaxChunksPerCommit, commit.chunks[0]);
  EXPECT_TRUE(Validate(commit).ok());
  commit.chunks.push_back(commit.chunks[0]);
  EXPECT_FALSE(Validate(commit).ok());
}

TEST(CommitValueTest, DecodesWhatItEncodes) {
  Commit decoded = Empty();
  ASSERT_TRUE(DecodeCommitValue(EncodeCommitValue(GoodCommit()), &decoded).ok());
  EXPECT_EQ(decoded, GoodCommit());
}

TEST(CommitValueTest, WorksWithoutASeal) {
  Commit commit = GoodCommit();
  commit.seal.reset();
  Commit decoded = Empty();
  ASSERT_TRUE(DecodeCommitValue(EncodeCommitValue(commit), &decoded).ok());
  EXPECT_EQ(decoded, commit);
}

TEST(CommitValueTest, RefusesEveryTruncationAndATail) {
  const Bytes value = EncodeCommitValue(GoodCommit());
  for (std::size_t size = 0; size < value.size(); ++size) {
    Commit decoded = Empty();
    EXPECT_EQ(DecodeCommitValue(ByteSpan(value).substr(0, size), &decoded).code(),
              StatusCode::kDataLoss);
  }
  Commit decoded = Empty();
  EXPECT_EQ(DecodeCommitValue(value + '\0', &decoded).code(), StatusCode::kDataLoss);
}

TEST(CommitValueTest, RefusesMoreChunksThanACommitHolds) {
  Commit commit = GoodCommit();
  commit.chunks.resize(kMaxChunksPerCommit + 1, commit.chunks[0]);
  Commit decoded = Empty();
  EXPECT_EQ(DecodeCommitValue(EncodeCommitValue(commit), &decoded).code(), StatusCode::kDataLoss);
}

// As docs/FORMATS.md describes it.
TEST(CommitValueTest, ALineThatRemovesAChunkIsItsKeyWithBit63) {
  Commit commit = GoodCommit();
  commit.seal.reset();
  ChunkKey key = commit.chunks[0].key;
  key.cell = "c";
  key.type = "WEB";
  key.subtype = "";
  key.number = 5;
  commit.chunks = {RemovalLine(key)};
  const Bytes value = EncodeCommitValue(commit);
  EXPECT_EQ(value, Bytes("\x00\x01\x01"
                         "c\x03WEB\x00"
                         "\x85\x80\x80\x80\x80\x80\x80\x80\x80\x01"
                         "\x00\x00\x00\x00\x00\x00\x00",
                         26));
  Commit decoded = Empty();
  ASSERT_TRUE(DecodeCommitValue(value, &decoded).ok());
  EXPECT_EQ(decoded.chunks, commit.chunks);
  EXPECT_EQ(RemovedBy(decoded.chunks[0].key), key);
  commit.chunks[0].events = 1;
  EXPECT_EQ(DecodeCommitValue(EncodeCommitValue(commit), &decoded).code(), StatusCode::kDataLoss);
}

TEST(CommitValueTest, AStampedSealKeepsItsMarksUnderANameAndUnderANumber) {
  Commit commit = Empty();
  for (const char* name : {"web7", "7"}) {
    commit.seal = SealOf(name, Epoch(9), Seal::kLeaves | Seal::kOfAllBuckets);
    commit.seal->stamp = 4;
    Commit decoded = Empty();
    ASSERT_EQ(DecodeCommitValue(EncodeCommitValue(commit), &decoded), OkStatus());
    EXPECT_EQ(decoded.seal, commit.seal);
  }
}

TEST(CommitValueTest, NoFlippedBitMakesItReadTooMuchOrNameABadChunk) {
  const Bytes value = EncodeCommitValue(GoodCommit());
  for (std::size_t bit = 0; bit < value.size() * 8; ++bit) {
    Bytes damaged = value;
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << (bit % 8)));
    Commit decoded = Empty();
    if (DecodeCommitValue(damaged, &decoded).ok()) {
      EXPECT_TRUE(Validate(decoded).ok());
    }
  }
}

}  // namespace
}  // namespace carillon
