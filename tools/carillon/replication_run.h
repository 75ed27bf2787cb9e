#pragma once

#include <functional>

#include "client/client.h"
#include "feed/services/replication/replication_link.h"

namespace carillon {

struct ReplicationRun {
  LinkOptions options;
  ClientOptions source;
  ClientOptions target;

  // Connects to both clusters and calls `work`; again with new connections while it returns true.
  Status Run(const std::function<StatusOr<bool>(ReplicationLink*)>& work) const;
};

}  // namespace carillon
