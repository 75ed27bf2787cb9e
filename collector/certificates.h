#pragma once

#include <list>
#include <memory>
#include <string>

#include "base/status.h"
#include "collector/config.h"
#include "collector/edge/collector_metrics.h"
#include "net/tls/certificate_watch.h"
#include "ring/report/problem.h"

namespace carillon {

// The TLS certificates of a collector. The setting `tls_certificate` names the one for its
// listening ports, and `certs` those with which it connects to the cluster. Both are optional. A
// collector starts even with an expired certificate and reports it, since it can still send its
// spool to the cluster, or accept events into the spool.
class CollectorCertificates {
 public:
  // INVALID_ARGUMENT, FAILED_PRECONDITION: a file is missing or unusable.
  static StatusOr<std::unique_ptr<CollectorCertificates>> Open(const CollectorConfig& config);
  // Implements `carillon-collector config check` for the certificates. Fails as Open does, and also
  // if clients would refuse the certificate in the setting `tls_certificate`. Logs other problems
  // of the certificates, such as a near expiry.
  static Status Check(const CollectorConfig& config);

  // nullptr: the ports have no TLS.
  const TlsFiles* of_ports() const { return of_ports_.get(); }

  // Adds the certificates' expiry times to `metrics`. This object must outlive the last scrape.
  void Register(CollectorMetrics* metrics) const;
  // Reloads the certificate files that have changed, and logs new problems. Call it periodically.
  void Poll();
  // Returns the certificates' current problems, such as expiry. Threads: any.
  ClusterProblems Problems() const;

 private:
  std::unique_ptr<TlsFiles> of_ports_;
  std::unique_ptr<TlsFiles> of_login_;  // only watched: each cluster client loads its own copy
  std::list<CertificateWatch> watches_;
};

}  // namespace carillon
