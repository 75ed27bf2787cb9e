#include "query/pattern.h"

#include <algorithm>
#include <array>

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

struct Rewrite {
  std::string_view from;
  std::string_view outside;  // of brackets; empty: as it is
  std::string_view inside;
};
constexpr auto kRewrites = std::to_array<Rewrite>({
    {R"(\w)", R"([\pL\p{Nd}_])", R"(\pL\p{Nd}_)"},
    {R"(\W)", R"([^\pL\p{Nd}_])", ""},
    {R"(\s)", "[[:space:]]", "[:space:]"},
    {R"(\S)", "[^[:space:]]", "[:^space:]"},
    {R"(\Z)", R"(\z)", ""},
    {"[:alpha:]", "", R"(\pL)"},
    {"[:alnum:]", "", R"(\pL\p{Nd})"},
    {"[:word:]", "", R"(\pL\p{Nd}_)"},
    {"[:upper:]", "", R"(\p{Lu})"},
    {"[:lower:]", "", R"(\p{Ll})"},
});

// A regular expression of PostgreSQL, as RE2 spells it.
struct Translation {
  std::string expression;
  bool has_boundary = false;  // \b or \B
  bool has_greedy = false;    // quantifiers or alternatives
  bool has_lazy = false;
  bool has_collation = false;  // [[.a.]] or [[=a=]]
};

// The size of what begins `rest` and is copied as a whole.
std::size_t NoteToken(std::string_view rest, bool* in_brackets, Translation* to) {
  if (rest[0] == '\\') {
    to->has_boundary = to->has_boundary || rest.starts_with("\\b") || rest.starts_with("\\B");
    return 2;
  }
  if (*in_brackets) {
    to->has_collation = to->has_collation || rest.starts_with("[.") || rest.starts_with("[=");
    const std::size_t end = rest.starts_with("[:") ? rest.find(":]") : std::string_view::npos;
    if (end != std::string_view::npos) return end + 2;
    *in_brackets = rest[0] != ']';
    return 1;
  }
  if (rest[0] == '[') {
    *in_brackets = true;
    return rest.starts_with("[^]") ? 3 : rest.starts_with("[]") ? 2 : 1;
  }
  if (rest.starts_with("(?")) return 2;
  if (std::string_view("*+?}|").find(rest[0]) == std::string_view::npos) return 1;
  const bool is_lazy = rest.substr(1).starts_with('?');
  (is_lazy ? to->has_lazy : to->has_greedy) = true;
  return is_lazy ? 2 : 1;
}

Translation Translate(std::string_view rest) {
  Translation to;
  bool in_brackets = false;
  while (!rest.empty()) {
    const auto* const rewrite = std::ranges::find_if(kRewrites, [&](const Rewrite& one) {
      return rest.starts_with(one.from) && !(in_brackets ? one.inside : one.outside).empty();
    });
    if (rewrite != kRewrites.end()) {
      to.expression += in_brackets ? rewrite->inside : rewrite->outside;
      rest.remove_prefix(rewrite->from.size());
      continue;
    }
    const std::string_view token = rest.substr(0, NoteToken(rest, &in_brackets, &to));
    to.expression += token;
    rest.remove_prefix(token.size());
  }
  return to;
}

bool EndsInEscape(std::string_view like) {
  return (like.size() - (like.find_last_not_of('\\') + 1)) % 2 == 1;
}

}  // namespace

Pattern::Pattern(std::string name) : name_(std::move(name)) {}
Pattern::~Pattern() = default;

StatusOr<std::shared_ptr<const Pattern>> Pattern::Make(Kind kind, std::string_view pattern,
                                                       bool ignores_case) {
  if (kind == Kind::kLike && EndsInEscape(pattern)) {
    return InvalidArgument("a LIKE pattern must not end with a backslash: write two");
  }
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
  options.set_dot_nl(true);
  const Translation translation = kind == Kind::kLike
                                      ? Translation{.expression = ExpressionOfLike(pattern)}
                                      : Translate(pattern);
  if (translation.has_collation) {
    return InvalidArgument("invalid regular expression '{}': [[. .]] and [[= =]] are not supported",
                           pattern);
  }
  // PostgreSQL takes the longest match, or the shortest if the first quantifier is lazy.
  options.set_longest_match(kind == Kind::kSearch && !translation.has_lazy);
  if (translation.has_boundary) {
    made->caveat_ =
        "\\b and \\B in a regular expression test for a boundary of ASCII words; in PostgreSQL "
        "they "
        "are characters";
  } else if (kind == Kind::kSearch && translation.has_lazy && translation.has_greedy) {
    made->caveat_ =
        "a regular expression that mixes greedy and lazy parts matches as in Perl; PostgreSQL may "
        "take another match";
  }
  made->expression_ = std::make_unique<re2::RE2>(translation.expression, options);
  if (!made->expression_->ok()) {
    return InvalidArgument("invalid regular expression '{}': {}", pattern,
                           made->expression_->error());
  }
  return std::shared_ptr<const Pattern>(std::move(made));
}

bool Pattern::Find(std::string_view text, std::size_t from,
                   std::span<std::string_view> groups) const {
  std::array<re2::StringPiece, kMaxGroups> found;
  const int wanted =
      std::min(static_cast<int>(std::min(groups.size(), kMaxGroups)), this->groups() + 1);
  const re2::StringPiece all(text.data() == nullptr ? "" : text.data(), text.size());
  const std::size_t size = text.size();
  if (!expression_->Match(all, from, size, re2::RE2::UNANCHORED, found.data(), wanted))
    return false;
  for (std::size_t i = 0; i < std::min(groups.size(), kMaxGroups); ++i) {
    groups[i] = {found[i].data(), found[i].size()};
  }
  return true;
}

int Pattern::groups() const {
  return expression_->NumberOfCapturingGroups();
}

std::size_t Pattern::memory() const {
  constexpr std::size_t kInstructionBytes = 32;  // with its part of the parsed expression
  const int instructions = expression_ == nullptr ? 0 : expression_->ProgramSize();
  return name_.size() + inner_.size() + static_cast<std::size_t>(instructions) * kInstructionBytes;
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
