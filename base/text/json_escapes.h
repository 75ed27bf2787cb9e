#pragma once

#include <string>
#include <string_view>

namespace carillon {

// Appends the text between the quotes of a JSON string as UTF-8, with its escapes decoded. A lone
// surrogate becomes U+FFFD. An invalid escape loses its backslash. Pure.
void AppendUnescaped(std::string_view inside, std::string* out);

}  // namespace carillon
