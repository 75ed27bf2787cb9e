#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "base/status.h"
#include "base/time/clock.h"
#include "net/tls/certificate_check.h"
#include "net/tls/pem_files.h"

struct ssl_ctx_st;  // OpenSSL's SSL_CTX
struct ssl_st;      // and SSL

namespace carillon {

// TLS 1.2 and 1.3 of connections that are accepted or made. Never changes. Threads: any.
class TlsContext {
 public:
  // INVALID_ARGUMENT: a file cannot be read, or certificate and key do not belong together.
  static StatusOr<std::shared_ptr<const TlsContext>> Load(const TlsPaths& paths);
  static StatusOr<std::shared_ptr<const TlsContext>> Parse(PemFiles files);
  ~TlsContext();
  TlsContext(const TlsContext&) = delete;
  TlsContext& operator=(const TlsContext&) = delete;

  // Of a connection that was accepted. A client's certificate is asked for if there is an authority
  // to judge it; he may have none. nullptr: no memory. SSL_free when done.
  ssl_st* Accept(int descriptor) const;
  // Of a connection to `host`, a name or an IP, for which the server's certificate has to be.
  ssl_st* Connect(int descriptor, const std::string& host) const;

  // What this was made of, for gRPC, which has a TLS context of its own.
  const PemFiles& files() const { return files_; }

 private:
  TlsContext(ssl_ctx_st* context, PemFiles files) : context_(context), files_(std::move(files)) {}
  Status Show();
  Status Believe();
  ssl_st* New(int descriptor) const;

  ssl_ctx_st* const context_;
  const PemFiles files_;
};

// The name in the certificate of the other end, if it showed one that is believed; else empty.
// Requires: the handshake is over.
std::string PeerNameOf(const ssl_st* ssl);

// The files of a TlsContext, read again when they change: connections from then on have the new
// certificate. Every protocol of a program takes its certificate from here. Threads: any.
class TlsFiles {
 public:
  // Accepts files that do not fit `role`, or have expired: the caller decides by report().
  // INVALID_ARGUMENT: as TlsContext::Load. `clock` outlives this.
  static StatusOr<std::unique_ptr<TlsFiles>> Open(TlsPaths paths, CertificateRole role = {},
                                                  const Clock* clock = &SystemClock());

  const TlsPaths& paths() const { return paths_; }
  std::shared_ptr<const TlsContext> Current() const;
  CertificateReport report() const;  // of Current()

  // Whether new files were taken. Files that cannot be loaded, or that CheckRenewal refuses, are an
  // error: all stays as it was, and the next call tries them again. Cost: reads the files.
  StatusOr<bool> ReloadIfChanged();

 private:
  TlsFiles(TlsPaths paths, CertificateRole role, const Clock* clock)
      : paths_(std::move(paths)), role_(std::move(role)), clock_(clock) {}

  const TlsPaths paths_;
  const CertificateRole role_;
  const Clock* const clock_;
  std::mutex reload_mutex_;   // held while files are read, which Current() does not wait for
  mutable std::mutex mutex_;  // guards what follows
  std::shared_ptr<const TlsContext> current_;
  CertificateReport report_;
};

}  // namespace carillon
