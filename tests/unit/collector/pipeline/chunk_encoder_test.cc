#include "collector/pipeline/chunk_encoder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/checksum.h"
#include "base/random.h"
#include "tests/sim/support/simulated_clock.h"

namespace carillon {
namespace {

using ::testing::ElementsAre;
using ::testing::SizeIs;

class ChunkEncoderTest : public ::testing::Test {
 protected:
  ChunkEncoderOptions options() {
    return {.clock = &clock_, .dc = "1", .cell = "cell0", .max_chunk_bytes = 4000};
  }
  static EventsOfChunk EventsOf(const std::vector<std::string>& lines) {
    EventsOfChunk events{.stream = std::make_shared<const StreamName>(
                             StreamName{.tenant = "acme", .bucket = "events", .type = "WEB"}),
                         .epoch = Epoch(7)};
    for (std::size_t i = 0; i < lines.size(); ++i) {
      events.lines += lines[i] + "\n";
      events.covered.push_back({.request = 100 - i, .place = 0});
    }
    return events;
  }

  SimulatedClock clock_{1'700'000'000};
};

TEST_F(ChunkEncoderTest, AChunkSaysWhatItHolds) {
  ChunkEncoder encoder(options());
  const std::vector<NewChunk> chunks = encoder.Encode(EventsOf({"{\"n\":1}", "{\"n\":2}"}));
  ASSERT_THAT(chunks, SizeIs(1));
  const OutboxChunk& chunk = chunks[0].chunk;
  EXPECT_EQ(chunk.tenant, "acme");
  EXPECT_EQ(chunk.bucket, "events");
  EXPECT_EQ(chunk.created, 1'700'000'000u);
  EXPECT_EQ(chunk.info.key,
            (ChunkKey{.epoch = Epoch(7), .dc = "1", .cell = "cell0", .type = "WEB"}));
  EXPECT_EQ(chunk.info.events, 2u);
  EXPECT_EQ(chunk.info.value_bytes, chunks[0].value.size());
  EXPECT_EQ(chunk.info.value_crc, Crc32c(chunks[0].value.view()));
  EXPECT_EQ(*DecodeChunkValue(chunks[0].value.view()), "{\"n\":1}\n{\"n\":2}\n");
  EXPECT_THAT(chunks[0].covered, ElementsAre(CoveredEvent{99, 0}, CoveredEvent{100, 0}));
}

TEST_F(ChunkEncoderTest, LinesThatDoNotFitIntoOneChunkBecomeSeveral) {
  Random random(1);
  std::vector<std::string> lines;
  for (int i = 0; i < 40; ++i) {
    std::string noise;
    while (noise.size() < 500) noise += fmt::format("{:016x}", random.Next());
    lines.push_back(fmt::format("{{\"noise\":\"{}\"}}", noise));
  }
  ChunkEncoder encoder(options());
  std::size_t events = 0;
  const std::vector<NewChunk> chunks = encoder.Encode(EventsOf(lines));
  EXPECT_GT(chunks.size(), 1u);
  for (const NewChunk& chunk : chunks) {
    EXPECT_LE(chunk.value.size(), 4000u);
    EXPECT_EQ(chunk.covered.size(), chunk.chunk.info.events);
    EXPECT_EQ(chunk.covered.back().request, 100 - events);
    events += chunk.covered.size();
  }
  EXPECT_EQ(events, lines.size());
}

TEST_F(ChunkEncoderTest, SmallChunksAreEncodedWithADictionaryOnceItIsStored) {
  ChunkEncoderOptions with = options();
  with.dictionaries.emplace();
  with.dictionaries->store = [](const ChunkKey&, const Bytes&) { return OkStatus(); };
  ChunkEncoder encoder(with);
  std::vector<NewChunk> chunks;
  for (std::uint32_t i = 0; encoder.stats().chunks == 0; ++i) {
    chunks = encoder.Encode(EventsOf(
        {fmt::format(R"({{"n":{},"user":"{:08x}","page":"/index.html","agent":"Mozilla/5.0 X11 )"
                     R"(Linux","tags":["small","sparse"],"referrer":"https://example.org/"}})",
                     i, i * 2654435761u)}));
  }
  EXPECT_NE(DictionaryIdOf(chunks[0].value.view()), 0u);
  EXPECT_EQ(encoder.stats().dictionaries, 1u);
  EXPECT_EQ(encoder.stats().events, 1u);
}

}  // namespace
}  // namespace carillon
