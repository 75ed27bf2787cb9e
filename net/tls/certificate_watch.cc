#include "net/tls/certificate_watch.h"

#include <utility>

#include "base/contains.h"
#include "base/model/problem_table.h"
#include "base/process/log.h"

namespace carillon {
namespace {

constexpr char kRenewCertificate[] =
    "get a new one from your CA, or from carillon certs node|collector|user NAME --again, and copy "
    "it over the old one";
constexpr char kRenewAuthority[] =
    "get a new CA certificate from its issuer, or from carillon certs renew-ca if Carillon made "
    "it, and copy it over the old one";

}  // namespace

void CertificateWatch::Poll() {
  const StatusOr<bool> changed = files_->ReloadIfChanged();
  if (changed.ok() && *changed) LogInfo("the certificates were read again");
  {
    const std::lock_guard lock(mutex_);
    reload_ = changed.status();
  }
  std::vector<CertificateFinding> findings = Findings();
  for (const CertificateFinding& finding : findings) {
    if (Contains(logged_, finding)) continue;
    if (finding.is_fatal) {
      LogError("{}; {}", finding.text, finding.next);
    } else {
      LogWarning("{}; {}", finding.text, finding.next);
    }
  }
  logged_ = std::move(findings);
}

std::vector<CertificateFinding> CertificateWatch::Findings() const {
  const CertificateReport report = files_->report();
  const WallTime now = clock_->WallNow();
  std::vector<CertificateFinding> findings;
  for (const auto& [validity, next] :
       {std::pair(report.own, kRenewCertificate), std::pair(report.authority, kRenewAuthority)}) {
    if (!validity) continue;
    if (const Status dates = CheckDates(*validity, now); !dates.ok()) {
      findings.push_back({.kind = KnownKind("certificate_expired"),
                          .is_fatal = true,
                          .text = std::string(Message(dates)),
                          .next = next});
    } else if (const auto warning = ExpiryWarning(*validity, now, warning_days_)) {
      findings.push_back(
          {.kind = KnownKind("certificate_expires"), .text = *warning, .next = next});
    }
  }
  for (const std::string& fault : report.faults) {
    findings.push_back(
        {.kind = KnownKind("certificate_unfit"), .text = fault, .next = kRenewCertificate});
  }
  const std::lock_guard lock(mutex_);
  if (!reload_.ok()) {
    findings.push_back(
        {.kind = KnownKind("certificate_not_reloaded"),
         .text =
             fmt::format("cannot reload the TLS files, so the certificates stay as they were: {}",
                         Message(reload_)),
         .next = "fix the files, which are tried again every few seconds"});
  }
  return findings;
}

}  // namespace carillon
