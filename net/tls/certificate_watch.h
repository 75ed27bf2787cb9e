#pragma once

#include <cstdint>
#include <mutex>
#include <string>
#include <vector>

#include "base/model/problem_kind.h"
#include "base/time/clock.h"
#include "net/tls/tls_context.h"

namespace carillon {

// Something about our own certificates that an admin must act on.
struct CertificateFinding {
  // certificate_expires, certificate_expired, certificate_unfit, or certificate_not_reloaded
  ProblemKind kind;
  bool is_fatal = false;  // no peer accepts a new connection
  std::string text;       // names the file
  std::string next;       // the remedy

  friend bool operator==(const CertificateFinding&, const CertificateFinding&) = default;
};

// Keeps the certificates of a server fresh, and reports what is wrong with them.
class CertificateWatch {
 public:
  // `files` and `clock` outlive this.
  CertificateWatch(TlsFiles* files, std::uint64_t warning_days, const Clock* clock = &SystemClock())
      : files_(files), warning_days_(warning_days), clock_(clock) {}

  // Reloads changed certificate files, and logs each problem that is new. An expiry warning states
  // the days left, so it is new once a day. Call Poll every few seconds. Threads: one.
  void Poll();

  // Returns the current problems of the certificates, without reading a file. Threads: any.
  std::vector<CertificateFinding> Findings() const;

 private:
  TlsFiles* const files_;
  const std::uint64_t warning_days_;
  const Clock* const clock_;
  std::vector<CertificateFinding> logged_;
  mutable std::mutex mutex_;
  Status reload_;  // of the last Poll; guarded
};

}  // namespace carillon
