#include "tools/load/stored_before.h"

#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/chunk/chunk_codec.h"
#include "base/model/restore_mark.h"
#include "base/random.h"

namespace carillon {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr std::uint64_t kSource = 7;

struct Event {
  std::uint64_t epoch = 0;
  std::string text;
  std::string type = "WEB";
};

// A bucket that packs every `cut` events of a load and second into a chunk.
class StoredBeforeTest : public ::testing::Test {
 protected:
  // Loads `events` and returns the texts of those that were passed on, as epoch:text.
  std::vector<std::string> Load(const std::vector<Event>& events, std::size_t cut = 2) {
    std::vector<std::string> passed;
    std::size_t restored = 0;
    std::size_t confirmed = 0;
    std::map<std::pair<std::uint64_t, std::string>, std::vector<std::pair<EventOrigin, Bytes>>>
        open;
    StoredBefore before(
        {.source = kSource}, [this](EpochRange range) { return List(range); }, /*read=*/nullptr,
        [&](const EventPlace& /*place*/, std::uint64_t number, ByteSpan lines) {
          restored += Restore(number, lines);
          return OkStatus();
        },
        [&](const EventPlace& /*place*/, const ChunkInfo& chunk,
            const std::vector<std::uint64_t>& removed, ByteSpan lines) {
          EXPECT_EQ(lines, lines_[chunk.key.number]);
          confirmed += chunk.events;
          confirmed_removals_.insert(confirmed_removals_.end(), removed.begin(), removed.end());
          return OkStatus();
        },
        [&](const EventOrigin& origin, const EventPlace& place, std::string_view text) {
          passed.push_back(fmt::format("{}:{}", place.epoch, text));
          open[{place.epoch.value(), std::string(place.type)}].emplace_back(origin,
                                                                            Bytes(text) + '\n');
          return OkStatus();
        });
    for (std::size_t i = 0; i < events.size(); ++i) {
      const Event& event = events[i];
      EXPECT_TRUE(before.Add(i, {Epoch{event.epoch}, event.type, ""}, event.text).ok());
    }
    EXPECT_TRUE(before.Flush().ok());
    EXPECT_EQ(before.events() + restored + passed.size(), events.size());
    if (restored == 0) {
      EXPECT_EQ(confirmed, before.events());
    }
    for (const auto& [place, lines] : open) Store(place.first, place.second, lines, cut);
    return passed;
  }

  void Store(std::uint64_t epoch, const std::string& type,
             const std::vector<std::pair<EventOrigin, Bytes>>& lines, std::size_t cut) {
    for (std::size_t begin = 0, end = 0; begin < lines.size(); begin = end) {
      Bytes chunk;
      const std::uint64_t run = lines[begin].first.run;
      while (end < std::min(lines.size(), begin + cut) && lines[end].first.run == run) {
        chunk += lines[end++].second;
      }
      const std::uint64_t number = ChunkNumberOf(lines[begin].first, chunk);
      lines_[number] = chunk;
      chunks_.push_back(
          {.key =
               {.epoch = Epoch{epoch}, .dc = "1", .cell = "cell0", .type = type, .number = number},
           .events = end - begin,
           .raw_bytes = chunk.size()});
    }
  }

  // How many events come back.
  std::size_t Restore(std::uint64_t number, ByteSpan lines) {
    for (ChunkInfo& chunk : chunks_) {
      if (chunk.key.number != number) continue;
      const std::size_t events = ForEachEvent(lines, [](std::string_view) { return true; });
      chunk.key.number = NextChunkNumber(number);
      lines_[chunk.key.number] = lines;
      return events - std::exchange(chunk.events, events);
    }
    return 0;
  }

  // As RemoveEvents does.
  void Remove(const std::function<bool(std::string_view)>& goes) {
    std::erase_if(chunks_, [&](ChunkInfo& chunk) {
      Bytes rest;
      std::size_t events = 0;
      ForEachEvent(lines_[chunk.key.number], [&](std::string_view event) {
        if (goes(event)) return true;
        rest += std::string(event) + '\n';
        ++events;
        return true;
      });
      if (events < chunk.events) chunk.key.number = NextChunkNumber(chunk.key.number);
      chunk.events = events;
      lines_[chunk.key.number] = rest;
      return events == 0;
    });
  }

  std::size_t Stored() const {
    std::size_t events = 0;
    for (const ChunkInfo& chunk : chunks_) events += chunk.events;
    return events;
  }

  // At most three seconds a page.
  SecondsPage List(EpochRange range) {
    ++lists_;
    std::map<Epoch, Second> seconds;
    for (const ChunkInfo& chunk : chunks_) {
      if (chunk.key.epoch < range.first || chunk.key.epoch >= range.limit) continue;
      Second& second = seconds[chunk.key.epoch];
      second.epoch = chunk.key.epoch;
      second.chunks.push_back(chunk);
    }
    SecondsPage page;
    page.removed = removed_;
    for (auto& [epoch, second] : seconds) {
      if (page.seconds.size() == 3) {
        page.next_from = epoch;
        break;
      }
      page.seconds.push_back(std::move(second));
    }
    return page;
  }

