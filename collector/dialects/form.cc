#include "collector/dialects/form.h"

#include <algorithm>

#include "base/check.h"
#include "base/ingest/json_text.h"
#include "base/text/base64.h"
#include "base/text/split.h"

namespace carillon {

std::string FormDecoded(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '%' && i + 2 < text.size()) {
      const char digits[] = {'0', '0', text[i + 1], text[i + 2]};
      const std::uint32_t byte = HexOf({digits, 4});
      if (byte != kNoHex) {
        out.push_back(static_cast<char>(byte));
        i += 2;
        continue;
      }
    }
    out.push_back(text[i] == '+' ? ' ' : text[i]);
  }
  return out;
}

std::optional<std::string> FormField(std::string_view text, std::string_view name) {
  while (!text.empty()) {
    const std::string_view pair = TakeUntil(&text, '&');
    if (!pair.starts_with(name)) continue;
    if (pair.size() == name.size()) return std::string();
    if (pair[name.size()] == '=') return FormDecoded(pair.substr(name.size() + 1));
  }
  return std::nullopt;
}

bool FormReader::Next() {
  while (!rest_.empty()) {
    const std::string_view pair = TakeUntil(&rest_, '&');
    if (pair.empty()) continue;
    const std::size_t equals = std::min(pair.find('='), pair.size());
    name_ = FormDecoded(pair.substr(0, equals));
    value_ = FormDecoded(pair.substr(std::min(equals + 1, pair.size())));
    return true;
  }
  return false;
}

StatusOr<std::string> DecodeBase64(std::string_view field, std::string_view text) {
  std::string plain;
  plain.reserve(text.size());
  for (const char c : text) {
    if (c == '-') {
      plain.push_back('+');
    } else if (c == '_') {
      plain.push_back('/');
    } else if (c == ' ') {
      plain.push_back('+');  // a '+' that went through a form unescaped
    } else if (c != '=' && c != '\n' && c != '\r') {
      plain.push_back(c);
    }
  }
  plain.append((4 - plain.size() % 4) % 4, '=');
  std::optional<std::string> bytes = FromBase64(plain);
  if (!bytes) return InvalidArgument("{} is not valid base64", field);
  return *std::move(bytes);
}

StatusOr<std::string> DecodeBase64Text(std::string_view field, std::string_view text) {
  ASSIGN_OR_RETURN(std::string decoded, DecodeBase64(field, text));
  return JoinSurrogates(std::move(decoded));
}

}  // namespace carillon
