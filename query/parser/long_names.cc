#include "query/parser/long_names.h"

#include <charconv>

#include <fmt/format.h>

#include "base/hash.h"
#include "base/text/ascii.h"
#include "base/text/json_writer.h"
#include "query/parser/sql_tokens.h"

namespace carillon::sql {

LongNames::LongNames(std::string_view sql)
    : sql_(sql), prefix_(fmt::format("n{:x}_", Hash64(sql))) {
  // If the scanner fails, the parser reports the same error.
  for (const SqlToken& token : TokensOf(sql_)) {
    const std::size_t size = token.end - token.begin;
    if (token.is_name && size > kMaxParsedBytes) Replace(token.begin, size);
  }
}

void LongNames::Replace(std::size_t begin, std::size_t size) {
  const std::string_view quote = sql_[begin] == '"' ? "\"" : "";
  std::string placeholder = fmt::format("{0}{1}{2}{0}", quote, prefix_, names_.size());
  std::string& name = names_.emplace_back();
  for (std::size_t at = begin + quote.size(); at < begin + size - quote.size(); ++at) {
    name.push_back(quote.empty() ? AsciiLower(sql_[at]) : sql_[at]);
    if (sql_[at] == '"') ++at;  // it is doubled
  }
  placeholder.resize(size, ' ');
  placeholder.copy(&sql_[begin], size);
}

std::string LongNames::Restore(std::string_view text) const {
  std::string restored;
  for (auto at = text.find(prefix_); at != std::string_view::npos; at = text.find(prefix_)) {
    restored += text.substr(0, at);
    const char* const end = text.data() + text.size();
    std::size_t index = names_.size();
    text = {std::from_chars(text.data() + at + prefix_.size(), end, index).ptr, end};
    if (index < names_.size()) AppendJsonEscaped(&restored, names_[index]);
  }
  restored += text;
  return restored;
}

}  // namespace carillon::sql
