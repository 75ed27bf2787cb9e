#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "collector/edge/collector_metrics.h"
#include "collector/edge/reception.h"
#include "collector/tenant/trusted_proxies.h"
#include "net/http/server_host.h"

namespace carillon {

class AgentRelay;
class AgentWrites;
class CopyService;
class Mirror;

// What clients may do; each limit has an answer of its own (docs/operating/COLLECTORS.md). Headers
// are long: clients of Mixpanel, Snowplow, and Treasure Data put whole events into the target of a
// GET.
struct EdgeLimits : ServerLimits {
  std::size_t max_unpacked_bytes = std::size_t{32} << 20;  // 413
  std::size_t max_unpack_ratio = 1000;                     // beyond kFreeUnpackedBytes: 413
};

struct EdgeHostOptions {
  EdgeLimits limits;
  TrustedProxies proxies;
  const TlsFiles* tls = nullptr;         // nullptr: no TLS
  const Reception* reception = nullptr;  // nullptr: takes no events (an admin port)
  CopyService* copies = nullptr;         // nullptr: keeps no copies of other collectors' spools
  AgentRelay* agents = nullptr;          // nullptr: takes no reports of agents
  AgentWrites* agent_writes = nullptr;   // nullptr: takes no seals of agents
  bool serve_metrics = true;             // GET /metrics
  Mirror* mirror = nullptr;              // nullptr: nothing is copied
  std::uint32_t mirror_per_million = 0;  // of the requests of tenants that do not say
  CollectorMetrics* metrics = nullptr;
  // Why the collector is not ready to take events; empty: it is. Threads: any.
  std::function<std::string()> not_ready = [] { return std::string(); };
  // An error while the spool's disk hangs: requests over HTTP then fail at once. Threads: any.
  std::function<Status()> check_spool = [] { return OkStatus(); };
  // What GET /status says: a JSON object. Served where the metrics are; null: nowhere.
  std::function<std::string()> status;
  std::vector<std::string> host_names = {};  // for IsKnownHost
};

// What all connections of a server of the collector share. Outlives them. Threads: any.
class EdgeHost final : public ServerHost {
 public:
  explicit EdgeHost(EdgeHostOptions options)
      : ServerHost({.limits = options.limits, .tls = options.tls}), options_(std::move(options)) {}

  const EdgeHostOptions& options() const { return options_; }
  CollectorMetrics* metrics() const { return options_.metrics; }

  void CountConnection(const Status& refusal) override { metrics()->CountConnection(refusal); }
  void CountEnd() override { metrics()->ConnectionEnds(); }
  void CountTimeout() override { metrics()->CountTimeout(); }

  // Whether a request may stay here until there is room for its events: those that do leave half of
  // all to others.
  bool MayWait() const {
    return !draining() && body_bytes() <= limits().max_bodies_bytes / 2 &&
           connections() <= limits().max_connections / 2;
  }
  // Why no events are taken; empty: they are.
  std::string NotReady() const { return draining() ? "stopping" : options_.not_ready(); }

 private:
  const EdgeHostOptions options_;
};

}  // namespace carillon
