#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "feed/alerts/alert.h"
#include "feed/hooks/allowed_hosts.h"
#include "feed/hooks/hook.h"

namespace carillon {

// Sends one request to a hook's program, as PostToHook.
using HookPost = std::function<HookAnswer(const Hook&, std::string_view query, ByteSpan body)>;
inline constexpr auto kHookTimeout = std::chrono::seconds(30);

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
