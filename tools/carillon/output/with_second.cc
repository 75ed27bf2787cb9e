#include "tools/carillon/output/with_second.h"

#include <simdjson.h>

#include "base/chunk/chunk_codec.h"
#include "base/model/event_name.h"
#include "tools/load/long_numbers.h"

namespace carillon {

struct WithSecond::Parser {
  simdjson::dom::parser json;
  std::string blanked;

  // False: `event` is no object.
  bool Parse(std::string_view event, simdjson::dom::object* object) {
    if (json.parse(event.data(), event.size()).get(*object) == simdjson::SUCCESS) return true;
    return BlankLongNumbers(event, &blanked) &&
           json.parse(blanked.data(), blanked.size()).get(*object) == simdjson::SUCCESS;
  }
};

WithSecond::WithSecond() : parser_(std::make_unique<Parser>()) {}
WithSecond::~WithSecond() = default;

Bytes WithSecond::AddTo(const ChunkKey& key, ByteSpan events) {
  Bytes out;
  out.reserve(events.size() + events.size() / 4);
  ForEachEvent(events, [&](std::string_view event) {
    Append(key, event, &out);
    out.push_back('\n');
    return true;
  });
  return out;
}

void WithSecond::Append(const ChunkKey& key, std::string_view event, Bytes* out) {
  simdjson::dom::object object;
  const std::size_t brace = event.find('{');
  if (brace == std::string_view::npos || !parser_->Parse(event, &object)) {
    out->append(event);
    return;
  }
  const auto lacks = [&](std::string_view name) {
    return object.at_key(name).error() == simdjson::NO_SUCH_FIELD;
  };
  // Names of a key need no escaping.
  std::string added;
  if (lacks("_second")) added += fmt::format("\"_second\":{},", key.epoch);
  if (lacks("type")) added += fmt::format("\"type\":\"{}\",", TextOfName(key.type));
  if (lacks("subtype") && !key.subtype.empty()) {
    added += fmt::format("\"subtype\":\"{}\",", TextOfName(key.subtype));
  }
  if (object.size() == 0 && !added.empty()) added.pop_back();
  out->append("{").append(added).append(event.substr(brace + 1));
}

}  // namespace carillon
