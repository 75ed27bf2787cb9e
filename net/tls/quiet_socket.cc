#include "net/tls/quiet_socket.h"

#include <sys/socket.h>

#include <cerrno>
#include <cstddef>
#include <cstdint>

namespace carillon {
namespace {

int DescriptorOf(BIO* bio) {
  return static_cast<int>(reinterpret_cast<std::intptr_t>(::BIO_get_data(bio)));
}

bool IsOnlyLater(int error) {
  return error == EAGAIN || error == EWOULDBLOCK || error == EINTR;
}

int Write(BIO* bio, const char* bytes, std::size_t size, std::size_t* written) {
  ::BIO_clear_retry_flags(bio);
  const ssize_t sent = ::send(DescriptorOf(bio), bytes, size, MSG_NOSIGNAL);
  if (sent < 0 && IsOnlyLater(errno)) ::BIO_set_retry_write(bio);
  *written = sent > 0 ? static_cast<std::size_t>(sent) : 0;
  return sent > 0 ? 1 : 0;
}

int Read(BIO* bio, char* into, std::size_t size, std::size_t* read) {
  ::BIO_clear_retry_flags(bio);
  const ssize_t got = ::recv(DescriptorOf(bio), into, size, 0);
  if (got < 0 && IsOnlyLater(errno)) ::BIO_set_retry_read(bio);
  if (got == 0) ::BIO_set_flags(bio, BIO_FLAGS_IN_EOF);
  *read = got > 0 ? static_cast<std::size_t>(got) : 0;
  return got > 0 ? 1 : 0;
}

long Control(BIO* bio, int command, long /*number*/, void* /*pointer*/) {
  if (command == BIO_CTRL_EOF) return ::BIO_test_flags(bio, BIO_FLAGS_IN_EOF) != 0 ? 1 : 0;
  return command == BIO_CTRL_FLUSH ? 1 : 0;
}

const BIO_METHOD* Method() {
  static const BIO_METHOD* const method = [] {
    BIO_METHOD* made = ::BIO_meth_new(::BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "quiet socket");
    if (made == nullptr) return made;
    ::BIO_meth_set_write_ex(made, Write);
    ::BIO_meth_set_read_ex(made, Read);
    ::BIO_meth_set_ctrl(made, Control);
    return made;
  }();
  return method;
}

}  // namespace

BIO* NewQuietSocket(int descriptor) {
  BIO* bio = Method() == nullptr ? nullptr : ::BIO_new(Method());
  if (bio == nullptr) return nullptr;
  ::BIO_set_data(bio, reinterpret_cast<void*>(static_cast<std::intptr_t>(descriptor)));
  ::BIO_set_init(bio, 1);
  return bio;
}

}  // namespace carillon
