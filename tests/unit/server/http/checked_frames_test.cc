#include "server/http/checked_frames.h"

#include <algorithm>
#include <memory>

#include <absl/strings/str_replace.h>
#include <gtest/gtest.h>

#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "base/chunk/chunk_writes.h"
#include "query/events/event_lines.h"
#include "server/local/local_store.h"
#include "tests/unit/server/http/http_fixture.h"

namespace carillon {
namespace {

TEST(CheckedFrames, ACheckHoldsOnlyForItsOwnKeyAndBytes) {
  const auto id_of = [](std::string_view key, ByteSpan value) {
    return CheckedFrames::IdOf(key, value, Crc32c(value));
  };
  const auto frames = std::make_unique<CheckedFrames>();
  const Bytes value = EncodeChunkValue("{\"n\":1}\n");
  const std::uint64_t id = id_of("100:1:c:WEB::chunk0", value);
  EXPECT_FALSE(frames->Contains(id));

  frames->AddChecked(id, value, 1);
  EXPECT_TRUE(frames->Contains(id));
  EXPECT_EQ(frames->FindCount(id), 1U);
  EXPECT_FALSE(frames->Contains(id_of("100:1:c:WEB::chunk1", value)));
  EXPECT_FALSE(frames->Contains(id_of("100:1:c:WEB::chunk0", EncodeChunkValue("{\"n\":2}"))));
}

class CheckedChunksTest : public HttpTest {
 protected:
  LocalStore Local() const { return {core_->node(), &core_->clock()}; }

  // Sends `body` for a second of its own, and returns whether that second's chunk is checked.
  bool IsCheckedAfter(std::string_view method, std::string_view path, std::string_view body) {
    const std::uint64_t epoch = --epoch_;
    const auto fill = [epoch](std::string_view text) {
      return absl::StrReplaceAll(std::string(text), {{"EPOCH", std::to_string(epoch)}});
    };
    RawClient client(port());
    const RawClient::Response response = client.Ask(method, fill(path), fill(body));
    EXPECT_EQ(response.status, 200) << response.body;
    const ChunkInfo chunk = ChunkOf(epoch);
    const Bytes value = client.Ask("GET", "/v1/chunks/" + ToString(chunk.key)).body;
    const Bytes lines = DecodeChunkValue(value).value();
    EXPECT_EQ(chunk.is_checked, !CheckedLines(lines)) << lines;
    EXPECT_EQ(std::ranges::count(lines, '\n'), chunk.events) << lines;
    return chunk.is_checked;
  }

  ChunkInfo ChunkOf(std::uint64_t epoch) const {
    const auto page = Local().ListSeconds("events", EpochsFrom(epoch, epoch + 1), {});
    return page.value().seconds.at(0).chunks.at(0);
  }

  Bytes Read(std::string_view query) const {
    const std::string target =
        fmt::format("/v1/events?compress=1&from={}&to={}{}", epoch_, epoch_ + 1, query);
    return RawClient(port()).Ask("GET", target, {}, "Accept-Encoding: zstd\r\n").body;
  }

  std::uint64_t epoch_ = now() - 100;
};

TEST_F(CheckedChunksTest, EachRouteThatParsesEventsMarksOnlyPlainLines) {
  for (const auto& [method, path] : {std::pair("PUT", "/v1/writers/web7/EPOCH"),
                                     {"PUT", "/v1/chunks/EPOCH:1:c:WEB::chunk5000000000?commit=1"},
                                     {"POST", "/v1/events"}}) {
    SCOPED_TRACE(path);
    EXPECT_TRUE(IsCheckedAfter(method, path, "{\"timestamp\":EPOCH}\n{\"timestamp\":EPOCH}\n"));
    EXPECT_TRUE(IsCheckedAfter(method, path, "\xef\xbb\xbf{\"timestamp\":EPOCH}\r\n\r\n"));
    EXPECT_TRUE(IsCheckedAfter(method, path, R"({"timestamp":EPOCH,"a":"\u2028\r"})"));
    EXPECT_FALSE(IsCheckedAfter(method, path, "{\"timestamp\":EPOCH,\"a\":\"\u2028\"}"));
    IsCheckedAfter(method, path, "{\"timestamp\":\rEPOCH}");
  }
}

TEST_F(CheckedChunksTest, TheCommitOfAClientIsNotChecked) {
  Store(epoch_, 0, "{\"n\":1}\n");
  EXPECT_FALSE(ChunkOf(epoch_).is_checked);
}

// A reader that opened this value would quote it, and end its line.
TEST_F(CheckedChunksTest, NoReaderOpensACheckedChunk) {
  const Bytes value = EncodeChunkValue("no object");
  for (const char* query : {"", "&complete=1"}) {
    for (const bool is_checked : {false, true}) {
      const ChunkKey key = *ParseChunkKey(Key(--epoch_, 0));
      ChunkInfo chunk = MakeChunkToWrite(key, SharedBytes(value), 1, 9).info;
      chunk.is_checked = is_checked;
      ASSERT_TRUE(Local().PutChunk("events", key, value).ok());
      const Commit commit{.bucket = "events", .epoch = key.epoch, .dc = key.dc, .chunks = {chunk}};
      ASSERT_TRUE(Local().CommitSecond(commit).ok());
      const Bytes body = Read(query);
      ASSERT_FALSE(body.empty());
      EXPECT_EQ(body.contains(value), is_checked) << query;
    }
  }
}

}  // namespace
}  // namespace carillon
