#pragma once

#include <string_view>

#include "base/time/clock.h"

namespace carillon {

// `time` as the Date header of HTTP has it: "Fri, 18 Dec 2026 15:00:00 GMT". The text is the
// calling thread's and stands until its next call, which is cheap within the same second.
std::string_view HttpDate(WallTime time);

}  // namespace carillon
