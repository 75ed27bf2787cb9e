#pragma once

#include <string_view>

namespace carillon::postgres {

// The addresses of the nodes, and the credentials for them.
struct NodeEndpoint {
  // The addresses of nodes as HOST:PORT, separated by commas. The first reachable one is used.
  std::string_view nodes;
  std::string_view certs;  // a folder with ca.crt, and maybe user.crt and user.key; empty: no TLS
  // The credentials. Without TLS, they are sent only to nodes on this machine.
  std::string_view token = {};  // with a `user`, its password
  std::string_view user = {};
  // A file whose first line is the password of `user`, or the token if `user` is empty. It is read
  // again for each query.
  std::string_view secret_file = {};
};

}  // namespace carillon::postgres
