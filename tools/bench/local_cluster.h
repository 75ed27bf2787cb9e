#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/client.h"
#include "tools/carillon/child_node.h"

namespace carillon {

// A ring of child processes on loopback, with data in a temporary directory. All of it goes with
// this object.
class LocalCluster {
 public:
  struct Options {
    std::string config = {};  // lines of carillond.toml
    bool tls = false;         // with certificates of its own
  };

  // Starts `nodes` of them, in `parent`, and waits until they are one ring (3 minutes at most).
  static StatusOr<std::unique_ptr<LocalCluster>> Start(std::size_t nodes, const std::string& parent,
                                                       const Options& options);
  static StatusOr<std::unique_ptr<LocalCluster>> Start(std::size_t nodes,
                                                       const std::string& parent) {
    return Start(nodes, parent, Options());
  }
  ~LocalCluster();

  // Replaces Options::config from the next start of each node on.
  Status SetConfig(const std::string& config) const;
  // Stops all nodes and waits for them. Their data stays.
  void Stop();
  // Starts them again on the same ports. Returns the longest time that one took until it served.
  StatusOr<Duration> Restart();
  // Starts another node, and waits until it has received its partitions.
  Status Grow();

  const std::vector<std::string>& endpoints() const { return endpoints_; }
  // The endpoints, and the administrator's certificate if there is TLS.
  ClientOptions connection() const;
  std::string DataOf(std::size_t node) const;
  std::string CertsOf(std::size_t node) const;  // empty without TLS
  std::vector<std::string> DataOfAll() const;
  std::vector<std::string> HttpAddresses() const;
  std::vector<int> pids() const;

 private:
  LocalCluster() = default;
  Status MakeCertificate(std::size_t node) const;
  Status AddNode();
  Status StartNode(std::size_t node, const std::string& listen);

  std::unique_ptr<TemporaryDirectory> directory_;  // goes after the nodes
  bool tls_ = false;
  std::vector<std::unique_ptr<ChildProcess>> nodes_;
  std::vector<std::string> endpoints_;
};

}  // namespace carillon
