#pragma once

#include <latch>

namespace carillon {

// A std::latch whose wait the thread sanitizer sees. libstdc++ 16 reads the counter inside its
// shared library, which is not instrumented.
class Latch : public std::latch {
 public:
  using std::latch::latch;

  // NOLINTNEXTLINE(bugprone-derived-method-shadowing-base-method): nobody holds it as its base
  void wait() const {
    while (!try_wait()) std::latch::wait();
  }
};

}  // namespace carillon
