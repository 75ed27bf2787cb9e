// The large samples from which a DictionaryMaker trains its later dictionaries.
#include <atomic>
#include <map>
#include <mutex>
#include <string>
#include <utility>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/chunk/dictionary_maker.h"
#include "base/random.h"

namespace carillon {
namespace {

ChunkKey SampledPlace(int number) {
  return {Epoch(0), "1", "cell0", "WEB", fmt::format("b{}", number), 0};
}

// Events with one of `templates` messages, which all occur equally often.
std::string LogChunk(Random* random, int events, std::uint64_t templates) {
  std::string lines;
  for (int i = 0; i < events; ++i) {
    Random words(random->Below(templates));
    lines += fmt::format(R"({{"level":"info","service":"checkout","region":"eu-central-1",)"
                         R"("logger":"com.example.shop.checkout.OrderService","trace":"{:x}{:x}",)"
                         R"("message":"{:x} {:x}"}})"
                         "\n",
                         random->Next(), random->Next(), words.Next() >> 32, words.Next() >> 32);
  }
  return lines;
}

// Drives a maker whose places get logs with too many messages for a small sample.
class LargeSampleTest : public testing::Test {
 protected:
  static constexpr std::uint64_t kTemplates = 150;

  DictionaryStore Calls() {
    return {.find = [this](const ChunkKey& place) { return Find(place); },
            .store = [this](const ChunkKey& key, const Bytes& bytes) { return Store(key, bytes); },
            .is_active = [this](const ChunkKey& key) { return key.number != retired_; }};
  }
  DictionaryStore::Dictionaries Find(const ChunkKey& place) {
    ++finds_;
    const std::lock_guard lock(mutex_);
    return stored_[place.subtype];
  }
  Status Store(const ChunkKey& key, const Bytes& bytes) {
    const std::lock_guard lock(mutex_);
    stored_[key.subtype].push_back(*Dictionary::Load(bytes));
    return OkStatus();
  }
  void Feed(const ChunkKey& place, std::size_t bytes) {
    for (std::size_t fed = 0; fed < bytes;) {
      const std::string chunk = LogChunk(&random_, 2, kTemplates);
      fed += chunk.size();
      maker_.Choose(place, chunk);
    }
  }
  // Returns once the maker's thread has finished all earlier work: a new place waits behind it.
  void Drain() {
    const ChunkKey place = SampledPlace(--unused_place_);
    maker_.Choose(place, std::string(DictionaryMaker::kLookBytes, 'x') + '\n');
    maker_.Choose(place, "x\n");
  }
  std::uint32_t IdOf(const ChunkKey& place) {
    Drain();
    const auto dictionary = maker_.Choose(place, LogChunk(&random_, 1, kTemplates));
    return dictionary ? dictionary->id() : 0;
  }
  // Trains the first dictionary of `place`, and passes the rest that follows it.
  std::uint32_t Prepare(const ChunkKey& place) {
    Feed(place, DictionaryTrainer::kSampleBytes);
    const std::uint32_t id = IdOf(place);
    const std::string filler = std::string(kMaxRawBytesWithDictionary - 1, 'x') + '\n';
    for (std::uint64_t fed = 0; fed < DictionaryMaker::kRefineBytes; fed += filler.size()) {
      maker_.Choose(place, filler);
    }
    return id;
  }

  const ChunkKey place_ = SampledPlace(0);
  Random random_{14};
  int unused_place_ = 0;
  std::mutex mutex_;
  std::map<std::string, DictionaryStore::Dictionaries> stored_;  // by bucket
  std::atomic<int> finds_ = 0;
  std::atomic<std::uint64_t> retired_ = 0;
  DictionaryMaker maker_{Calls(), {.waits = true}};
};

TEST_F(LargeSampleTest, ReplacesTheFirstDictionaryWithoutDelayingIt) {
  const std::uint32_t first = Prepare(place_);
  ASSERT_NE(first, 0u);
  Feed(place_, DictionaryTrainer::kLargeSampleBytes / 2);
  EXPECT_EQ(IdOf(place_), first);
  Feed(place_, DictionaryTrainer::kLargeSampleBytes / 2);
  EXPECT_THAT(IdOf(place_), testing::Not(testing::AnyOf(first, 0u)));
}

TEST_F(LargeSampleTest, AddsNoDictionaryForASmallGainIfThePlaceHasMany) {
  const std::uint32_t first = Prepare(place_);
  for (std::size_t i = 1; i < DictionaryMaker::kFewDictionaries; ++i) {
    ASSERT_TRUE(Store(place_, Find(place_).front()->bytes()).ok());
  }
  Feed(place_, DictionaryTrainer::kLargeSampleBytes);
  EXPECT_EQ(IdOf(place_), first);
}

TEST_F(LargeSampleTest, IsDroppedWhenADeletionRetiresTheDictionary) {
  const std::uint32_t first = Prepare(place_);
  Feed(place_, DictionaryTrainer::kLargeSampleBytes / 2);
  retired_ = first;
  Feed(place_, DictionaryTrainer::kLargeSampleBytes / 2);
  Drain();
  EXPECT_EQ(Find(place_).size(), 1u);
}

TEST_F(LargeSampleTest, IsSmallWhileTooManyOthersAreLarge) {
  for (int i = 0; std::cmp_less_equal(i, DictionaryMaker::kMaxLargeSamples); ++i) {
    ASSERT_NE(Prepare(SampledPlace(i)), 0u);
    const int before = finds_;
    Feed(SampledPlace(i), DictionaryTrainer::kSampleBytes);
    Drain();  // looks once itself
    const bool has_trained = finds_ - before > 1;
    EXPECT_EQ(has_trained, std::cmp_equal(i, DictionaryMaker::kMaxLargeSamples)) << i;
  }
}

}  // namespace
}  // namespace carillon
