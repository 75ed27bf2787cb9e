#include "feed/services/destination/xml_text.h"

#include <charconv>
#include <cstdint>
#include <optional>

#include <fmt/format.h>

#include "base/text/utf8.h"

namespace carillon {
namespace {

// The code point of "amp", "#39", or "#x27".
std::optional<std::uint32_t> DecodeEntity(std::string_view name) {
  if (name == "quot") return '"';
  if (name == "apos") return '\'';
  if (name == "lt") return '<';
  if (name == "gt") return '>';
  if (name == "amp") return '&';
  if (!name.starts_with('#')) return std::nullopt;
  const bool is_hex = name.starts_with("#x");
  name.remove_prefix(is_hex ? 2 : 1);
  constexpr std::uint32_t kLastCodePoint = 0x10ffff;
  std::uint32_t code = 0;
  const auto [end, error] = std::from_chars(name.begin(), name.end(), code, is_hex ? 16 : 10);
  if (error != std::errc() || end != name.end() || code > kLastCodePoint) return std::nullopt;
  const bool is_surrogate = code >= 0xd800 && code <= 0xdfff;
  return is_surrogate ? std::nullopt : std::optional(code);
}

}  // namespace

std::vector<std::string_view> XmlElements(std::string_view xml, std::string_view tag) {
  const std::string open = fmt::format("<{}>", tag);
  const std::string close = fmt::format("</{}>", tag);
  std::vector<std::string_view> elements;
  for (std::size_t at = 0; (at = xml.find(open, at)) != std::string_view::npos;) {
    const std::size_t begin = at + open.size();
    at = xml.find(close, begin);
    if (at == std::string_view::npos) break;
    elements.push_back(xml.substr(begin, at - begin));
  }
  return elements;
}

std::string XmlText(std::string_view xml, std::string_view tag) {
  constexpr std::size_t kLongestEntity = 10;
  const std::vector<std::string_view> elements = XmlElements(xml, tag);
  std::string text;
  for (std::string_view rest = elements.empty() ? "" : elements.front(); !rest.empty();) {
    const std::size_t end =
        rest.front() == '&' ? rest.substr(0, kLongestEntity).find(';') : std::string_view::npos;
    const std::optional<std::uint32_t> code =
        end == std::string_view::npos ? std::nullopt : DecodeEntity(rest.substr(1, end - 1));
    if (code) {
      AppendUtf8(*code, &text);
    } else {
      text += rest.front();
    }
    rest.remove_prefix(code ? end + 1 : 1);
  }
  return text;
}

}  // namespace carillon
