#include "query/pattern.h"

#include <re2/re2.h>

namespace carillon::sql {
namespace {

constexpr std::int64_t kMaxMemory = 8 << 20;

// LIKE's pattern as a regular expression for the whole text. A backslash takes the next character
// as it is.
std::string ExpressionOfLike(std::string_view like) {
  std::string expression = "\\A(?:";
  for (std::size_t i = 0; i < like.size(); ++i) {
    if (like[i] == '%') {
      expression += ".*";
    } else if (like[i] == '_') {
      expression += ".";
    } else {
      if (like[i] == '\\' && i + 1 < like.size()) ++i;
      const char c = like[i];
      const bool is_plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
                            (c >= '0' && c <= '9') || static_cast<unsigned char>(c) >= 0x80;
      if (!is_plain) expression += '\\';
      expression += c;
    }
  }
  return expression + ")\\z";
}

}  // namespace

Pattern::Pattern(std::string name) : name_(std::move(name)) {}
Pattern::~Pattern() = default;

StatusOr<std::shared_ptr<const Pattern>> Pattern::Make(Kind kind, std::string_view pattern,
                                                       bool ignores_case) {
  std::string name = kind == Kind::kLike ? "like " : "expression ";
  name += ignores_case ? "i " : "c ";
  std::shared_ptr<Pattern> made(new Pattern(name + std::string(pattern)));
  if (kind == Kind::kLike && !ignores_case) {
    std::string_view inner = pattern;
    made->begins_ = !inner.starts_with('%');
    if (!made->begins_) inner.remove_prefix(1);
    made->ends_ = !inner.ends_with('%');
    if (!made->ends_) inner.remove_suffix(1);
    if (inner.find_first_of("%_\\") == std::string_view::npos) {
      made->inner_ = inner;
      return std::shared_ptr<const Pattern>(std::move(made));
    }
  }
  re2::RE2::Options options;
  options.set_log_errors(false);
  options.set_case_sensitive(!ignores_case);
  options.set_max_mem(kMaxMemory);
  options.set_dot_nl(kind == Kind::kLike);
  const std::string expression =
      kind == Kind::kLike ? ExpressionOfLike(pattern) : std::string(pattern);
  made->expression_ = std::make_unique<re2::RE2>(expression, options);
  if (!made->expression_->ok()) {
    return InvalidArgument("invalid regular expression '{}': {}", pattern,
                           made->expression_->error());
  }
  return std::shared_ptr<const Pattern>(std::move(made));
}

bool Pattern::Matches(std::string_view text) const {
  if (expression_ != nullptr) {
    return re2::RE2::PartialMatch(re2::StringPiece(text.data(), text.size()), *expression_);
  }
  if (begins_ && ends_) return text == inner_;
  if (begins_) return text.starts_with(inner_);
  if (ends_) return text.ends_with(inner_);
  return text.find(inner_) != std::string_view::npos;
}

}  // namespace carillon::sql
