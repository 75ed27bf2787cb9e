#pragma once

#include <functional>
#include <memory>
#include <string>

#include "net/tls/tls_door.h"

namespace carillon {

// How a connection to a node is encrypted and authenticated. Immutable once it is in use.
struct FrameSecurity {
  // Returns the context for a new connection. Empty: no TLS.
  std::function<std::shared_ptr<const TlsContext>()> tls = {};
  // Connect without TLS to a node that has none, while a cluster is being moved to TLS.
  bool falls_back = false;
  // Returns the login (FrameKind::kLogin). It is the first frame of every connection, and is sent
  // again when it has changed. Empty: none is sent. Requires: the nodes know that frame, as all
  // nodes with users do.
  std::function<std::string()> login = {};
};

// How a node with these TLS settings connects to other nodes. `door.files` outlives the result.
FrameSecurity SecurityOf(const TlsDoor& door);

}  // namespace carillon
