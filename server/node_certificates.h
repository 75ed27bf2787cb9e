#pragma once

#include <memory>
#include <optional>
#include <string>

#include "base/status.h"
#include "net/tls/certificate_watch.h"
#include "net/tls/tls_door.h"
#include "ring/report/problem.h"
#include "server/config.h"

namespace carillon {

class ServerCore;

// The certificates of a node: checked at the start, reloaded, and reported. Without `certs` in the
// configuration there are none, and every call does nothing.
class NodeCertificates {
 public:
  // FAILED_PRECONDITION, INVALID_ARGUMENT: a file is missing or unusable, or a certificate has
  // expired; or the node is to join a cluster, and other nodes would refuse its certificate.
  // Without `join` it starts with such a certificate, since that may serve a single node's clients.
  static StatusOr<std::unique_ptr<NodeCertificates>> Open(const ServerConfig& config);
  // For --check-config: checks the certificates as Open does, but every fault is an error.
  static Status Check(const ServerConfig& config);

  const TlsDoor& door() const { return door_; }

  // Registers with `core` the metric of the certificates' expiry times, and the reporting of
  // certificate problems. This object outlives `core`.
  void Register(ServerCore* core) const;
  // Reloads the certificate files if they have changed (CertificateWatch::Poll).
  void Poll();

 private:
  ClusterProblems Problems(const std::string& node) const;

  std::unique_ptr<TlsFiles> files_;
  std::optional<CertificateWatch> watch_;
  TlsDoor door_;
  bool has_gossip_key_ = false;
};

// The path of the gossip key file: the setting `gossip_key`, or else gossip.key in the directory of
// the certificates if that file exists. Empty: there is none.
std::string GossipKeyOf(const ServerConfig& config);

}  // namespace carillon
