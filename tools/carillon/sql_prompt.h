#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace carillon {

// Whether `text` ends with a semicolon that is outside quotes and comments. Pure.
bool EndsStatement(std::string_view text);

// The result of Tab completion: the names that begin with the last word of `line`, ignoring case,
// and their common prefix. Pure.
struct SqlCompletion {
  std::vector<std::string> names;
  std::size_t typed = 0;  // bytes of the word
  std::string common;     // replaces the word
};
SqlCompletion CompleteSql(std::string_view line, const std::vector<std::string>& names);

// Reads statements from the terminal, with line editing, history, and completion. The history is
// kept in $XDG_STATE_HOME/carillon/sql_history. At most one SqlPrompt may exist at a time, and it
// is not thread-safe.
class SqlPrompt {
 public:
  // `names` returns tables and fields. It is called at the first Tab.
  explicit SqlPrompt(std::function<std::vector<std::string>()> names);
  ~SqlPrompt();
  SqlPrompt(const SqlPrompt&) = delete;
  SqlPrompt& operator=(const SqlPrompt&) = delete;

  // The next statement; nullopt: the user quits. Ctrl-C discards what was typed.
  std::optional<std::string> Read();

 private:
  struct Editor;
  const std::unique_ptr<Editor> editor_;
};

}  // namespace carillon
