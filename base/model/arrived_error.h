#pragma once

#include <string_view>

#include "base/status.h"

namespace carillon {

// Returns the error that another process has sent, with the facts (base/reason.h) that its message
// states. Released programs send and expect these messages, so they are a protocol, and this is the
// only function that reads them. Code 0 is OK. Pure; threads: any.
Status ArrivedError(StatusCode code, std::string_view message);

}  // namespace carillon
