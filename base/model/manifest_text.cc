#include "base/model/manifest_text.h"

#include "base/model/listings.h"
#include "base/text/json_writer.h"

namespace carillon {

StatusOr<Second> ParseManifestKey(std::string_view key) {
  const std::size_t dash = key.find('-');  // a dc may have dashes too
  if (dash == std::string_view::npos)
    return InvalidArgument("the second is '{}'; expected EPOCH-DC", key);
  ASSIGN_OR_RETURN(const std::uint64_t epoch,
                   ParseDecimal("epoch", key.substr(0, dash), kMaxEpoch));
  RETURN_IF_ERROR(CheckName("dc", key.substr(dash + 1)));
  return Second{.epoch = Epoch(epoch), .dc = std::string(key.substr(dash + 1)), .chunks = {}};
}

StatusOr<std::string> ManifestJson(std::string_view key, const std::vector<Second>& listed,
                                   bool is_partial) {
  if (is_partial) return ListIsPartial();
  if (listed.empty()) return NotFound("no manifest {}: no chunk is committed to it", key);
  const Second& second = listed.front();
  JsonWriter json;
  json.BeginObject().Field("epoch", second.epoch.value()).Field("dc", second.dc);
  json.Key("complete").Bool(second.complete).Key("chunks").BeginArray();
  for (const ChunkInfo& chunk : second.chunks) {
    json.BeginObject().Field("key", ToString(chunk.key)).Field("events", chunk.events);
    json.Field("raw_bytes", chunk.raw_bytes).Field("value_bytes", chunk.value_bytes);
    json.Field("value_crc32c", fmt::format("{:08x}", chunk.value_crc)).EndObject();
  }
  return json.EndArray().EndObject().Take() + "\n";
}

}  // namespace carillon
