#pragma once

#include <memory>

#include <grpcpp/security/server_credentials.h>

#include "net/tls/tls_context.h"

namespace carillon {

// Each new gRPC connection gets the certificates that `files` has accepted last, as the other
// protocols do. `files` outlives the server. One thread gives the server its connections.
std::shared_ptr<grpc::ServerCredentials> GrpcCredentialsOf(const TlsFiles* files);

}  // namespace carillon
