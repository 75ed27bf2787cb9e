#include "net/tls/authority.h"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <array>
#include <cstdint>
#include <memory>

#include <fmt/ranges.h>

#include "net/tls/x509.h"

namespace carillon {
namespace {

using x509::Bio;
using x509::Certificate;
using x509::Freer;
using x509::PrivateKey;
using x509::Reader;

constexpr long kDaySeconds = 86'400;
constexpr long kClockSlackSeconds = 3600;  // other machines' clocks may be behind

Status Failed(std::string_view what) {
  const char* reason = ::ERR_reason_error_string(::ERR_peek_error());
  ::ERR_clear_error();
  return InvalidArgument("{}: {}", what, reason == nullptr ? "unknown OpenSSL error" : reason);
}

std::string TextOf(BIO* bio) {
  char* bytes = nullptr;
  const long size = BIO_get_mem_data(bio, &bytes);
  return {bytes, static_cast<std::size_t>(size)};
}

Certificate Parse(const std::string& certificate) {
  return Certificate(::PEM_read_bio_X509(Reader(certificate).get(), nullptr, nullptr, nullptr));
}

// "IP:10.0.0.1" or "DNS:db1", as X.509 writes alternative names.
StatusOr<std::string> AlternativeName(const std::string& host) {
  const std::unique_ptr<ASN1_OCTET_STRING, Freer<::ASN1_OCTET_STRING_free>> ip(
      ::a2i_IPADDRESS(host.c_str()));
  if (ip != nullptr) return "IP:" + host;
  ::ERR_clear_error();
  constexpr std::string_view kLetters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._*";
  if (host.empty() || host.find_first_not_of(kLetters) != std::string::npos) {
    return InvalidArgument("'{}' is not a host name or an IP address", host);
  }
  return "DNS:" + host;
}

Status Extend(X509* certificate, X509* issuer, int what, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx_nodb(&context);
  ::X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  const std::unique_ptr<X509_EXTENSION, Freer<::X509_EXTENSION_free>> extension(
      ::X509V3_EXT_conf_nid(nullptr, &context, what, value.c_str()));
  if (extension == nullptr || ::X509_add_ext(certificate, extension.get(), -1) != 1) {
    return Failed(fmt::format("cannot add '{}' to the certificate", value));
  }
  return OkStatus();
}

Status Name(X509* certificate, const std::string& name) {
  X509_NAME* subject = ::X509_get_subject_name(certificate);
  const auto* bytes = reinterpret_cast<const unsigned char*>(name.data());
  if (::X509_NAME_add_entry_by_NID(subject, NID_commonName, MBSTRING_UTF8, bytes,
                                   static_cast<int>(name.size()), -1, 0) != 1) {
    return Failed(fmt::format("cannot set the certificate name '{}'", name));
  }
  return OkStatus();
}

Status SetRandomSerial(X509* certificate) {
  std::array<unsigned char, 16> serial{};
  if (::RAND_bytes(serial.data(), serial.size()) != 1) return Failed("cannot make a serial number");
  serial.front() &= 0x7f;  // it is a positive number
  const std::unique_ptr<BIGNUM, Freer<::BN_free>> number(
      ::BN_bin2bn(serial.data(), serial.size(), nullptr));
  ::BN_to_ASN1_INTEGER(number.get(), ::X509_get_serialNumber(certificate));
  return OkStatus();
}

// OpenSSL asks at the terminal for the passphrase of an encrypted key.
StatusOr<PrivateKey> SigningKey(const KeyPair& authority, X509* certificate) {
  PrivateKey key(::PEM_read_bio_PrivateKey(Reader(authority.key).get(), nullptr, nullptr, nullptr));
  if (certificate == nullptr || key == nullptr) {
    return Failed("cannot read the CA certificate or key");
  }
  if (::X509_check_private_key(certificate, key.get()) != 1) {
    return Failed("the CA certificate and key do not match");
  }
  return key;
}

// Everything but who signs it.
StatusOr<Certificate> Draft(const CertificateRequest& order, EVP_PKEY* key) {
  Certificate made(::X509_new());
  if (made == nullptr) return Failed("cannot create the certificate");
  RETURN_IF_ERROR(SetRandomSerial(made.get()));
  ::X509_set_version(made.get(), X509_VERSION_3);
  ::X509_gmtime_adj(::X509_getm_notBefore(made.get()), -kClockSlackSeconds);
  ::X509_gmtime_adj(::X509_getm_notAfter(made.get()), order.days * kDaySeconds);
  ::X509_set_pubkey(made.get(), key);
  RETURN_IF_ERROR(Name(made.get(), order.name));
  return made;
}

StatusOr<KeyPair> Finish(X509* certificate, EVP_PKEY* key, EVP_PKEY* signer) {
  if (::X509_sign(certificate, signer, ::EVP_sha256()) <= 0) return Failed("signing");
  const Bio public_part(::BIO_new(::BIO_s_mem()));
  const Bio private_part(::BIO_new(::BIO_s_mem()));
  if (::PEM_write_bio_X509(public_part.get(), certificate) != 1 ||
      ::PEM_write_bio_PrivateKey(private_part.get(), key, nullptr, nullptr, 0, nullptr, nullptr) !=
          1) {
    return Failed("cannot write PEM");
  }
  return KeyPair{.certificate = TextOf(public_part.get()), .key = TextOf(private_part.get())};
}

}  // namespace

StatusOr<KeyPair> MakeAuthority(const CertificateRequest& order) {
  const PrivateKey key(::EVP_EC_gen("P-256"));
  if (key == nullptr) return Failed("cannot generate a key");
  ASSIGN_OR_RETURN(const Certificate made, Draft(order, key.get()));
  ::X509_set_issuer_name(made.get(), ::X509_get_subject_name(made.get()));
  for (const auto& [what, value] : {std::pair(NID_basic_constraints, "critical,CA:TRUE,pathlen:0"),
                                    {NID_key_usage, "critical,keyCertSign,cRLSign"},
                                    {NID_subject_key_identifier, "hash"}}) {
    RETURN_IF_ERROR(Extend(made.get(), made.get(), what, value));
  }
  return Finish(made.get(), key.get(), key.get());
}

StatusOr<KeyPair> RenewAuthority(const KeyPair& authority, int days) {
  ASSIGN_OR_RETURN(const auto all, x509::ReadCertificates(authority.certificate, "ca.crt"));
  X509* root = all.front().get();
  if (all.size() > 1 || ::X509_self_signed(root, 1) != 1) {
    return InvalidArgument("ca.crt is not a single root certificate: its issuer must renew it");
  }
  ASSIGN_OR_RETURN(const PrivateKey key, SigningKey(authority, root));
  RETURN_IF_ERROR(SetRandomSerial(root));
  ::X509_gmtime_adj(::X509_getm_notAfter(root), days * kDaySeconds);
  return Finish(root, key.get(), key.get());
}

StatusOr<KeyPair> MakeCertificate(const KeyPair& authority, const CertificateRequest& order) {
  const Certificate issuer = Parse(authority.certificate);
  ASSIGN_OR_RETURN(const PrivateKey signer, SigningKey(authority, issuer.get()));
  const PrivateKey key(::EVP_EC_gen("P-256"));
  if (key == nullptr) return Failed("cannot generate a key");
  ASSIGN_OR_RETURN(const Certificate made, Draft(order, key.get()));
  ::X509_set_issuer_name(made.get(), ::X509_get_subject_name(issuer.get()));
  std::vector<std::string> names;
  for (const std::string& host : order.hosts) {
    ASSIGN_OR_RETURN(names.emplace_back(), AlternativeName(host));
  }
  const char* purposes = names.empty() ? "clientAuth" : "serverAuth,clientAuth";
  if (order.is_server_only) purposes = "serverAuth";
  std::vector<std::pair<int, std::string>> extensions = {
      {NID_basic_constraints, "critical,CA:FALSE"},
      {NID_key_usage, "critical,digitalSignature"},
      {NID_ext_key_usage, purposes},
      {NID_subject_key_identifier, "hash"},
      {NID_authority_key_identifier, "keyid"}};
  if (!names.empty()) {
    extensions.emplace_back(NID_subject_alt_name, fmt::format("{}", fmt::join(names, ",")));
  }
  for (const auto& [what, value] : extensions) {
    RETURN_IF_ERROR(Extend(made.get(), issuer.get(), what, value));
  }
  return Finish(made.get(), key.get(), signer.get());
}

StatusOr<CertificateFacts> Describe(const std::string& certificate) {
  const Certificate one = Parse(certificate);
  if (one == nullptr) return Failed("not a PEM certificate");
  CertificateFacts facts;
  facts.name = x509::CommonName(one.get());
  const int place = ::X509_get_ext_by_NID(one.get(), NID_subject_alt_name, -1);
  if (place >= 0) {
    const Bio text(::BIO_new(::BIO_s_mem()));
    ::X509V3_EXT_print(text.get(), ::X509_get_ext(one.get(), place), 0, 0);
    facts.hosts = TextOf(text.get());
  }
  int days = 0;
  int seconds = 0;
  ::ASN1_TIME_diff(&days, &seconds, nullptr, ::X509_get0_notAfter(one.get()));
  facts.days_left = seconds < 0 ? days - 1 : days;
  std::tm end{};
  ::ASN1_TIME_to_tm(::X509_get0_notAfter(one.get()), &end);
  facts.expires = fmt::format("{:04}-{:02}-{:02}", end.tm_year + 1900, end.tm_mon + 1, end.tm_mday);
  return facts;
}

}  // namespace carillon
