#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/model/lasting_failure.h"
#include "base/status.h"
#include "base/time/clock.h"

namespace carillon {

// Counters and histograms of a node, in Prometheus' words. Observing is a few atomic additions.
// Labels come from fixed sets (methods, codes), never from keys. Threads: any.
class Metrics {
 public:
  Metrics();
  ~Metrics();
  Metrics(const Metrics&) = delete;
  Metrics& operator=(const Metrics&) = delete;

  struct Request {
    std::string_view api;          // "grpc", "http", "frames", or "peer"
    std::string_view method;       // of a fixed set; a client's call has its name in access_table.h
    std::string_view bucket = {};  // empty: none, or not known
    Duration took{};
  };
  // A request has ended. Every port calls this once for each request, so that no failure of a read
  // or a write escapes LastingFailures.
  void ObserveRequest(const Request& request, const Status& status);
  // The same for a batch that is answered with OK. `worst`: the error of one of its parts, or OK.
  void ObserveBatch(const Request& request, const Status& worst);
  std::vector<LastingFailure> LastingFailures() const;
  // Bytes of chunk values taken from and given to clients.
  void CountValueBytesIn(std::uint64_t bytes);
  void CountValueBytesOut(std::uint64_t bytes);
  double value_bytes_out() const;
  // The bytes of this node's requests to other nodes, and of their responses; 0 until `read` is
  // set.
  void SetPeerBytes(std::function<double()> read);
  double peer_bytes() const;
  // Events of POST /v1/events.
  void CountAcceptedEvents(std::uint64_t events);
  void CountRejectedEvents(std::uint64_t events);
  // `refusal`: why the connection was turned away; OK: it was accepted.
  void CountConnection(std::string_view api, const Status& refusal);
  void SetConnections(std::string_view api, std::size_t open);

  // `carillon_build_info{version=...}`. Call once.
  void SetVersion(const std::string& version);

  // A number that is asked for at each scrape. `name` without the prefix `carillon_`; counters end
  // in `_total`. Call before the first Render.
  void AddGauge(const std::string& name, const std::string& help, std::function<double()> read);
  void AddCounter(const std::string& name, const std::string& help, std::function<double()> read);
  // Several of one name, by the value of `label`, of a fixed set.
  using Numbers = std::map<std::string, double>;
  void AddGauges(const std::string& name, const std::string& help, const std::string& label,
                 std::function<Numbers()> read);
  void AddCounters(const std::string& name, const std::string& help, const std::string& label,
                   std::function<Numbers()> read);
  // Several of one name that come and go. The number of label values must have a limit.
  struct Sample {
    std::map<std::string, std::string> labels;
    double value = 0;
  };
  void AddSamples(const std::string& name, const std::string& help,
                  std::function<std::vector<Sample>()> read);

  // The text exposition format.
  std::string Render() const;

 private:
  void CountRequest(const Request& request, StatusCode code);
  void WatchRequest(const Request& request, const Status& status);

  struct Families;
  const std::unique_ptr<Families> families_;
};

}  // namespace carillon
