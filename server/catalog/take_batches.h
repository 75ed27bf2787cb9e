#pragma once

#include <functional>

#include "carillon/v1/groups.pb.h"
#include "server/access/access_gate.h"
#include "server/catalog/catalog_service.h"

namespace carillon {

// Calls `take` for a caller who may read the group's bucket. `gate` outlives the call. `done` is
// called once, from any thread. Errors: those of TakeBatches, or the gate's refusal.
void TakeBatchesAs(const AccessGate* gate, const Visit& visit,
                   const CatalogService::TakeBatches& take, v1::TakeBatchesRequest request,
                   std::function<void(StatusOr<v1::TakeBatchesResponse>)> done);

}  // namespace carillon
