#pragma once

#include <string_view>

#include "base/status.h"

namespace carillon {

// Strips the UTF-8 byte order mark, which Windows editors add, from the content of a file, such as
// a configuration or a secret key. INVALID_ARGUMENT: the text is UTF-16, which the `>` redirection
// of Windows PowerShell writes.
StatusOr<std::string_view> WithoutMark(std::string_view text);

}  // namespace carillon
