#include "feed/services/exports/key_fields.h"

#include <array>
#include <optional>
#include <string_view>

#include <simdjson.h>

#include "base/chunk/chunk_codec.h"
#include "base/model/event_name.h"
#include "base/time/event_time.h"

namespace carillon {
namespace {

struct KeyPart {
  std::string_view label;
  std::string_view name;  // as in the key
  bool is_needed = true;
  bool is_found = false;  // in the current event
  bool is_lost = false;
};
using KeyParts = std::array<KeyPart, 5>;  // the first is the second

// A time without a zone may be local, and a writer may file an event a little later.
bool IsAboutSecond(std::string_view text, Epoch epoch) {
  std::optional<std::int64_t> time = TimeOfAnyUnit(text);
  if (!time) time = TimeOfText(text);
  return time && std::abs(*time / kSecondUs - static_cast<std::int64_t>(epoch.value())) <=
                     kDayUs / kSecondUs;
}

void FindKeyParts(simdjson::dom::object fields, Epoch epoch, int levels, KeyParts* parts) {
  for (const auto& field : fields) {
    simdjson::dom::object inner;
    if (field.value.get(inner) == simdjson::SUCCESS) {
      if (levels > 0) FindKeyParts(inner, epoch, levels - 1, parts);
      continue;
    }
    if (field.value.is_array()) continue;
    std::string_view text;
    std::string printed;
    if (field.value.get(text) != simdjson::SUCCESS) text = printed = simdjson::minify(field.value);
    KeyPart& second = parts->front();
    second.is_found = second.is_found || IsAboutSecond(text, epoch);
    std::string name;
    AppendName(text, &name);
    for (KeyPart& part : *parts)
      part.is_found = part.is_found || (!name.empty() && name == part.name);
  }
}

}  // namespace

std::vector<std::string> PartsOnlyInKey(const ChunkKey& key, ByteSpan events) {
  KeyParts parts = {{{.label = "second", .name = {}},
                     {.label = "dc", .name = key.dc, .is_needed = key.dc != "1"},
                     {.label = "cell", .name = key.cell, .is_needed = key.cell != "cell0"},
                     {.label = "type", .name = key.type},
                     {.label = "subtype", .name = key.subtype, .is_needed = !key.subtype.empty()}}};
  simdjson::dom::parser parser;
  const auto examine = [&](std::string_view event) {
    simdjson::dom::object fields;
    const simdjson::error_code error = parser.parse(event.data(), event.size()).get(fields);
    // The parser refuses a number beyond 64 bits, which says nothing about the other fields.
    if (error != simdjson::SUCCESS && event.starts_with('{')) return;
    if (error == simdjson::SUCCESS) FindKeyParts(fields, key.epoch, 1, &parts);
    for (KeyPart& part : parts) {
      part.is_lost = part.is_lost || (part.is_needed && !part.is_found);
      part.is_found = false;
    }
  };
  int seen = 0;
  ForEachEvent(events, [&](std::string_view event) {
    examine(event);
    return ++seen < kEventsToSample;
  });
  while (events.ends_with('\n')) events.remove_suffix(1);
  if (seen == kEventsToSample) examine(events.substr(events.rfind('\n') + 1));
  std::vector<std::string> lost;
  for (const KeyPart& part : parts) {
    if (part.is_lost) lost.emplace_back(part.label);
  }
  return lost;
}

}  // namespace carillon
