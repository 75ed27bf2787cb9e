#pragma once

#include "server/http/router.h"

namespace carillon {

// POST /v1/anomalies (docs/using/ALERTS.md). The search for anomalies blocks while its SQL queries
// run, so it runs on a worker thread of CatalogService, not on the thread that serves HTTP.
void HandleAnomalies(const RouteContext& context, HttpRequest request, Reply reply);

}  // namespace carillon
