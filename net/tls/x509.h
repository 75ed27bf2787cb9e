#pragma once

#include <openssl/bio.h>
#include <openssl/evp.h>
#include <openssl/x509.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/status.h"

// Smart pointers for OpenSSL's objects, and functions that read them from PEM. For net/tls only.
namespace carillon::x509 {

template <auto Free>
struct Freer {
  template <typename T>
  void operator()(T* one) const {
    Free(one);
  }
};
using Bio = std::unique_ptr<BIO, Freer<::BIO_free>>;
using PrivateKey = std::unique_ptr<EVP_PKEY, Freer<::EVP_PKEY_free>>;
using Certificate = std::unique_ptr<X509, Freer<::X509_free>>;

// Returns an OpenSSL stream that reads `text`, which must outlive it.
Bio Reader(const std::string& text);

// Returns at least one certificate. INVALID_ARGUMENT, which names `path`: there is none, or one is
// truncated or damaged.
StatusOr<std::vector<Certificate>> ReadCertificates(const std::string& pem,
                                                    const std::string& path);

// Never asks for a passphrase. INVALID_ARGUMENT, which names `path`: no key, or an encrypted one.
StatusOr<PrivateKey> ReadKey(const std::string& pem, const std::string& path);

// Empty if the subject has none.
std::string CommonName(const X509* certificate);

// Returns seconds since 1970. Certificates can end in the year 9999, which a WallTime cannot hold.
std::int64_t SecondsOf(const ASN1_TIME* time);

}  // namespace carillon::x509
