#include "net/tls/certificate_check.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <utility>

#include <fmt/ranges.h>

#include "base/check.h"
#include "base/contains.h"
#include "base/time/event_time.h"
#include "net/tls/tls_door.h"
#include "net/tls/x509.h"

namespace carillon {
namespace {

using Certificates = std::vector<x509::Certificate>;

constexpr std::int64_t kHourSeconds = 3600;

std::int64_t SignedSeconds(WallTime time) {
  return static_cast<std::int64_t>(WallSeconds(time));
}

// "2027-01-07 16:40 UTC"
std::string MinuteText(std::int64_t seconds) {
  const std::string text = TextOfTime(seconds * kSecondUs);
  return fmt::format("{} {} UTC", text.substr(0, 10), text.substr(11, 5));
}

Validity ValidityOf(const X509* certificate, std::string subject) {
  return {.subject = std::move(subject),
          .begin = x509::SecondsOf(::X509_get0_notBefore(certificate)),
          .end = x509::SecondsOf(::X509_get0_notAfter(certificate))};
}

Validity AuthorityValidity(const X509* certificate, const Certificates& trusted,
                           const TlsPaths& paths) {
  const bool is_trusted = std::ranges::any_of(
      trusted, [&](const auto& one) { return ::X509_cmp(one.get(), certificate) == 0; });
  return ValidityOf(certificate,
                    fmt::format("the CA certificate '{}' in {}", x509::CommonName(certificate),
                                is_trusted ? paths.authority : paths.certificate));
}

// Dates are checked apart, because they change while the files stay.
int IgnoreDates(int is_good, X509_STORE_CTX* context) {
  const int error = ::X509_STORE_CTX_get_error(context);
  const bool is_date =
      error == X509_V_ERR_CERT_HAS_EXPIRED || error == X509_V_ERR_CERT_NOT_YET_VALID;
  return is_date ? 1 : is_good;
}

// From our certificate up to a trusted one, as a peer with the same authorities builds it.
StatusOr<Certificates> BuildChain(const Certificates& shown, const Certificates& trusted,
                                  WallTime now) {
  const auto free_stack = [](STACK_OF(X509) * stack) { sk_X509_free(stack); };
  const std::unique_ptr<STACK_OF(X509), decltype(free_stack)> others(sk_X509_new_null());
  const std::unique_ptr<X509_STORE, x509::Freer<::X509_STORE_free>> store(::X509_STORE_new());
  const std::unique_ptr<X509_STORE_CTX, x509::Freer<::X509_STORE_CTX_free>> context(
      ::X509_STORE_CTX_new());
  CHECK(others != nullptr && store != nullptr && context != nullptr);
  for (const auto& one : shown) sk_X509_push(others.get(), one.get());
  for (const auto& one : trusted) ::X509_STORE_add_cert(store.get(), one.get());
  CHECK(::X509_STORE_CTX_init(context.get(), store.get(), shown.front().get(), others.get()) == 1);
  ::X509_STORE_CTX_set_flags(context.get(), X509_V_FLAG_PARTIAL_CHAIN);
  ::X509_STORE_CTX_set_time(context.get(), 0, SignedSeconds(now));
  ::X509_STORE_CTX_set_verify_cb(context.get(), &IgnoreDates);
  const bool is_good = ::X509_verify_cert(context.get()) == 1;
  ::ERR_clear_error();
  if (!is_good) {
    return FailedPrecondition(
        "{}", ::X509_verify_cert_error_string(::X509_STORE_CTX_get_error(context.get())));
  }
  Certificates chain;
  const STACK_OF(X509)* built = ::X509_STORE_CTX_get0_chain(context.get());
  for (int i = 0; i < sk_X509_num(built); ++i) {
    chain.emplace_back(::X509_dup(sk_X509_value(built, i)));
  }
  return chain;
}

bool IsForHost(X509* certificate, const std::string& host) {
  constexpr int kNoAddress = -2;
  const int as_address = ::X509_check_ip_asc(certificate, host.c_str(), 0);
  if (as_address != kNoAddress) return as_address == 1;
  return ::X509_check_host(certificate, host.data(), host.size(), 0, nullptr) == 1;
}

// `chain` begins with our certificate. An authority can limit the purposes of all that it signs.
void AddRoleFaults(const Certificates& chain, const CertificateRole& role, const std::string& path,
                   std::vector<std::string>* faults) {
  const auto require = [&](int purpose, const char* name) {
    for (const auto& one : chain) {
      const bool is_authority = one != chain.front();
      if (::X509_check_purpose(one.get(), purpose, is_authority ? 1 : 0) > 0) continue;
      faults->push_back(
          fmt::format("{}{} does not allow {}", is_authority ? "the CA of " : "", path, name));
      return;
    }
  };
  if (role.is_server) require(X509_PURPOSE_SSL_SERVER, "server authentication (serverAuth)");
  if (role.is_client) require(X509_PURPOSE_SSL_CLIENT, "client authentication (clientAuth)");
  X509* own = chain.front().get();
  if (role.is_node && !x509::CommonName(own).starts_with(kNodeCertificate)) {
    faults->push_back(fmt::format("{} has the name '{}', and a node needs 'node:NAME'", path,
                                  x509::CommonName(own)));
  }
  if (!role.host.empty() && !IsForHost(own, role.host)) {
    faults->push_back(fmt::format(
        "{} is not valid for the host {}{}", path, role.host,
        role.is_node ? " in `advertise`, or else `listen`: correct that key or the certificate"
                     : ""));
  }
}

}  // namespace

StatusOr<CertificateReport> InspectCertificates(const PemFiles& files, const CertificateRole& role,
                                                WallTime now) {
  const TlsPaths& paths = files.paths;
  CertificateReport report;
  Certificates trusted;
  if (!paths.authority.empty()) {
    ASSIGN_OR_RETURN(trusted, x509::ReadCertificates(files.authority, paths.authority));
  }
  for (const auto& one : trusted) {
    Validity validity = AuthorityValidity(one.get(), trusted, paths);
    if (!report.authority || validity.end > report.authority->end) report.authority = validity;
  }
  if (paths.certificate.empty()) return report;
  ASSIGN_OR_RETURN(Certificates chain,
                   x509::ReadCertificates(files.certificate, paths.certificate));
  report.own = ValidityOf(chain.front().get(), "the certificate " + paths.certificate);
  StatusOr<Certificates> built = BuildChain(chain, trusted, now);
  if (built.ok()) {
    chain = *std::move(built);
  } else {
    chain.resize(1);
    if (role.is_node) {
      report.faults.push_back(fmt::format("{} is not signed by an authority in {} ({})",
                                          paths.certificate, paths.authority,
                                          Message(built.status())));
    }
  }
  for (std::size_t i = 1; i < chain.size(); ++i) {
    Validity validity = AuthorityValidity(chain[i].get(), trusted, paths);
    if (i == 1 || validity.end < report.authority->end) report.authority = validity;
  }
  AddRoleFaults(chain, role, paths.certificate, &report.faults);
  ::ERR_clear_error();
  return report;
}

Status CheckDates(const Validity& validity, WallTime now) {
  if (SignedSeconds(now) >= validity.end) {
    return FailedPrecondition("{} expired at {}", validity.subject, MinuteText(validity.end));
  }
  if (SignedSeconds(now) >= validity.begin) return OkStatus();
  return FailedPrecondition("{} is not valid before {}: check this machine's clock",
                            validity.subject, MinuteText(validity.begin));
}

Status CheckDates(const CertificateReport& report, WallTime now) {
  if (report.authority) RETURN_IF_ERROR(CheckDates(*report.authority, now));
  return report.own ? CheckDates(*report.own, now) : OkStatus();
}

Status CheckCertificates(const CertificateReport& report, WallTime now) {
  RETURN_IF_ERROR(CheckDates(report, now));
  if (report.faults.empty()) return OkStatus();
  return FailedPrecondition("{}", fmt::join(report.faults, "; "));
}

Status CheckRenewal(const CertificateReport& current, const CertificateReport& renewed,
                    WallTime now) {
  CertificateReport added = renewed;
  std::erase_if(added.faults,
                [&](const std::string& fault) { return Contains(current.faults, fault); });
  return CheckCertificates(added, now);
}

std::optional<std::string> ExpiryWarning(const Validity& validity, WallTime now,
                                         std::uint64_t days) {
  const std::int64_t left = validity.end - SignedSeconds(now);
  const std::int64_t whole_days = left / (24 * kHourSeconds);
  if (left <= 0 || std::cmp_greater_equal(whole_days, days)) return std::nullopt;
  const std::string when = whole_days == 0   ? "less than a day"
                           : whole_days == 1 ? "1 day"
                                             : fmt::format("{} days", whole_days);
  return fmt::format("{} expires in {}, at {}", validity.subject, when, MinuteText(validity.end));
}

}  // namespace carillon
