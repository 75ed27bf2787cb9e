#include "server/http/accept_header.h"

#include <algorithm>
#include <charconv>
#include <string>

#include "base/text/split.h"
#include "net/http/incoming_request.h"

namespace carillon {
namespace {

// Removes the first item of a list, and returns it without the white space around it.
std::string_view TakeListItem(std::string_view* list, char separator) {
  return TrimAny(TakeUntil(list, separator), " \t");
}

}  // namespace

std::optional<double> AcceptWeight(std::string_view header, std::string_view name) {
  while (!header.empty()) {
    std::string_view item = TakeListItem(&header, ',');
    if (!SameName(TakeListItem(&item, ';'), name)) continue;
    double weight = 1;  // also if it is malformed
    while (!item.empty()) {
      std::string_view parameter = TakeListItem(&item, ';');
      if (!SameName(TakeListItem(&parameter, '='), "q")) continue;
      std::from_chars(parameter.data(), parameter.data() + parameter.size(), weight);
    }
    return std::clamp(weight, 0.0, 1.0);
  }
  return std::nullopt;
}

bool PrefersType(std::string_view accept, std::string_view type, std::string_view other) {
  std::optional<double> rival = AcceptWeight(accept, other);
  if (!rival) rival = AcceptWeight(accept, std::string(other.substr(0, other.find('/'))) + "/*");
  if (!rival) rival = AcceptWeight(accept, "*/*");
  const double weight = AcceptWeight(accept, type).value_or(0);
  return weight > 0 && weight >= rival.value_or(0);
}

}  // namespace carillon
