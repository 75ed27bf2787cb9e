#pragma once

#include <memory>

#include <grpcpp/impl/service_type.h>

#include "server/access/access_gate.h"
#include "server/catalog/catalog_service.h"
#include "server/shell/metrics.h"

namespace carillon {

// carillon.v1.CatalogService. All arguments outlive it. Threads: gRPC's.
std::unique_ptr<grpc::Service> MakeCatalogGrpc(CatalogService* catalog, Metrics* metrics,
                                               AccessGate* gate);
// The same for carillon.v1.JobService.
std::unique_ptr<grpc::Service> MakeJobGrpc(CatalogService* catalog, Metrics* metrics,
                                           AccessGate* gate);

}  // namespace carillon
