// Values that Riak's clients put: whatever they are, they become valid events that can be read
// back.
#include <cstddef>
#include <cstdint>

#include <simdjson.h>

#include "base/check.h"
#include "tools/riak/sereal.h"
#include "tools/riak/values.h"

using namespace carillon;  // NOLINT: the function below must be global

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const riak::Content content{.value = Bytes(reinterpret_cast<const char*>(data), size)};
  if (const auto json = riak::SerealToJson(content.value); json.ok()) {
    simdjson::dom::parser parser;
    CHECK(parser.parse(*json).error() == simdjson::SUCCESS);
  } else {
    CHECK(json.status().code() == StatusCode::kInvalidArgument);
  }
  CHECK(riak::LooksLikeSereal(riak::EventsToSereal(content.value)));  // a chunk may hold any lines
  const StatusOr<riak::Events> events = riak::EventsOfContent(content, true);
  if (!events.ok()) return 0;
  const riak::Content back = riak::ContentOfEvents(events->lines, false);
  if (events->why_wrapped.empty()) {
    CHECK(riak::IsRepeatedPut(events->lines, back, riak::EventsOfContent(back, false)->lines));
  } else {
    CHECK(back == content);
  }
  return 0;
}
