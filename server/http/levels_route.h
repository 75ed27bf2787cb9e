#pragma once

#include <cstddef>

#include "server/http/router.h"

namespace carillon {

inline constexpr std::size_t kMaxLevelsBodyBytes = std::size_t{256} << 10;

// POST /v1/levels (docs/reference/HTTP.md): returns the log level, such as "error", of each event
// in the body, and on request the other columns of log lines. For no events it returns the SQL that
// computes log levels. It reads no stored events.
void HandleLevels(const RouteContext& context, HttpRequest request, Reply reply);

}  // namespace carillon
