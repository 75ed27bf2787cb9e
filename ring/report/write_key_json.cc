#include "ring/report/write_key_json.h"

namespace carillon {

std::string_view StateOf(const WriteKeyRecord& key, std::uint64_t now_seconds) {
  if (key.revoked) return "revoked";
  return key.expires != 0 && key.expires <= now_seconds ? "expired" : "active";
}

void WriteKeyFields(const WriteKeyHash& hash, const WriteKeyRecord& key, std::uint64_t now_seconds,
                    JsonWriter* json) {
  json->Field("id", KeyIdOf(hash)).Field("tenant", key.tenant).Field("label", key.label);
  json->Field("state", StateOf(key, now_seconds)).Key("origins").BeginArray();
  for (const std::string& origin : key.origins) json->Text(origin);
  json->EndArray().Field("requests_per_second", key.requests_per_second);
  json->Field("created", key.created).Field("expires", key.expires);
}

}  // namespace carillon
