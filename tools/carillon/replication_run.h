#pragma once

#include <functional>

#include "client/client.h"
#include "feed/services/replication/replication_link.h"

namespace carillon {

struct ReplicationRun {
  LinkOptions options;
  ClientOptions source;
  ClientOptions target;
  Environment* environment = SystemEnvironment();

  // Connects to the source and the target cluster, and calls `work`. As long as `work` returns
  // true, it reconnects and calls `work` again.
  Status Run(const std::function<StatusOr<bool>(ReplicationLink*)>& work) const;
};

}  // namespace carillon
