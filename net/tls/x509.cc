#include "net/tls/x509.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include <ctime>

namespace carillon::x509 {
namespace {

int RefusePassphrase(char* /*into*/, int /*size*/, int /*is_writing*/, void* was_asked) {
  *static_cast<bool*>(was_asked) = true;
  return -1;
}

}  // namespace

Bio Reader(const std::string& text) {
  return Bio(::BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

StatusOr<std::vector<Certificate>> ReadCertificates(const std::string& pem,
                                                    const std::string& path) {
  ::ERR_clear_error();
  const Bio reader = Reader(pem);
  std::vector<Certificate> certificates;
  bool was_asked = false;
  while (X509* one =
             ::PEM_read_bio_X509_AUX(reader.get(), nullptr, &RefusePassphrase, &was_asked)) {
    certificates.emplace_back(one);
  }
  const bool is_at_end = ERR_GET_REASON(::ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  ::ERR_clear_error();
  if (!is_at_end) return InvalidArgument("{} has an incomplete or damaged certificate", path);
  if (certificates.empty()) return InvalidArgument("{} has no certificate in PEM format", path);
  return certificates;
}

StatusOr<PrivateKey> ReadKey(const std::string& pem, const std::string& path) {
  bool was_asked = false;
  PrivateKey key(
      ::PEM_read_bio_PrivateKey(Reader(pem).get(), nullptr, &RefusePassphrase, &was_asked));
  ::ERR_clear_error();
  if (key != nullptr) return key;
  if (!was_asked) return InvalidArgument("{} has no private key in PEM format", path);
  return InvalidArgument(
      "{0} has a passphrase, and the key must have none: openssl pkey -in {0} -out NEW_FILE", path);
}

std::string CommonName(const X509* certificate) {
  const X509_NAME* subject = ::X509_get_subject_name(certificate);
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

std::int64_t SecondsOf(const ASN1_TIME* time) {
  std::tm parts{};
  return ::ASN1_TIME_to_tm(time, &parts) == 1 ? ::timegm(&parts) : 0;
}

}  // namespace carillon::x509
