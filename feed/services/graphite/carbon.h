#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/status.h"
#include "feed/services/graphite/protocol.h"

namespace carillon {

// Graphite's carbon daemon, which never answers. Threads: one caller at a time.
class Carbon {
 public:
  // `address`: HOST:PORT. It connects when there is something to send.
  static std::unique_ptr<Carbon> Open(std::string address, bool pickle);
  virtual ~Carbon() = default;

  // Sends `points` to the carbon daemon. UNAVAILABLE: some of them may not have arrived.
  virtual Status Send(const std::vector<GraphitePoint>& points) = 0;
  // Whether a connection has broken since the last call. Carbon may then have lost the last points.
  virtual bool TakeBreak() = 0;
};

}  // namespace carillon
