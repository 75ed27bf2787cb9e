#include "net/tls/tls_context.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>

#include <array>

#include "net/tls/quiet_socket.h"

namespace carillon {
namespace {

std::string LastError() {
  std::array<char, 256> text{};
  ::ERR_error_string_n(::ERR_get_error(), text.data(), text.size());
  ::ERR_clear_error();
  return text.data();
}

}  // namespace

StatusOr<std::shared_ptr<const TlsContext>> TlsContext::Load(const TlsPaths& paths) {
  ::ERR_clear_error();
  SSL_CTX* context = ::SSL_CTX_new(::TLS_method());
  if (context == nullptr) return Unavailable("TLS: {}", LastError());
  const std::shared_ptr<TlsContext> loaded(new TlsContext(context));
  ::SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  ::SSL_CTX_set_options(
      context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_CIPHER_SERVER_PREFERENCE);
  ::SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_RELEASE_BUFFERS |
                                  SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  if (!paths.certificate.empty()) RETURN_IF_ERROR(loaded->Show(paths));
  RETURN_IF_ERROR(loaded->Believe(paths));
  return std::shared_ptr<const TlsContext>(loaded);
}

Status TlsContext::Show(const TlsPaths& paths) {
  if (::SSL_CTX_use_certificate_chain_file(context_, paths.certificate.c_str()) != 1) {
    return InvalidArgument("certificate {}: {}", paths.certificate, LastError());
  }
  if (::SSL_CTX_use_PrivateKey_file(context_, paths.key.c_str(), SSL_FILETYPE_PEM) != 1 ||
      ::SSL_CTX_check_private_key(context_) != 1) {
    return InvalidArgument("key {} of certificate {}: {}", paths.key, paths.certificate,
                           LastError());
  }
  return OkStatus();
}

Status TlsContext::Believe(const TlsPaths& paths) {
  if (paths.authority.empty()) {
    ::SSL_CTX_set_default_verify_paths(context_);
    ::ERR_clear_error();  // a system may have none
    return OkStatus();
  }
  STACK_OF(X509_NAME)* names = ::SSL_load_client_CA_file(paths.authority.c_str());
  if (names == nullptr ||
      ::SSL_CTX_load_verify_locations(context_, paths.authority.c_str(), nullptr) != 1) {
    ::sk_X509_NAME_pop_free(names, ::X509_NAME_free);
    ::ERR_clear_error();
    return InvalidArgument("authority {}: no certificates in PEM", paths.authority);
  }
  ::SSL_CTX_set_client_CA_list(context_, names);  // takes them over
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
  if (ssl != nullptr) ::SSL_set_accept_state(ssl);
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
  X509_NAME* subject = ::X509_get_subject_name(certificate);
  const int place = ::X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  if (place < 0) return {};
  unsigned char* text = nullptr;
  const int size = ::ASN1_STRING_to_UTF8(
      &text, ::X509_NAME_ENTRY_get_data(::X509_NAME_get_entry(subject, place)));
  if (size < 0) return {};
  std::string name(reinterpret_cast<const char*>(text), static_cast<std::size_t>(size));
  ::OPENSSL_free(text);
  return name;
}

StatusOr<std::unique_ptr<TlsFiles>> TlsFiles::Open(TlsPaths paths) {
  auto files = std::unique_ptr<TlsFiles>(new TlsFiles(std::move(paths)));
  RETURN_IF_ERROR(files->ReloadIfChanged().status());
  return files;
}

std::shared_ptr<const TlsContext> TlsFiles::Current() const {
  const std::lock_guard lock(mutex_);
  return current_;
}

std::string TlsFiles::StampNow() const {
  std::string stamp;
  for (const std::string& path : {paths_.certificate, paths_.key, paths_.authority}) {
    struct stat found {};
    if (::stat(path.c_str(), &found) != 0) found = {};
    stamp += fmt::format("{}.{} {} {} ", found.st_mtim.tv_sec, found.st_mtim.tv_nsec, found.st_size,
                         found.st_ino);
  }
  return stamp;
}

StatusOr<bool> TlsFiles::ReloadIfChanged() {
  const std::lock_guard lock(mutex_);
  std::string stamp = StampNow();
  if (stamp == stamp_) return false;
  stamp_ = std::move(stamp);  // what is wrong is said once
  ASSIGN_OR_RETURN(current_, TlsContext::Load(paths_));
  return true;
}

}  // namespace carillon