  std::vector<ChunkInfo> chunks_;
  std::map<std::uint64_t, Bytes> lines_;  // of chunks, by their numbers
  std::vector<ChunkKey> removed_;
  std::vector<std::uint64_t> confirmed_removals_;
  int lists_ = 0;
};

TEST_F(StoredBeforeTest, ASuccessorIsCommittedAgainWithItsPredecessorsRemovalAndItsMark) {
  Load({{1, "a"}, {1, "b"}});
  ChunkKey& key = chunks_.at(0).key;
  const ChunkKey predecessor = key;
  ChunkKey unrelated = key;
  unrelated.type = "API";
  key.number = NextChunkNumber(key.number);
  lines_[key.number] = lines_[predecessor.number];
  removed_ = {unrelated, predecessor, RestoreMarkOf(key)};
  EXPECT_THAT(Load({{1, "a"}, {1, "b"}}), IsEmpty());
  EXPECT_THAT(confirmed_removals_, ElementsAre(predecessor.number, removed_.back().number));
}

TEST_F(StoredBeforeTest, PassesOnWhatIsNew) {
  EXPECT_THAT(Load({{1, "a"}, {1, "b"}, {2, "c"}}), ElementsAre("1:a", "1:b", "2:c"));
  EXPECT_THAT(Load({{1, "a"}, {1, "b"}, {2, "c"}}), IsEmpty());
}

TEST_F(StoredBeforeTest, PassesOnWhatAFileHasGrownBy) {
  Load({{1, "a"}, {2, "b"}, {2, "c"}, {2, "d"}});
  EXPECT_THAT(Load({{1, "a"}, {2, "b"}, {2, "c"}, {2, "d"}, {2, "e"}, {3, "f"}}),
              ElementsAre("2:e", "3:f"));
  EXPECT_THAT(Load({{1, "a"}, {2, "b"}, {2, "c"}, {2, "d"}, {2, "e"}, {3, "f"}, {3, "g"}}),
              ElementsAre("3:g"));
}

TEST_F(StoredBeforeTest, EqualLinesOfOneSecondAreDifferentEvents) {
  EXPECT_THAT(Load({{1, "a"}, {1, "a"}, {1, "a"}}), ElementsAre("1:a", "1:a", "1:a"));
  EXPECT_THAT(Load({{1, "a"}, {1, "a"}, {1, "a"}, {1, "a"}}), ElementsAre("1:a"));
}

TEST_F(StoredBeforeTest, TypesAreToldApart) {
  Load({{1, "a", "WEB"}, {1, "b", "API"}});
  EXPECT_THAT(Load({{1, "a", "API"}, {1, "b", "API"}}), ElementsAre("1:a"));
}

TEST_F(StoredBeforeTest, LinesThatWereChangedAreNew) {
  Load({{1, "a"}, {1, "b"}, {1, "c"}, {1, "d"}});
  EXPECT_THAT(Load({{1, "a"}, {1, "X"}, {1, "c"}, {1, "d"}}), ElementsAre("1:a", "1:X"));
}

TEST_F(StoredBeforeTest, AShorterFilePassesOnWhatItHeldBack) {
  Load({{1, "a"}, {1, "b"}, {1, "c"}}, 3);
  EXPECT_THAT(Load({{1, "a"}, {1, "b"}}), ElementsAre("1:a", "1:b"));
}

TEST_F(StoredBeforeTest, AsksForWideRanges) {
  std::vector<Event> forward;
  for (std::uint64_t i = 0; i < 10'000; ++i) forward.push_back({1'000'000 + i * 7, "a"});
  Load(forward);
  EXPECT_EQ(lists_, 1);
  chunks_.clear();
  lists_ = 0;
  const std::vector<Event> back(forward.rbegin(), forward.rend());
  Load(back);
  EXPECT_LE(lists_, 20);
}

TEST_F(StoredBeforeTest, MakesChunksWholeAgain) {
  const std::vector<Event> events = {{1, "a"}, {1, "b"}, {1, "c"}, {1, "d"}, {1, "b"}};
  Load(events, 3);
  Remove([](std::string_view event) { return event == "b"; });
  ASSERT_EQ(Stored(), 3u);
  for (int load = 0; load < 2; ++load) {
    EXPECT_THAT(Load(events), IsEmpty());
    EXPECT_EQ(Stored(), 5u);
  }
}

// However a file grows, and whatever is removed between its loads.
TEST_F(StoredBeforeTest, AnyRemovalsStoreEachEventOnce) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    Random random(seed);
    chunks_.clear();
    std::vector<Event> events;
    for (int round = 0; round < 8; ++round) {
      for (std::uint64_t i = random.Below(12); i > 0; --i) {
        events.push_back({100 + random.Below(3), fmt::format("{}", events.size())});
      }
      Load(events, 1 + random.Below(6));
      ASSERT_EQ(Stored(), events.size()) << "seed " << seed << ", round " << round;
      const char digit = static_cast<char>('0' + random.Below(10));
      Remove([&](std::string_view event) { return event.back() == digit; });
    }
  }
}

// Cut anywhere, in any order of seconds, with what another cut left: each event once.
TEST_F(StoredBeforeTest, AnyInterruptionsStoreEachEventOnce) {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    Random random(seed);
    chunks_.clear();
    std::vector<Event> events;
    for (std::size_t i = 0; i < 60; ++i) {
      events.push_back({100 + random.Below(8), std::string(1 + random.Below(3), 'x'),
                        random.Below(3) == 0 ? "API" : "WEB"});
    }
    std::size_t passed = 0;
    std::size_t until = 0;
    while (until < events.size()) {
      until = std::min<std::size_t>(events.size(), until + random.Below(30));
      const auto end = events.begin() + static_cast<std::ptrdiff_t>(until);
      passed += Load({events.begin(), end}, 1 + random.Below(9)).size();
    }
    ASSERT_EQ(passed, events.size()) << "seed " << seed;
  }
}

}  // namespace
}  // namespace carillon
