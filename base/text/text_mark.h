#pragma once

#include <string_view>

#include "base/status.h"

namespace carillon {

// The text of a configuration or a key, as an editor has saved it: without the mark of UTF-8 that
// Windows' editors begin with. INVALID_ARGUMENT: it is UTF-16, as `>` of Windows PowerShell writes.
StatusOr<std::string_view> WithoutMark(std::string_view text);

}  // namespace carillon
