#pragma once

#include <string>

#include "base/status.h"
#include "base/time/clock.h"

namespace carillon {

// The body of a 200, by HTTP or HTTPS; redirects are not followed.
// UNAVAILABLE: nobody answers, or not within `timeout`, or with another status;
// RESOURCE_EXHAUSTED: more than kMaxGetBytes.
inline constexpr std::size_t kMaxGetBytes = std::size_t{4} << 20;
StatusOr<std::string> HttpGet(const std::string& url, Duration timeout);

// Whether the node at HOST:PORT has answered that it speaks TLS only.
bool WantsTls(const std::string& address, Duration timeout);

// Whether anybody takes connections at HOST:PORT.
bool IsAnybodyAt(const std::string& address, Duration timeout);

}  // namespace carillon
