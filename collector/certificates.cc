#include "collector/certificates.h"

#include <optional>
#include <utility>
#include <vector>

#include "net/tls/tls_door.h"

namespace carillon {

StatusOr<std::unique_ptr<CollectorCertificates>> CollectorCertificates::Open(
    const CollectorConfig& config) {
  auto opened = std::make_unique<CollectorCertificates>();
  if (!config.tls_certificate.empty()) {
    ASSIGN_OR_RETURN(opened->of_ports_,
                     TlsFiles::Open({.certificate = config.tls_certificate, .key = config.tls_key},
                                    {.is_server = true}));
    opened->watches_.emplace_back(opened->of_ports_.get(), config.certs_warning_days);
  }
  if (!config.certs.empty() && config.peers.send.to.empty() && !IsAlone(config)) {
    ASSIGN_OR_RETURN(TlsPaths paths, TlsPathsIn(config.certs, "user"));
    ASSIGN_OR_RETURN(opened->of_login_, TlsFiles::Open(std::move(paths), {.is_client = true}));
    opened->watches_.emplace_back(opened->of_login_.get(), config.certs_warning_days);
  }
  return opened;
}

Status CollectorCertificates::Check(const CollectorConfig& config) {
  ASSIGN_OR_RETURN(const auto opened, Open(config));
  if (opened->of_ports_ != nullptr) {
    RETURN_IF_ERROR(CheckCertificates(opened->of_ports_->report(), SystemClock().WallNow()));
  }
  opened->Poll();
  return OkStatus();
}

void CollectorCertificates::Register(CollectorMetrics* metrics) const {
  const auto read = [this] {
    std::vector<MetricSample> samples;
    const auto add = [&samples](const char* name, const std::optional<Validity>& validity) {
      if (!validity) return;
      samples.push_back(
          {.labels = {{"certificate", name}}, .value = static_cast<double>(validity->end)});
    };
    if (of_ports_ != nullptr) add("ports", of_ports_->report().own);
    if (of_login_ != nullptr) add("user", of_login_->report().own);
    if (of_login_ != nullptr) add("ca", of_login_->report().authority);
    return samples;
  };
  metrics->AddFamily("certificate_expiry_timestamp_seconds",
                     "With TLS: when the certificate of the ports, the user's certificate for the "
                     "cluster, and the cluster's CA expire, in Unix time.",
                     read);
}

void CollectorCertificates::Poll() {
  for (CertificateWatch& watch : watches_) watch.Poll();
}

ClusterProblems CollectorCertificates::Problems() const {
  ClusterProblems problems;
  for (const CertificateWatch& watch : watches_) {
    for (const CertificateFinding& finding : watch.Findings()) {
      problems.push_back({.kind = finding.kind, .text = finding.text, .next = finding.next});
    }
  }
  return problems;
}

}  // namespace carillon
