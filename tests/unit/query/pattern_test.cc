#include "query/functions/pattern.h"

#include <array>

#include <gtest/gtest.h>

#include "base/random.h"

namespace carillon::sql {
namespace {

template <std::size_t N>
std::string SomeTokens(const std::array<const char*, N>& tokens, std::uint64_t most,
                       Random* random) {
  std::string text;
  for (std::uint64_t i = random->Below(most + 1); i > 0; --i) text += tokens[random->Below(N)];
  return text;
}

constexpr std::array kTextTokens = {"a", "b", "ab", "A", "k", "K", "\u212a",        "é",
                                    "É", "%", ".",  "{", "|", "1", "--------------"};

// An expression that begins with flags is left to RE2 alone, which makes it the judge.
void ExpectSameMatches(const Pattern& pattern, const std::string& expression, Random* random) {
  const auto judge =
      Pattern::Make(Pattern::Kind::kExpression, "(?s)" + expression, pattern.ignores_case());
  ASSERT_TRUE(judge.ok()) << expression;
  ASSERT_EQ((*judge)->substrings(), std::vector<std::vector<std::string>>(1));
  for (int i = 0; i < 40; ++i) {
    const std::string text = SomeTokens(kTextTokens, i % 2 == 0 ? 3 : 12, random);
    ASSERT_EQ(pattern.Matches(text), (*judge)->Matches(text)) << pattern.name() << " on " << text;
  }
}

TEST(PatternTest, MatchesLikeAsItsExpressionDoes) {
  constexpr std::array<std::pair<const char*, const char*>, 9> kTokens = {{{"%", ".*"},
                                                                           {"%", ".*"},
                                                                           {"_", "."},
                                                                           {"a", "a"},
                                                                           {"b", "b"},
                                                                           {"K", "K"},
                                                                           {"é", "é"},
                                                                           {"\\%", "%"},
                                                                           {"--", "--"}}};
  Random random(1);
  for (int i = 0; i < 1500; ++i) {
    std::string like;
    std::string expression = "\\A";
    for (std::uint64_t left = random.Below(6); left > 0; --left) {
      const auto& [of_like, of_expression] = kTokens[random.Below(kTokens.size())];
      like += of_like;
      expression += of_expression;
    }
    const auto pattern = Pattern::Make(Pattern::Kind::kLike, like, random.OneIn(2));
    ExpectSameMatches(**pattern, expression + "\\z", &random);
  }
}

TEST(PatternTest, NeedsOnlySubstringsThatEveryMatchHas) {
  constexpr std::array kTokens = {"a",    "b", "ab",  "k",   "é",   "*",     "?",     "+", "{0}",
                                  "{1,",  "}", "|",   "(",   "(?:", ")",     "(a|b)", "[", "]",
                                  "[^a]", ".", "\\.", "\\|", "\\d", "\\x61", "^",     "$", "(?i)"};
  Random random(2);
  for (int i = 0; i < 3000; ++i) {
    const std::string expression = SomeTokens(kTokens, 6, &random);
    const auto pattern = Pattern::Make(Pattern::Kind::kExpression, expression, random.OneIn(2));
    if (pattern.ok()) ExpectSameMatches(**pattern, expression, &random);
  }
}

TEST(PatternTest, NamesTheSubstringsOfEachAlternative) {
  using Alternatives = std::vector<std::vector<std::string>>;
  const auto of = [](Pattern::Kind kind, std::string_view text) {
    return (*Pattern::Make(kind, text, false))->substrings();
  };
  EXPECT_EQ(of(Pattern::Kind::kLike, "%time_out\\%%"), Alternatives({{"time", "out%"}}));
  EXPECT_EQ(of(Pattern::Kind::kExpression, R"(^errors? \d+ (a|b)\.com|panic)"),
            Alternatives({{"error", " ", " ", ".com"}, {"panic"}}));
}

}  // namespace
}  // namespace carillon::sql
