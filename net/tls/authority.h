#pragma once

#include <string>
#include <vector>

#include "base/status.h"

// Certificates of a cluster's own: an authority signs those of its nodes and users. EC keys on
// P-256; all texts are PEM.
namespace carillon {

struct KeyPair {
  std::string certificate;
  std::string key;
};

struct CertificateRequest {
  std::string name;                // what stands in it: "node:n1", "user:ann"
  std::vector<std::string> hosts;  // names and IPs for which it is to be believed
  int days = 0;                    // from now on
};

// An authority that signs what this cluster's ends show.
StatusOr<KeyPair> MakeAuthority(const CertificateRequest& order);
// The same authority with the same key, valid for `days` from now: all that it has signed stays
// valid. INVALID_ARGUMENT: `authority` is no key pair, or not a single root certificate.
StatusOr<KeyPair> RenewAuthority(const KeyPair& authority, int days);
// INVALID_ARGUMENT: `authority` is no key pair; or a host is neither a name nor an IP.
StatusOr<KeyPair> MakeCertificate(const KeyPair& authority, const CertificateRequest& order);

// What a certificate says of itself.
struct CertificateFacts {
  std::string name;
  std::string hosts;    // "DNS:a, IP Address:10.0.0.1"; empty: none
  std::string expires;  // "2028-12-24"
  long days_left = 0;   // less than 0: it has expired
};
// INVALID_ARGUMENT: no certificate.
StatusOr<CertificateFacts> Describe(const std::string& certificate);

}  // namespace carillon
