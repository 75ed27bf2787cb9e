#pragma once

#include <memory>

#include <grpcpp/impl/service_type.h>

namespace carillon {

// gRPC's server reflection (v1 and v1alpha) for the services of carillon.v1. It needs no login, and
// gRPC's own implementation takes over 600 MiB for a request of unknown fields. Threads: gRPC's.
std::unique_ptr<grpc::Service> MakeReflectionService();

}  // namespace carillon
