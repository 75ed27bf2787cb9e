#pragma once

#include <string_view>

#include "base/text/json_writer.h"
#include "ring/state/tenant_section.h"

// Write keys of tenants as JSON, for the command line and HTTP. Pure.
namespace carillon {

// "active", "revoked", "expired" at `now_seconds`.
std::string_view StateOf(const WriteKeyRecord& key, std::uint64_t now_seconds);

// Members of an object: all that is known of the key but its hash.
void WriteKeyFields(const WriteKeyHash& hash, const WriteKeyRecord& key, std::uint64_t now_seconds,
                    JsonWriter* json);

}  // namespace carillon
