#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include "base/status.h"

struct ssl_ctx_st;  // OpenSSL's SSL_CTX
struct ssl_st;      // and SSL

namespace carillon {

// PEM files: what an end of a connection shows of itself, and whom it believes.
struct TlsPaths {
  std::string certificate = {};  // with its chain behind it; empty: none is shown
  std::string key = {};
  // Whose certificates are believed. Empty: those of servers if the system believes them, those of
  // clients never.
  std::string authority = {};

  friend bool operator==(const TlsPaths&, const TlsPaths&) = default;
};

// TLS 1.2 and 1.3 of connections that are accepted or made. Never changes. Threads: any.
class TlsContext {
 public:
  // INVALID_ARGUMENT: a file cannot be read, or certificate and key do not belong together.
  static StatusOr<std::shared_ptr<const TlsContext>> Load(const TlsPaths& paths);
  ~TlsContext();
  TlsContext(const TlsContext&) = delete;
  TlsContext& operator=(const TlsContext&) = delete;

  // Of a connection that was accepted. A client's certificate is asked for if there is an authority
  // to judge it; he may have none. nullptr: no memory. SSL_free when done.
  ssl_st* Accept(int descriptor) const;
  // Of a connection to `host`, a name or an IP, for which the server's certificate has to be.
  ssl_st* Connect(int descriptor, const std::string& host) const;

 private:
  explicit TlsContext(ssl_ctx_st* context) : context_(context) {}
  Status Show(const TlsPaths& paths);
  Status Believe(const TlsPaths& paths);
  ssl_st* New(int descriptor) const;

  ssl_ctx_st* const context_;
};

// The name in the certificate of the other end, if it showed one that is believed; else empty.
// Requires: the handshake is over.
std::string PeerNameOf(const ssl_st* ssl);

// The files of a TlsContext, read again when they change: connections from then on have the new
// certificate. Threads: any.
class TlsFiles {
 public:
  // INVALID_ARGUMENT: as TlsContext::Load.
  static StatusOr<std::unique_ptr<TlsFiles>> Open(TlsPaths paths);

  const TlsPaths& paths() const { return paths_; }
  std::shared_ptr<const TlsContext> Current() const;
  // Whether they were read again. After an error all stays as it was.
  StatusOr<bool> ReloadIfChanged();

 private:
  explicit TlsFiles(TlsPaths paths) : paths_(std::move(paths)) {}
  // Of all files: their times of change and sizes.
  std::string StampNow() const;

  const TlsPaths paths_;
  mutable std::mutex mutex_;
  std::string stamp_;
  std::shared_ptr<const TlsContext> current_;
};

}  // namespace carillon
