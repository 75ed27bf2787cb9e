#include "query/parser/long_names.h"

#include <pg_query.h>

#include <array>
#include <charconv>
#include <cstdint>

#include <fmt/format.h>

#include "base/coding.h"
#include "base/hash.h"
#include "base/text/ascii.h"
#include "base/text/json_writer.h"

namespace carillon::sql {

LongNames::LongNames(std::string_view sql)
    : sql_(sql), prefix_(fmt::format("n{:x}_", Hash64(sql))) {
  // From pg_query.proto. A ScanResult has a version and then tokens, whose fields are all varints.
  enum TokenField : std::uint8_t { kStart = 1, kEnd = 2, kType = 4 };
  constexpr std::uint64_t kIdentifier = 258;
  const PgQueryScanResult scan = pg_query_scan(sql_.c_str());
  // The parser reports the same error again.
  Decoder tokens(scan.error != nullptr ? ByteSpan() : ByteSpan(scan.pbuf.data, scan.pbuf.len));
  (void)tokens.Varint();  // the tag of the version
  (void)tokens.Varint();  // the version
  while (tokens.Varint() != 0 && !tokens.failed()) {
    std::array<std::uint64_t, 8> fields = {};
    for (Decoder token(tokens.String()); token.remaining() > 0 && !token.failed();) {
      const std::uint64_t field = token.Varint() >> 3;
      fields[field % fields.size()] = token.Varint();
    }
    if (fields[kType] == kIdentifier && fields[kEnd] > fields[kStart] + kMaxParsedBytes &&
        fields[kEnd] <= sql_.size()) {
      Replace(fields[kStart], fields[kEnd] - fields[kStart]);
    }
  }
  pg_query_free_scan_result(scan);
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
