#include "base/text/byte_size.h"

#include <charconv>
#include <cmath>

namespace carillon {
namespace {

char UpperCase(char c) {
  return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
}

// Of "", "B", "k", "kB", "KiB"; 0: no unit.
double UnitBytes(std::string_view unit) {
  constexpr std::string_view kPrefixes = "KMGT";
  if (!unit.empty() && UpperCase(unit.back()) == 'B') unit.remove_suffix(1);
  if (unit.empty()) return 1;
  const std::size_t power = kPrefixes.find(UpperCase(unit.front()));
  if (power == std::string_view::npos || unit.size() > 2) return 0;
  if (unit.size() == 2 && UpperCase(unit.back()) != 'I') return 0;
  return std::pow(unit.size() == 2 ? 1024 : 1000, power + 1);
}

}  // namespace

StatusOr<std::uint64_t> ParseByteSize(std::string_view text) {
  constexpr double kMost = 9e18;
  std::uint64_t whole = 0;
  const char* const limit = text.data() + text.size();
  const auto digits = std::from_chars(text.data(), limit, whole);
  if (digits.ec == std::errc{} && digits.ptr == limit) return whole;
  double number = 0;
  const auto [end, error] = std::from_chars(text.data(), limit, number, std::chars_format::fixed);
  std::string_view unit(end, static_cast<std::size_t>(limit - end));
  while (unit.starts_with(' ')) unit.remove_prefix(1);
  const double bytes = error == std::errc{} ? number * UnitBytes(unit) : 0;
  const bool is_zero = number == 0 && UnitBytes(unit) > 0;
  const bool is_size = error == std::errc{} && (is_zero || (bytes >= 1 && bytes < kMost));
  if (!is_size) {
    return InvalidArgument("invalid size '{}': expected bytes, as in 512000, 512k, 8MB, or 8MiB",
                           text);
  }
  return static_cast<std::uint64_t>(std::llround(bytes));
}

}  // namespace carillon
