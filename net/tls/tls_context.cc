#include "net/tls/tls_context.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <array>
#include <cstdlib>

#include "net/tls/alpn.h"
#include "net/tls/handshake_watch.h"
#include "net/tls/quiet_socket.h"
#include "net/tls/system_authorities.h"
#include "net/tls/x509.h"

namespace carillon {
namespace {

std::string LastError() {
  std::array<char, 256> text{};
  ::ERR_error_string_n(::ERR_get_error(), text.data(), text.size());
  ::ERR_clear_error();
  return text.data();
}

// Moves AES-128 before the other cipher suites of TLS 1.3, as it takes less CPU than OpenSSL's
// first choice, AES-256. The system's configuration decides the allowed suites, not their order.
Status PreferAes128(SSL_CTX* context) {
  std::string suites;
  const auto* allowed = ::SSL_CTX_get_ciphers(context);
  for (int i = 0; i < sk_SSL_CIPHER_num(allowed); ++i) {
    const SSL_CIPHER* suite = sk_SSL_CIPHER_value(allowed, i);
    if (::SSL_CIPHER_get_kx_nid(suite) != NID_kx_any) continue;  // one of TLS 1.2
    const bool is_first = ::SSL_CIPHER_get_id(suite) == TLS1_3_CK_AES_128_GCM_SHA256;
    suites.insert(is_first ? 0 : suites.size(), fmt::format("{}:", ::SSL_CIPHER_get_name(suite)));
  }
  if (!suites.empty()) suites.pop_back();
  if (::SSL_CTX_set_ciphersuites(context, suites.c_str()) == 1) return OkStatus();
  return Unavailable("TLS: {}", LastError());
}

}  // namespace

StatusOr<std::shared_ptr<const TlsContext>> TlsContext::Load(const TlsPaths& paths) {
  ASSIGN_OR_RETURN(PemFiles files, ReadPemFiles(paths));
  return Parse(std::move(files));
}

StatusOr<std::shared_ptr<const TlsContext>> TlsContext::Parse(PemFiles files) {
  ::ERR_clear_error();
  SSL_CTX* context = ::SSL_CTX_new(::TLS_method());
  if (context == nullptr) return Unavailable("TLS: {}", LastError());
  const std::shared_ptr<TlsContext> loaded(new TlsContext(context, std::move(files)));
  // A new context has the minimum of OpenSSL's configuration, which may be higher.
  if (::SSL_CTX_get_min_proto_version(context) < TLS1_2_VERSION) {
    ::SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  }
  ::SSL_CTX_set_options(
      context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_CIPHER_SERVER_PREFERENCE);
  ::SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_RELEASE_BUFFERS |
                                  SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  RETURN_IF_ERROR(PreferAes128(context));
  EnableAlpn(context);
  if (!loaded->files_.paths.certificate.empty()) RETURN_IF_ERROR(loaded->Show());
  RETURN_IF_ERROR(loaded->Believe());
  return std::shared_ptr<const TlsContext>(loaded);
}

Status TlsContext::Show() {
  const TlsPaths& paths = files_.paths;
  ASSIGN_OR_RETURN(const auto chain, x509::ReadCertificates(files_.certificate, paths.certificate));
  ASSIGN_OR_RETURN(const x509::PrivateKey key, x509::ReadKey(files_.key, paths.key));
  if (::X509_check_private_key(chain.front().get(), key.get()) != 1) {
    ::ERR_clear_error();
    return InvalidArgument("the key {} does not belong to the certificate {}", paths.key,
                           paths.certificate);
  }
  bool is_taken = ::SSL_CTX_use_certificate(context_, chain.front().get()) == 1 &&
                  ::SSL_CTX_use_PrivateKey(context_, key.get()) == 1;
  for (std::size_t i = 1; is_taken && i < chain.size(); ++i) {
    is_taken = SSL_CTX_add1_chain_cert(context_, chain[i].get()) == 1;
  }
  if (!is_taken) return InvalidArgument("certificate {}: {}", paths.certificate, LastError());
  return OkStatus();
}

Status TlsContext::Believe() {
  const TlsPaths& paths = files_.paths;
  if (paths.authority.empty()) {
    ::SSL_CTX_set_default_verify_paths(context_);
    const bool is_chosen = std::getenv(::X509_get_default_cert_file_env()) != nullptr ||
                           std::getenv(::X509_get_default_cert_dir_env()) != nullptr;
    const auto file = SystemAuthoritiesInsteadOf(::X509_get_default_cert_file());
    if (file && !is_chosen) ::SSL_CTX_load_verify_file(context_, file->c_str());
    ::ERR_clear_error();  // a system may have none
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const auto trusted, x509::ReadCertificates(files_.authority, paths.authority));
  X509_STORE* store = ::SSL_CTX_get_cert_store(context_);
  for (const x509::Certificate& one : trusted) {
    if (::X509_STORE_add_cert(store, one.get()) != 1 ||
        ::SSL_CTX_add_client_CA(context_, one.get()) != 1) {
      return InvalidArgument("invalid certificate authority {}: {}", paths.authority, LastError());
    }
  }
  // An issuing authority is trusted without its root, as gRPC and curl do it.
  ::X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
  ::SSL_CTX_set_verify(context_, SSL_VERIFY_PEER, nullptr);
  // What a session that is resumed belongs to: without it, clients with a certificate are refused.
  constexpr std::array<unsigned char, 8> kSessions = {'c', 'a', 'r', 'i', 'l', 'l', 'o', 'n'};
  ::SSL_CTX_set_session_id_context(context_, kSessions.data(), kSessions.size());
  return OkStatus();
}

TlsContext::~TlsContext() {
  ::SSL_CTX_free(context_);
}

ssl_st* TlsContext::New(int descriptor) const {
  SSL* ssl = ::SSL_new(context_);
  if (ssl == nullptr) return nullptr;
  BIO* socket = NewQuietSocket(descriptor);
  if (socket == nullptr) {
    ::SSL_free(ssl);
    return nullptr;
  }
  ::SSL_set_bio(ssl, socket, socket);
  return ssl;
}

ssl_st* TlsContext::Accept(int descriptor) const {
  SSL* ssl = New(descriptor);
  if (ssl == nullptr) return nullptr;
  ::SSL_set_accept_state(ssl);
  WatchHandshake(ssl, descriptor);
  return ssl;
}

ssl_st* TlsContext::Connect(int descriptor, const std::string& host) const {
  SSL* ssl = New(descriptor);
  if (ssl == nullptr) return nullptr;
  // An address stands in the certificate as one, and is no name for the server to choose by.
  const bool is_address = ::X509_VERIFY_PARAM_set1_ip_asc(::SSL_get0_param(ssl), host.c_str()) == 1;
  const bool named = is_address || (::SSL_set1_host(ssl, host.c_str()) == 1 &&
                                    ::SSL_set_tlsext_host_name(ssl, host.c_str()) == 1);
  if (!named) {
    ::SSL_free(ssl);
    return nullptr;
  }
  ::SSL_set_verify(ssl, SSL_VERIFY_PEER, nullptr);
  ::SSL_set_connect_state(ssl);
  return ssl;
}

std::string PeerNameOf(const ssl_st* ssl) {
  X509* certificate = ::SSL_get0_peer_certificate(ssl);
  if (certificate == nullptr || ::SSL_get_verify_result(ssl) != X509_V_OK) return {};
  return x509::CommonName(certificate);
}

StatusOr<std::unique_ptr<TlsFiles>> TlsFiles::Open(TlsPaths paths, CertificateRole role,
                                                   const Clock* clock) {
  auto files = std::unique_ptr<TlsFiles>(new TlsFiles(std::move(paths), std::move(role), clock));
  RETURN_IF_ERROR(files->ReloadIfChanged().status());
  return files;
}

std::shared_ptr<const TlsContext> TlsFiles::Current() const {
  const std::lock_guard lock(mutex_);
  return current_;
}

CertificateReport TlsFiles::report() const {
  const std::lock_guard lock(mutex_);
  return report_;
}

StatusOr<bool> TlsFiles::ReloadIfChanged() {
  const std::lock_guard reloading(reload_mutex_);
  const std::shared_ptr<const TlsContext> old = Current();
  ASSIGN_OR_RETURN(PemFiles files, ReadPemFiles(paths_));
  if (old != nullptr && files == old->files()) return false;
  const WallTime now = clock_->WallNow();
  ASSIGN_OR_RETURN(auto context, TlsContext::Parse(std::move(files)));
  ASSIGN_OR_RETURN(CertificateReport fresh, InspectCertificates(context->files(), role_, now));
  if (old != nullptr) RETURN_IF_ERROR(CheckRenewal(report(), fresh, now));
  const std::lock_guard lock(mutex_);
  current_ = std::move(context);
  report_ = std::move(fresh);
  return true;
}

}  // namespace carillon
