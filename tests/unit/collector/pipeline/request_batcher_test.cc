#include "collector/pipeline/request_batcher.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace carillon {
namespace {

using std::chrono_literals::operator""s;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

class RequestBatcherTest : public ::testing::Test {
 protected:
  // One event an id; "" has none. Returns the events that were dropped.
  std::vector<CoveredEvent> Add(std::uint64_t number, const std::vector<std::string>& ids,
                                std::vector<EventFate> fates = {}) {
    IntakeRequest request{.tenant = "acme", .deduplicate_seconds = 3600};
    for (const std::string& id : ids) {
      request.events.push_back({.bucket = "events", .type = "WEB", .id = id, .json = "{}"});
    }
    const KeptRequest kept{.number = number,
                           .events = ids.size(),
                           .claims = ClaimsOf(request),
                           .fates = std::move(fates)};
    std::vector<EventsOfChunk> closed;
    std::vector<CoveredEvent> dropped;
    batcher_.Add(kept, request, {.now = now_}, &closed, &dropped);
    return dropped;
  }
  // The events of all batches since the last call.
  std::vector<CoveredEvent> TakeBatched() {
    std::vector<EventsOfChunk> closed;
    batches_.CloseAll(&closed);
    return closed.empty() ? std::vector<CoveredEvent>() : closed[0].covered;
  }

  const Instant now_ = Instant(1000s);
  ChunkBatcher batches_{{}};
  RequestBatcher batcher_{&batches_};
};

TEST_F(RequestBatcherTest, ObeysTheVerdictsThatComeWithARequest) {
  EXPECT_THAT(Add(1, {"", "", ""}, {EventFate::kStored, EventFate::kDropped, EventFate::kCovered}),
              ElementsAre(CoveredEvent{1, 1}));
  EXPECT_THAT(TakeBatched(), ElementsAre(CoveredEvent{1, 0}));
  EXPECT_EQ(batcher_.repeats(), 0u);
}

TEST_F(RequestBatcherTest, ARepeatIsDroppedOnceTheFirstIsOnTheDisk) {
  EXPECT_THAT(Add(1, {"a", "b"}), IsEmpty());
  EXPECT_THAT(Add(2, {"a"}), IsEmpty());
  const std::vector<CoveredEvent> chunk = TakeBatched();
  EXPECT_THAT(chunk, ElementsAre(CoveredEvent{1, 0}, CoveredEvent{1, 1}));
  std::vector<CoveredEvent> dropped;
  batcher_.HandleWritten(chunk, now_, &dropped);
  EXPECT_THAT(dropped, ElementsAre(CoveredEvent{2, 0}));
  EXPECT_THAT(Add(3, {"b"}), ElementsAre(CoveredEvent{3, 0}));
  EXPECT_EQ(batcher_.repeats(), 2u);
}

TEST_F(RequestBatcherTest, KnowsTheIdsThatAnEarlierProcessHasStored) {
  batcher_.AddStored({HashOfEventId("acme", "a")}, now_ - 60s);
  EXPECT_THAT(Add(1, {"a", "b"}), ElementsAre(CoveredEvent{1, 0}));
  EXPECT_THAT(TakeBatched(), ElementsAre(CoveredEvent{1, 1}));
}

}  // namespace
}  // namespace carillon
