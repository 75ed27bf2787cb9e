#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "base/time/clock.h"
#include "net/tls/pem_files.h"

// Whether peers will accept our own certificate, and for how long. Pure.
namespace carillon {

// The command line warns this many days before a user's certificate expires; nodes and collectors
// use their setting certs_warning_days. Renewal tools replace a certificate of 90 days when 30 are
// left, so a certificate that they manage causes no warning.
inline constexpr std::uint64_t kCertificateWarningDays = 28;

// What a certificate must be good for. By default only its dates count.
struct CertificateRole {
  bool is_server = false;
  bool is_client = false;
  // The certificate must be a node's: its name begins with "node:", and it is signed by the
  // authority that the node itself trusts.
  bool is_node = false;
  std::string host = {};  // a name or an IP that peers connect to; empty: not known
};

// When a certificate is valid, in seconds since 1970.
struct Validity {
  std::string subject;  // for messages: "the certificate certs/node.crt"
  std::int64_t begin = 0;
  std::int64_t end = 0;
};

struct CertificateReport {
  std::optional<Validity> own;
  // The validity of the CA certificate that expires first in our certificate's chain. Without such
  // a chain, that of the trusted CA that expires last. The expiry of other trusted CAs is ignored.
  std::optional<Validity> authority;
  // Why the certificate is unfit for its use as a server, a client, or a node (CertificateRole),
  // whatever the date. Each message names the file.
  std::vector<std::string> faults;
};

// Reports the validity periods of the certificates, and why they are unfit for the use that `role`
// states: as a server, a client, or a node. `now` is used only to choose between a CA certificate
// and its renewed version. INVALID_ARGUMENT: a file is not PEM.
StatusOr<CertificateReport> InspectCertificates(const PemFiles& files, const CertificateRole& role,
                                                WallTime now);

// FAILED_PRECONDITION: a certificate has expired, or is not valid yet.
Status CheckDates(const Validity& validity, WallTime now);
Status CheckDates(const CertificateReport& report, WallTime now);
// FAILED_PRECONDITION: a certificate has expired or is not valid yet, or the report has faults.
Status CheckCertificates(const CertificateReport& report, WallTime now);

// Checks that renewed certificate files may replace those in use. FAILED_PRECONDITION: a renewed
// certificate has expired or is not valid yet, or `renewed` lists a fault that `current` does not.
Status CheckRenewal(const CertificateReport& current, const CertificateReport& renewed,
                    WallTime now);

// "the certificate certs/node.crt expires in 12 days, at 2027-01-07 16:40 UTC". nullopt: it has
// expired, or has more than `days` left.
std::optional<std::string> ExpiryWarning(const Validity& validity, WallTime now,
                                         std::uint64_t days);

}  // namespace carillon
