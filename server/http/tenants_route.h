#pragma once

#include <string>

#include "ring/state/tenant_section.h"
#include "server/http/router.h"

// Whose events come in, as far as the ring knows.
namespace carillon {

// [{"name":..,"version":..,"quota":{"events_per_second":100},"keys":[..]}]; of keys all but their
// hashes. What a tenant has used of its quota collectors say, each for itself: HandleCollectors.
void HandleTenants(const RouteContext& context, HttpRequest request, Reply reply);
std::string TenantsJson(const TenantSection& section, std::uint64_t now_seconds);

}  // namespace carillon
