#include "base/model/manifest_text.h"

#include "base/model/listings.h"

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

void AddWithout(const std::vector<std::string>& names, JsonWriter* json) {
  if (names.empty()) return;
  json->Key("without").BeginArray();
  for (const std::string& name : names) json->Text(name);
  json->EndArray();
}

StatusOr<std::string> ManifestJson(std::string_view key, const std::vector<Second>& listed,
                                   std::span<const MissingWriter> without, bool is_partial,
                                   const PrimaryOf& primary_of) {
  if (is_partial) return ListIsPartial();
  if (listed.empty()) return NotFound("no manifest {}: no chunk is committed to it", key);
  const Second& second = listed.front();
  JsonWriter json;
  json.BeginObject().Field("epoch", second.epoch.value()).Field("dc", second.dc);
  json.Key("complete").Bool(second.complete);
  AddWithout(NamesOfMissing(without, second), &json);
  json.Key("chunks").BeginArray();
  for (const ChunkInfo& chunk : second.chunks) {
    json.BeginObject().Field("key", ToString(chunk.key)).Field("events", chunk.events);
    json.Field("raw_bytes", chunk.raw_bytes).Field("value_bytes", chunk.value_bytes);
    json.Field("value_crc32c", fmt::format("{:08x}", chunk.value_crc)).EndObject();
  }
  if (primary_of) {
    json.EndArray().Key("primaries").BeginArray();
    for (const ChunkInfo& chunk : second.chunks) json.Text(primary_of(chunk.key));
  }
  return json.EndArray().EndObject().Take() + "\n";
}

}  // namespace carillon
