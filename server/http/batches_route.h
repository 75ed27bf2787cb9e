#pragma once

#include <cstddef>

#include "server/http/router.h"

// POST /v1/groups/NAME/take: TakeBatches of groups.proto, in JSON (docs/using/CONSUMERS.md).
namespace carillon {

inline constexpr std::size_t kMaxTakeBodyBytes = std::size_t{256} << 10;

void HandleTakeBatches(const RouteContext& context, HttpRequest request, Reply reply);

}  // namespace carillon
