#include "feed/services/backup/restore_plan.h"

#include <gtest/gtest.h>

#include "base/model/event_origin.h"

namespace carillon::backup {
namespace {

// The key that is `steps` further on the chain of the saved chunk.
ChunkKey OnChain(int steps) {
  ChunkKey key{Epoch(7200), "1", "cell0", "WEB", "", std::uint64_t{5} << 32};
  for (int i = 0; i < steps; ++i) key.number = NextChunkNumber(key.number);
  return key;
}

ChunkInfo ChunkOnChain(int steps, std::uint64_t events, std::uint64_t raw_bytes = 1000) {
  return {OnChain(steps), events, raw_bytes, 100, static_cast<std::uint32_t>(events)};
}

Fate FateOfTen(std::vector<ChunkInfo> listed, const std::vector<int>& removed) {
  SideSecond target{.chunks = std::move(listed)};
  for (const int steps : removed) target.removed.push_back(OnChain(steps));
  return FatesOf({.chunks = {ChunkOnChain(0, 10)}}, target, false).at(0);
}

TEST(RestorePlanTest, AChunkThatWasNotRemovedIsThereOrMissingOrInConflict) {
  EXPECT_EQ(FateOfTen({ChunkOnChain(0, 10)}, {}).kind, Fate::Kind::kPresent);
  EXPECT_EQ(FateOfTen({}, {}).kind, Fate::Kind::kMissing);
  EXPECT_EQ(FateOfTen({ChunkOnChain(0, 9)}, {}).kind, Fate::Kind::kOtherBytes);
}

TEST(RestorePlanTest, ADeletedChunkReturnsUnderTheFirstFreeKeyAndOnlyOnce) {
  EXPECT_EQ(FateOfTen({}, {0, 1}), (Fate{Fate::Kind::kDeleted, {.key = OnChain(2)}}));
  EXPECT_EQ(FateOfTen({ChunkOnChain(2, 10)}, {0, 1}).kind, Fate::Kind::kPresent);
  std::vector<int> all;
  for (int i = 0; i <= kMaxNextNumbers; ++i) all.push_back(i);
  EXPECT_EQ(FateOfTen({}, all).kind, Fate::Kind::kBlocked);
}

TEST(RestorePlanTest, FindsARemainderAlsoBeyondASkippedKey) {
  EXPECT_EQ(FateOfTen({ChunkOnChain(2, 4)}, {0, 1}),
            (Fate{Fate::Kind::kPartlyDeleted, ChunkOnChain(2, 4)}));
  EXPECT_EQ(FateOfTen({ChunkOnChain(3, 4)}, {0}).kind, Fate::Kind::kPartlyDeleted);
  EXPECT_EQ(FateOfTen({ChunkOnChain(3, 4, 77)}, {0}).kind, Fate::Kind::kDeleted);
  EXPECT_EQ(FateOfTen({ChunkOnChain(1, 4), ChunkOnChain(2, 4)}, {0}).kind, Fate::Kind::kBlocked);
}

TEST(RestorePlanTest, ALostChunkReturnsOnlyIfTheBackupHasNoEventThatItLacked) {
  const auto fate_of = [](const ChunkInfo& lost, std::vector<ChunkKey> removed) {
    const SideSecond target{.chunks = {lost}, .removed = std::move(removed), .lost = {lost.key}};
    return FatesOf({.chunks = {ChunkOnChain(0, 10)}}, target, false).at(0).kind;
  };
  EXPECT_EQ(fate_of(ChunkOnChain(0, 10), {}), Fate::Kind::kLost);
  EXPECT_EQ(fate_of(ChunkOnChain(0, 12), {}), Fate::Kind::kLost);  // after `erase`
  EXPECT_EQ(fate_of(ChunkOnChain(0, 12, 77), {}), Fate::Kind::kOtherBytes);
  EXPECT_EQ(fate_of(ChunkOnChain(1, 10), {OnChain(0)}), Fate::Kind::kLost);
  EXPECT_EQ(fate_of(ChunkOnChain(1, 4), {OnChain(0)}), Fate::Kind::kLostRemainder);
}

TEST(RestorePlanTest, ANewerVersionOfADocumentStays) {
  const ChunkInfo saved{.key = {Epoch(0), "1", "shop", "view", "sales", 1}};
  ChunkInfo newer = saved;
  newer.key.number = 2;
  const SideSecond target{.chunks = {newer}, .removed = {saved.key}};
  EXPECT_EQ(FatesOf({.chunks = {saved}}, target, true).at(0).kind, Fate::Kind::kPresent);
  // Here the backup is the newer one.
  EXPECT_EQ(FatesOf(target, {.chunks = {saved}}, true).at(0).kind, Fate::Kind::kMissing);
  EXPECT_EQ(ListedAndRemoved(target, {.chunks = {saved}}), std::vector<ChunkInfo>({saved}));
}

TEST(RestorePlanTest, AttributesEachReturningEventToItsDeletion) {
  CatalogBuilder builder({{"shop", 1}, 2});
  builder.Add(OnChain(0), {.events = 10, .saved_at = 100, .removed_at = 200}, FileId());
  builder.Add(OnChain(1), {.removed_at = 200}, std::nullopt);  // came and went between two passes
  builder.Add(OnChain(2), {.events = 7, .saved_at = 200, .removed_at = 300}, FileId());
  builder.Add(OnChain(3), {.events = 5, .saved_at = 300}, FileId());
  const Catalog catalog = std::move(builder).Finish();
  const auto undone = [&](const Fate& fate) {
    return DeletionsUndone(catalog, *catalog.Find(OnChain(0)), fate);
  };
  EXPECT_EQ(undone({.kind = Fate::Kind::kMissing}), (EventsByDeletion{{200, 3}, {300, 2}}));
  EXPECT_EQ(undone({Fate::Kind::kPartlyDeleted, ChunkOnChain(2, 7)}), (EventsByDeletion{{200, 3}}));
  EXPECT_EQ(undone({.kind = Fate::Kind::kDeleted}),
            (EventsByDeletion{{200, 3}, {300, 2}, {kLatest, 5}}));
}

}  // namespace
}  // namespace carillon::backup
