#pragma once

#include <memory>

#include <grpcpp/security/server_credentials.h>

#include "net/tls/tls_context.h"

namespace carillon {

// Returns TLS credentials that give each new gRPC connection the latest valid certificates of
// `files`, so a renewal needs no restart, as with the other protocols. `files` must outlive the
// server. Only one thread may hand connections to the server.
std::shared_ptr<grpc::ServerCredentials> GrpcCredentialsOf(const TlsFiles* files);

}  // namespace carillon
