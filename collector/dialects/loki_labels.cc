#include "collector/dialects/loki_labels.h"

#include <algorithm>

#include "base/ingest/json_text.h"

namespace carillon {
namespace {

class LabelReader {
 public:
  explicit LabelReader(std::string_view text) : rest_(text) {}

  bool Take(char c) {
    while (rest_.starts_with(' ')) rest_.remove_prefix(1);
    if (!rest_.starts_with(c)) return false;
    rest_.remove_prefix(1);
    return true;
  }
  // Up to `=`.
  std::string_view Name() {
    while (rest_.starts_with(' ')) rest_.remove_prefix(1);
    std::string_view name = rest_.substr(0, rest_.find('='));
    rest_.remove_prefix(name.size());
    while (name.ends_with(' ')) name.remove_suffix(1);
    return name;
  }
  // Between quotes; false: it has no end, or an escape that is none.
  bool Value(std::string* value) {
    value->clear();
    if (!Take('"')) return false;
    while (!rest_.empty()) {
      const char c = rest_.front();
      rest_.remove_prefix(1);
      if (c == '"') return true;
      if (c != '\\') {
        value->push_back(c);
      } else if (!Escape(value)) {
        return false;
      }
    }
    return false;
  }
  bool empty() const { return rest_.find_first_not_of(' ') == std::string_view::npos; }

 private:
  // Behind a backslash.
  bool Escape(std::string* value) {
    constexpr std::string_view kNames = "abfnrtv\\\"'";
    constexpr std::string_view kMeant = "\a\b\f\n\r\t\v\\\"'";
    if (rest_.empty()) return false;
    const char kind = rest_.front();
    rest_.remove_prefix(1);
    if (const std::size_t at = kNames.find(kind); at != std::string_view::npos) {
      value->push_back(kMeant[at]);
      return true;
    }
    const std::size_t digits = kind == 'x' ? 2 : kind == 'u' ? 4 : kind == 'U' ? 8 : 0;
    if (digits == 0 || rest_.size() < digits) return false;
    const std::string padded = std::string(8 - digits, '0') + std::string(rest_.substr(0, digits));
    rest_.remove_prefix(digits);
    const std::uint32_t high = HexOf(std::string_view(padded).substr(0, 4));
    const std::uint32_t low = HexOf(std::string_view(padded).substr(4));
    if (high > 0x10 || low == kNoHex) return false;
    if (kind == 'x') {
      value->push_back(static_cast<char>(low));
    } else {
      AppendUtf8(high << 16 | low, value);
    }
    return true;
  }

  std::string_view rest_;
};

}  // namespace

Status AppendLokiLabels(std::string_view text, std::string* json) {
  constexpr std::size_t kShownBytes = 100;
  const auto wrong = [text] {
    return InvalidArgument("invalid labels: expected {{name=\"value\",..}}, got '{}'",
                           text.substr(0, kShownBytes));
  };
  LabelReader reader(text);
  JsonObjectWriter writer(json);
  std::string value;
  if (!reader.Take('{')) return wrong();
  while (!reader.Take('}')) {
    const std::string_view name = reader.Name();
    if (name.empty() || !reader.Take('=') || !reader.Value(&value)) return wrong();
    writer.AddText(name, value);
    (void)reader.Take(',');  // also behind the last
  }
  if (!reader.empty()) return wrong();
  writer.End();
  return OkStatus();
}

}  // namespace carillon
