#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/status.h"

namespace carillon {

// A body that is made while it is sent. One caller at a time, which may destroy it at any time;
// the stream lets go of whatever it held.
class BodyStream {
 public:
  struct Piece {
    enum class Kind {
      kBytes,   // `bytes` come next; empty at most in the first, which sends the head
      kEnd,     // that was all, but for `trailers`
      kFailed,  // `status` says why; the body will not be whole
      kLater,   // nothing yet: `wake` is called once, perhaps already
    } kind = Kind::kLater;
    SharedBytes bytes;
    Status status;
    std::vector<std::pair<std::string, std::string>> trailers = {};
  };

  virtual ~BodyStream() = default;
  // The next piece; asking says that the client has taken those before, but for a few KiB. `wake`
  // runs on any thread and must not block. After kEnd and kFailed, ask no more.
  virtual Piece Next(std::function<void()> wake) = 0;
};

}  // namespace carillon
