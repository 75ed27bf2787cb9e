#pragma once

#include <openssl/bio.h>

namespace carillon {

// A connected socket for OpenSSL to read and write, as BIO_new_socket makes one, but writing to an
// end that is gone is an error instead of a signal that ends the process: a library must not ask
// programs to ignore SIGPIPE. Does not close the descriptor. nullptr: no memory.
BIO* NewQuietSocket(int descriptor);

}  // namespace carillon
