#pragma once

#include <optional>
#include <string_view>

// The headers Accept and Accept-Encoding (RFC 9110, 12.5). Pure.
namespace carillon {

// The weight from 0 to 1 that `header` gives to `name`, in any case. nullopt: it is not listed.
std::optional<double> AcceptWeight(std::string_view header, std::string_view name);

// Whether `accept` names the media type `type`, and weighs it no less than `other`. A wildcard
// counts only for `other`, so that `*/*` gets the usual type of a route.
bool PrefersType(std::string_view accept, std::string_view type, std::string_view other);

}  // namespace carillon
