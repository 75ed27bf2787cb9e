#pragma once

#include <string>
#include <string_view>
#include <vector>

// Reads the answers of S3 and STS. The elements that we need have no attributes, and none contains
// an element of its own name.
namespace carillon {

// The raw content of each <tag> in `xml`, in order.
std::vector<std::string_view> XmlElements(std::string_view xml, std::string_view tag);

// The content of the first <tag>, with its entities decoded; "" if there is none.
std::string XmlText(std::string_view xml, std::string_view tag);

}  // namespace carillon
