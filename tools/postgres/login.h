#pragma once

#include "tools/postgres/rows/node_endpoint.h"

// Logins of the service (service.sh). A client's password is the password or a token of a user of
// the cluster. A node checks it, and the session sends it with each query. It stays in memory.
namespace carillon::postgres {

// Makes this server check logins, if it is the service. Called when the library is loaded.
void CheckLoginsOfService();

// The nodes and the credentials of this session. nullptr: it is no user's session in the service.
const NodeEndpoint* SessionLogin();

}  // namespace carillon::postgres
