#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "feed/alerts/alert.h"
#include "feed/hooks/allowed_hosts.h"
#include "feed/hooks/hook.h"

namespace carillon {

struct HookAnswer {
  enum class Kind {
    kDone,     // 2xx
    kRefused,  // it rejects the second, disconnects, or returns lines that are not events
    kFailed,   // the request times out, or the program reports a temporary error
    kAway,     // the program is unreachable
  } kind = Kind::kDone;
  std::string trouble;  // the error, unless kDone
  Bytes body;           // of kDone: the events to store, if the hook stores any
};

// PostToHook and PostAlert post only to `allowed` hosts, use no proxy, and follow no redirect. No
// error contains the URL's path or the receiver's credentials.

// Posts `body` to the hook's URL, and waits at most 30 s for the response. `query` has parameters
// to add to the URL's query string, such as "epoch=1".
HookAnswer PostToHook(const AllowedHosts& allowed, const Hook& hook, std::string_view query,
                      ByteSpan body);
// Posts an alert's notification `body` to the receiver at `url`. Waits 10 s at most.
Status PostAlert(const AllowedHosts& allowed, const Alert& alert, const std::string& url,
                 const std::string& body);

}  // namespace carillon
