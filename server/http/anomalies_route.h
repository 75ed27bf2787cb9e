#pragma once

#include "server/http/router.h"

namespace carillon {

// POST /v1/anomalies (docs/using/ALERTS.md). It waits for its queries on a thread of the catalog.
void HandleAnomalies(const RouteContext& context, HttpRequest request, Reply reply);

}  // namespace carillon
