// The body of POST /v1/events on a node: its chunks hold exactly the accepted events, each a JSON
// object with a time and a type.
#include <cstddef>
#include <cstdint>

#include "base/check.h"
#include "base/chunk/chunk_codec.h"
#include "base/ingest/native_event.h"
#include "server/ingest/event_cutter.h"

namespace carillon {
namespace {

constexpr std::uint32_t kChunkBytes = 300;

void Try(std::string_view body) {
  const CutRules rules{.terms = {.arrival_ms = 1'700'000'000'123, .max_chunk_bytes = kChunkBytes},
                       .max_future_seconds = 300};
  Lease memory;
  const StatusOr<CutBody> cut = CutIntoChunks(body, rules, &memory);
  if (!cut.ok()) return;
  std::size_t events = 0;
  for (const ChunkToWrite& chunk : cut->chunks) {
    CHECK(Validate(chunk.info.key).ok() && chunk.value.size() <= kChunkBytes);
    const StatusOr<Bytes> lines = DecodeChunkValue(chunk.value.view());
    CHECK(lines.ok() && lines->size() == chunk.info.raw_bytes);
    const std::size_t count = ForEachEvent(*lines, [](std::string_view line) {
      JsonDocument document;
      CHECK(document.Parse(line).ok());
      const JsonValue event = document.root();
      CHECK(CheckNativeEvent(event, NativeFieldsOf(event)).ok());
      CHECK(event["timestamp"].exists() && event["type"].exists());
      return true;
    });
    CHECK(count == chunk.info.events);
    events += count;
  }
  CHECK(events == cut->counts.accepted);
}

}  // namespace
}  // namespace carillon

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  carillon::Try({reinterpret_cast<const char*>(data), size});
  return 0;
}
