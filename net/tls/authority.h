#pragma once

#include <string>
#include <vector>

#include "base/status.h"

// A cluster's own certificate authority, which signs the certificates of nodes, collectors, and
// users. Keys are EC on P-256, and all texts are PEM.
namespace carillon {

struct KeyPair {
  std::string certificate;
  std::string key;
};

struct CertificateRequest {
  std::string name;                // the common name: "node:n1", "user:ann"
  std::vector<std::string> hosts;  // the host names and IPs for which it is valid
  int days = 0;                    // of validity, from now
  bool is_server_only = false;     // no server accepts the certificate from a client
};

// Creates a certificate authority for the cluster's nodes and users.
StatusOr<KeyPair> MakeAuthority(const CertificateRequest& order);
// The same authority with the same key, valid for `days` from now: all that it has signed stays
// valid. INVALID_ARGUMENT: `authority` is no key pair, or not a single root certificate.
StatusOr<KeyPair> RenewAuthority(const KeyPair& authority, int days);
// INVALID_ARGUMENT: `authority` is no key pair; or a host is neither a name nor an IP.
StatusOr<KeyPair> MakeCertificate(const KeyPair& authority, const CertificateRequest& order);

// The main fields of a certificate.
struct CertificateFacts {
  std::string name;
  std::string hosts;    // "DNS:a, IP Address:10.0.0.1"; empty: none
  std::string expires;  // "2028-12-24"
  long days_left = 0;   // less than 0: it has expired
};
// INVALID_ARGUMENT: the text is not a certificate.
StatusOr<CertificateFacts> Describe(const std::string& certificate);

}  // namespace carillon
