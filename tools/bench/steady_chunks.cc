#include "tools/bench/steady_chunks.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "base/ingest/json_document.h"
#include "base/process/process_usage.h"
#include "base/random.h"
#include "tools/bench/steady_bench.h"

namespace carillon {
namespace {

constexpr std::uint64_t kMaxPreparedBytes = 125'000'000;
constexpr std::uint64_t kMaxPreparedSeconds = 60;

// A request to a web service: about 1 KB, with 35 fields in objects up to three deep. The fields of
// a user or a host repeat with it, and only the ids, the item, and the timings are new in each
// event.
void AppendSteadyEvent(Random* random, Bytes* lines) {
  const std::uint64_t page = random->Below(20);
  const std::uint64_t ms = random->Below(1000);
  const std::uint64_t user = random->Below(random->Below(50'000) + 1);
  const std::uint64_t item = random->Below(100'000);
  const std::uint64_t host = random->Below(40);
  *lines += fmt::format(
      R"({{"page":"p{0}","ms":{1},"trace":"{2:016x}{3:016x}","request":{{"method":"GET",)"
      R"("url":"https://shop.example.com/p{0}/items/{4}?source=search","protocol":"HTTP/2",)"
      R"("headers":{{"accept":"text/html,application/xhtml+xml,application/xml;q=0.9",)"
      R"("accept_encoding":"gzip, deflate, br","user_agent":"Mozilla/5.0 (X11; Linux x86_64) )"
      R"(AppleWebKit/537.36 Chrome/{5}.0.0.0 Safari/537.36"}}}},)",
      page, ms, random->Next(), random->Next(), item, 110 + (user % 8));
  *lines +=
      fmt::format(R"("customer":{{"id":{0},"login":"user{0}","is_admin":false,"plan":"plan{1}",)"
                  R"("profile":{{"url":"https://shop.example.com/users/user{0}","locale":"en_US",)"
                  R"("country":"C{2}"}}}},)",
                  user, user % 3, user % 30);
  *lines +=
      fmt::format(R"("span":{{"id":"{:016x}","parent":"{:016x}","request":"{:016x}{:016x}"}},)",
                  random->Next(), random->Next(), random->Next(), random->Next());
  *lines += fmt::format(
      R"("response":{{"status":{0},"bytes":{1},"content_type":"text/html; charset=utf-8",)"
      R"("cache":{{"is_hit":{2},"control":"private, max-age=0, must-revalidate"}},)"
      R"("timings":{{"database_ms":{3},"render_ms":{4}}}}},)",
      ms < 990 ? 200 : 503, 2000 + (item % 50'000), ms < 300, ms / 2, ms / 4);
  *lines += fmt::format(
      R"("server":{{"host":"web{0}.example.com","zone":"zone{1}","environment":"production",)"
      R"("service":{{"name":"storefront","version":"4.12.0","runtime":"python3.11"}},)"
      R"("pod":{{"namespace":"shop","name":"storefront-{0}","image":"shop/storefront:4.12.0"}}}}}})"
      "\n",
      host, host % 3);
}

// An event of the main job: a request with six calls and a state that does not compress. It has
// about 10 KB, and compresses about five times, so that 28 MB hold 15,000 of them.
void AppendLargeEvent(Random* random, Bytes* lines) {
  AppendSteadyEvent(random, lines);
  lines->resize(lines->size() - 2);  // opens the object again
  for (int call = 0; call < 6; ++call) {
    *lines += fmt::format(R"(,"call{}":)", call);
    AppendSteadyEvent(random, lines);
    lines->pop_back();
  }
  *lines += R"(,"state":")";
  for (int word = 0; word < 140; ++word) *lines += fmt::format("{:016x}", random->Next());
  *lines += "\"}\n";
}

struct SteadyShape {
  void (*append)(Random*, Bytes*);
  std::uint64_t max_value_bytes;  // of one compressed event
};

// How many events compress to about `bytes`. The size is approached from below.
std::uint64_t EventsOfChunk(std::uint64_t bytes, const SteadyShape& shape) {
  Random random(1);
  Bytes lines;
  std::uint64_t events = 0;
  for (std::uint64_t size = 0; size < bytes; size = EncodeChunkValue(lines).size()) {
    for (std::uint64_t n = ((bytes - size) / shape.max_value_bytes) + 1; n > 0; --n) {
      shape.append(&random, &lines);
      ++events;
    }
  }
  return events;
}

}  // namespace

SteadyChunks::SteadyChunks(const SteadyOptions& options) {
  const SteadyShape shape = options.beside.empty() || options.loggers > 0
                                ? SteadyShape{AppendSteadyEvent, 150}
                                : SteadyShape{AppendLargeEvent, 3000};
  const std::uint64_t events = EventsOfChunk(
      std::max<std::uint64_t>(options.bytes_per_second / options.chunks_per_second(), 1), shape);
  const std::uint64_t seconds =
      std::clamp<std::uint64_t>(kMaxPreparedBytes / options.bytes_per_second, 1,
                                std::min(options.seconds, kMaxPreparedSeconds));
  Random random(1);
  Bytes lines;
  chunks_.resize(seconds * kSteadyChunksPerSecond);
  for (Chunk& chunk : chunks_) {
    lines.clear();
    for (std::uint64_t n = 0; n < events; ++n) shape.append(&random, &lines);
    chunk.value = SharedBytes(EncodeChunkValue(lines));
    chunk.info = {.events = events,
                  .raw_bytes = lines.size(),
                  .value_bytes = static_cast<std::uint32_t>(chunk.value.size()),
                  .value_crc = Crc32c(chunk.value.view())};
  }
}

// The types go round all chunks at equal distances.
const SteadyChunks::Chunk& SteadyChunks::At(std::uint64_t second, std::uint64_t place) const {
  const std::uint64_t distance = chunks_.size() / kSteadyChunksPerSecond * kSteadySubtypes;
  const std::uint64_t first = (place / kSteadySubtypes * distance) + (second * kSteadySubtypes);
  return chunks_[(first + (place % kSteadySubtypes)) % chunks_.size()];
}

std::vector<SharedBytes> SteadyChunks::Fill(std::uint64_t second, Commit* commit) const {
  std::vector<SharedBytes> values;
  for (ChunkInfo& listed : commit->chunks) {
    const Chunk& chunk = At(second, values.size());
    ChunkKey key = std::move(listed.key);
    listed = chunk.info;
    listed.key = std::move(key);
    values.push_back(chunk.value);
  }
  return values;
}

StatusOr<double> SteadyChunks::MeasureParse(std::uint64_t chunks_per_second) const {
  const double before = OwnCpuSeconds();
  JsonDocument document;
  Status parsed;
  for (const Chunk& chunk : chunks_) {
    ASSIGN_OR_RETURN(const Bytes lines, DecodeChunkValue(chunk.value.view()));
    ForEachEvent(lines, [&](std::string_view event) {
      parsed.Update(document.Parse(event));
      return parsed.ok();
    });
  }
  RETURN_IF_ERROR(parsed);
  return (OwnCpuSeconds() - before) * static_cast<double>(chunks_per_second) /
         static_cast<double>(chunks_.size());
}

}  // namespace carillon
