#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "feed/hooks/hook.h"

namespace carillon {

struct HookAnswer {
  enum class Kind {
    kDone,     // 2xx
    kRefused,  // it does not take this second, broke off, or answered lines that are no events
    kFailed,   // it takes too long, or says that it cannot now
    kAway,     // nobody listens
  } kind = Kind::kDone;
  std::string trouble;  // of the others
  Bytes body;           // of kDone: the events to store, if the hook stores any
};

// Posts to a program on this machine, and waits for its answer, 30 s at most. `query` comes behind
// the hook's URL: "epoch=1". Redirects are not followed.
HookAnswer PostToHook(const Hook& hook, std::string_view query, ByteSpan body);

}  // namespace carillon
