#include "tools/carillon/input/table_row.h"

#include <algorithm>

namespace carillon {
namespace {

std::string_view TrimCell(std::string_view text) {
  constexpr std::string_view kBlank = " \t\r";
  const std::size_t first = text.find_first_not_of(kBlank);
  if (first == std::string_view::npos) return {};
  return text.substr(first, text.find_last_not_of(kBlank) - first + 1);
}

// Returns the place behind the quote that closes the one at `at`; npos: there is none.
std::size_t ReadQuotedCell(std::string_view text, std::size_t at, Quoting quoting,
                           std::string* cell) {
  for (++at; at < text.size(); ++at) {
    char c = text[at];
    if (c == '\\' && quoting == Quoting::kBackslash && at + 1 < text.size()) {
      const std::size_t known = std::string_view("nrt\"\\").find(text[at + 1]);
      if (known != std::string_view::npos) {
        c = "\n\r\t\"\\"[known];
        ++at;
      }
    } else if (c == '"') {
      ++at;
      if (!text.substr(at).starts_with('"')) return at;
    }
    cell->push_back(c);
  }
  return std::string_view::npos;
}

}  // namespace

bool TableRow::Split(std::string_view text, const RowSyntax& syntax, bool is_all) {
  const auto ends_cell = [&](char c) { return c == syntax.separator || c == syntax.line_end; };
  count_ = 0;
  is_malformed_ = false;
  for (std::size_t at = 0;; ++at) {
    if (count_ == cells_.size()) cells_.emplace_back();
    std::string& cell = cells_[count_++];
    cell.clear();
    while (at < text.size() && text[at] == ' ' && syntax.separator != ' ') ++at;
    const bool is_quoted = syntax.quoting != Quoting::kNone && text.substr(at).starts_with('"');
    if (is_quoted) at = ReadQuotedCell(text, at, syntax.quoting, &cell);
    is_malformed_ = at == text.npos;
    at = std::min(at, text.size());
    const auto* const end = std::find_if(text.begin() + at, text.end(), ends_cell);
    if (end == text.end() && !is_all) return false;
    const std::string_view plain = TrimCell({text.begin() + at, end});
    if (is_malformed_ || (is_quoted && !plain.empty())) {
      is_malformed_ = true;
      count_ = 0;
      size_ = std::min(text.find(syntax.line_end), text.size());
      return size_ < text.size() || is_all;
    }
    if (!is_quoted) cell = plain;
    size_ = at = static_cast<std::size_t>(end - text.begin());
    if (end == text.end() || *end == syntax.line_end) return true;
  }
}

std::size_t TableRow::width() const {
  std::size_t width = count_;
  while (width > 0 && cells_[width - 1].empty()) --width;
  return width;
}

}  // namespace carillon
