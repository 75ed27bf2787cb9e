#include "query/values/dotted_name.h"

#include <map>
#include <utility>

#include <fmt/ranges.h>

#include "base/text/ascii.h"
#include "base/text/json_escapes.h"
#include "query/values/json_scanner.h"
#include "query/values/member_finder.h"
#include "query/values/substring.h"

namespace carillon::sql {

DottedName::DottedName(std::span<const std::string> parts, bool folds)
    : text_(fmt::format("{}", fmt::join(parts, "."))), folds_(folds) {}

bool DottedName::HasKeyAt(std::size_t at, std::string_view key) const {
  const std::size_t end = at + key.size();
  return (end == text_.size() || (end < text_.size() && text_[end] == '.')) &&
         AreEqual(std::string_view(text_).substr(at, key.size()), key, folds_);
}

std::size_t DottedName::SizeOf(std::span<const std::string> keys) const {
  std::size_t at = 0;
  for (const std::string& key : keys) {
    if (!HasKeyAt(at, key)) return 0;
    at += key.size() + 1;
  }
  return at;
}

bool DottedName::Names(std::span<const std::string> keys) const {
  return SizeOf(keys) > text_.size();
}

bool DottedName::NamesElementOf(std::span<const std::string> keys) const {
  const std::size_t at = SizeOf(keys);
  return at > 0 && at < text_.size() && IsDigit(text_[at]);
}

std::string_view DottedName::Find(std::string_view json, std::size_t at, int depth) const {
  JsonScanner scanner(json, json.size());
  const auto rest = [&] { return std::string_view(scanner.at(), json.data() + json.size()); };
  const char first = scanner.Peek();
  if (at > text_.size()) {
    const char* const begin = scanner.at();
    if (!scanner.Skip()) return {};
    return {begin, scanner.at()};
  }
  if (depth == kMaxDepth) return {};
  if (first == '{') return FindInObject(rest(), at, depth);
  if (!IsDigit(text_[at]) || !scanner.Take('[')) return {};
  for (std::size_t index = 0;; ++index) {
    const std::string key = std::to_string(index);
    if (HasKeyAt(at, key)) return Find(rest(), at + key.size() + 1, depth + 1);
    if (!scanner.Skip() || !scanner.Take(',')) return {};
  }
}

std::string_view DottedName::FindInObject(std::string_view json, std::size_t at, int depth) const {
  const char* const end = json.data() + json.size();
  // The values by their keys, shortest first. Of a repeated key the first counts.
  std::map<std::pair<std::size_t, std::string>, const char*> values;
  std::string decoded;
  const auto note = [&](std::string_view key, bool has_escapes, const char* value) {
    if (has_escapes) {
      decoded.clear();
      AppendUnescaped(key, &decoded);
      key = decoded;
    }
    if (HasKeyAt(at, key)) values.try_emplace({key.size(), std::string(key)}, value);
    return true;
  };
  if (!ForEachMember(json, end, 0, note)) return {};
  std::string_view best;
  for (const auto& [key, value] : values) {
    const std::string_view found = Find({value, end}, at + key.first + 1, depth + 1);
    if (!found.empty()) best = found;
    if (!best.empty() && best != "null") break;
  }
  return best;
}

}  // namespace carillon::sql
