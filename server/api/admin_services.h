#pragma once

#include <memory>
#include <vector>

#include <grpcpp/impl/service_type.h>

#include "server/catalog/catalog_service.h"
#include "server/members/member_reports.h"
#include "server/shell/server_core.h"

namespace carillon {

// The gRPC services of the calls in proto/calls.h. All arguments outlive them. `members` and
// `catalog` may be null; without `catalog`, CatalogService and JobService are left out.
// Threads: gRPC's.
std::vector<std::unique_ptr<grpc::Service>> MakeAdminServices(ServerCore* core,
                                                              MemberReports* members,
                                                              CatalogService* catalog);

}  // namespace carillon
