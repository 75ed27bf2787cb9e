#include "server/http/tenants_route.h"

#include <toml++/toml.h>

#include "base/text/json_writer.h"
#include "ring/report/write_key_json.h"
#include "server/http/problem_json.h"

namespace carillon {
namespace {

// The numbers of its table `quota`. A document that is no TOML has none: collectors refuse it.
void WriteQuota(const std::string& document, JsonWriter* json) {
  json->BeginObject();
  try {
    const toml::table table = toml::parse(document);
    if (const toml::table* quota = table["quota"].as_table()) {
      for (const auto& [key, node] : *quota) {
        const auto number = node.value_exact<std::int64_t>();
        if (number) json->Key(key.str()).Signed(*number);
      }
    }
  } catch (const toml::parse_error&) {
    json->EndObject();  // nothing was written yet
    return;
  }
  json->EndObject();
}

}  // namespace

std::string TenantsJson(const TenantSection& section, std::uint64_t now_seconds) {
  JsonWriter json;
  json.BeginArray();
  for (const auto& [name, document] : section.tenants) {
    json.BeginObject().Field("name", name).Field("version", document.changed.value());
    json.Key("quota");
    WriteQuota(document.text, &json);
    json.Key("keys").BeginArray();
    for (const auto& [hash, key] : section.keys) {
      if (key.tenant != name) continue;
      json.BeginObject();
      WriteKeyFields(hash, key, now_seconds, &json);
      json.EndObject();
    }
    json.EndArray().EndObject();
  }
  return json.EndArray().Take() + "\n";
}

void HandleTenants(const RouteContext& context, HttpRequest /*request*/, Reply reply) {
  const SharedState state = context.core->node()->state();
  reply(
      TextResponse(kJsonType, TenantsJson(state->tenants, WallSeconds(context.clock->WallNow()))));
}

}  // namespace carillon
