#include "query/parser/log_definitions.h"

#include <algorithm>
#include <set>
#include <vector>

#include "base/reason.h"
#include "base/text/split.h"
#include "query/events/log_column_names.h"
#include "query/parser/sql.h"
#include "query/parser/sql_tokens.h"
#include "query/plan/fingerprint.h"
#include "query/values/letters.h"

namespace carillon::sql {
namespace {

std::string LongFormOf(std::string_view name, std::string_view definition) {
  return fmt::format("{0}('{1}', event.{1}, ({2}))", kLogColumnFunction, name, definition);
}

// The text of each token, with names as the parser reads them.
std::vector<std::string> WordsOfTokens(const std::string& sql,
                                       const std::vector<SqlToken>& tokens) {
  std::vector<std::string> words;
  for (const SqlToken& token : tokens) {
    const std::string word = sql.substr(token.begin, token.end - token.begin);
    const std::string_view quoted = TrimAny(word, "\"");
    words.push_back(IsLogColumnName(quoted) || quoted == "events" ? std::string(quoted)
                                                                  : AsciiLowered(word));
  }
  return words;
}

int NestingOfWord(std::string_view word) {
  if (word == "(") return 1;
  return word == ")" ? -1 : 0;
}

// Whether `text` stays one operand within parentheses.
bool StaysInParentheses(const std::string& text) {
  int depth = 0;
  const std::vector<std::string> words = WordsOfTokens(text, TokensOf(text));
  for (const std::string& word : words) {
    depth += NestingOfWord(word);
    if (depth < 0 || word.starts_with("--")) return false;
  }
  return depth == 0 && !words.empty();
}

Status CheckDefinition(const std::string& name, const std::string& definition) {
  constexpr std::size_t kMaxBytes = 2000;  // the cluster state holds it
  constexpr std::int64_t kLaterUs = 1'800'000'123'456'789;
  if (definition.size() > kMaxBytes) return InvalidArgument("it has more than {} bytes", kMaxBytes);
  if (!StaysInParentheses(definition)) {
    return InvalidArgument(
        "expected one SQL expression, with matching quotes and parentheses, and without a comment");
  }
  const std::string select = fmt::format("SELECT {} FROM events", LongFormOf(name, definition));
  const auto query = ParseSql(select, {});
  if (!query.ok()) {
    const ErrorFacts facts = FactsOf(query.status());
    return InvalidArgument(
        "{}", facts.sql_position == 0 ? std::string(Message(query.status())) : facts.subject);
  }
  ASSIGN_OR_RETURN(const auto later, ParseSql(select, {.now_us = kLaterUs}));
  const auto is_of_event = [](const Column& column) {
    return column.source == Column::Source::kField || column.source == Column::Source::kEvent ||
           column.source == Column::Source::kType || column.source == Column::Source::kSubtype;
  };
  if (later->groups || !std::ranges::all_of(later->columns, is_of_event) ||
      FingerprintOf(**query) != FingerprintOf(*later)) {
    return InvalidArgument(
        "it may use only the fields, type, and subtype of one event, and no clock");
  }
  return OkStatus();
}

}  // namespace

Status CheckLogColumns(const LogColumnDefinitions& definitions) {
  for (const auto& [name, definition] : definitions) {
    if (!IsLogColumnName(name)) {
      return InvalidArgument(
          "no log column '{}': want _level, _message, _duration_ms, _trace_id, or _http_status",
          name);
    }
    const Status checked = definition.empty() ? OkStatus() : CheckDefinition(name, definition);
    if (!checked.ok()) return Annotate(checked, "the definition of " + name);
  }
  return OkStatus();
}

std::string WithLogColumnsDefined(const std::string& condition,
                                  const LogColumnDefinitions& definitions) {
  if (definitions.empty()) return condition;
  const std::vector<SqlToken> tokens = TokensOf(condition);
  const std::vector<std::string> words = WordsOfTokens(condition, tokens);
  // An index before the first word wraps around.
  const auto is_at = [&](std::size_t i, std::string_view word) {
    return i < words.size() && words[i] == word;
  };
  std::string defined;
  std::size_t copied = 0;
  int depth = 0;  // within a long form
  for (std::size_t i = 0; i < words.size(); ++i) {
    if (depth > 0 || is_at(i - 1, kLogColumnFunction))
      depth = std::max(depth + NestingOfWord(words[i]), 0);
    const auto definition = definitions.find(words[i]);
    const std::size_t first = is_at(i - 1, ".") && is_at(i - 2, "events") ? i - 2 : i;
    if (depth > 0 || definition == definitions.end() || is_at(first - 1, ".") ||
        is_at(i + 1, ".")) {
      continue;
    }
    defined.append(condition, copied, tokens[first].begin - copied);
    defined += LongFormOf(definition->first, definition->second);
    copied = tokens[i].end;
  }
  return defined.append(condition, copied);
}

bool NamesLogColumn(const std::string& condition) {
  return std::ranges::any_of(WordsOfTokens(condition, TokensOf(condition)), IsLogColumnName);
}

StatusOr<std::shared_ptr<const Query>> QueryOfLogColumn(std::string_view name,
                                                        std::string_view definition,
                                                        std::string_view witness) {
  std::string value = LongFormOf(name, definition);
  if (!witness.empty()) value = fmt::format("CASE WHEN {} IS NOT NULL THEN {} END", witness, value);
  return ParseSql(fmt::format("SELECT {} FROM events", value), {.was_accepted = true});
}

void StatementDefinitions::AddBucket(const std::string& bucket) {
  if (!by_bucket_.contains(bucket)) by_bucket_.emplace(bucket, find_(bucket));
}

StatusOr<std::string> StatementDefinitions::Use(const std::string& bucket,
                                                const std::string& column) {
  std::set<std::string> found;
  for (const auto& [name, definitions] : by_bucket_) {
    if (!bucket.empty() && name != bucket) continue;
    found.insert(definitions.contains(column) ? definitions.at(column) : "");
  }
  if (found.size() > 1) {
    return InvalidArgument("the buckets define {} in different ways: select it in the subquery",
                           column);
  }
  if (found.empty() || found.begin()->empty()) return std::string();
  are_used_ = true;
  return *found.begin();
}

}  // namespace carillon::sql
