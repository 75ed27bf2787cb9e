#include "tools/carillon/log_columns.h"

#include <utility>
#include <vector>

#include "base/text/controls.h"
#include "query/parser/log_definitions.h"
#include "tools/carillon/output/table.h"

namespace carillon {

StatusOr<std::string> ConditionForBucket(Session* session, const std::string& bucket,
                                         const std::string& condition) {
  if (!sql::NamesLogColumn(condition)) return condition;
  const StatusOr<NamedBucket> found = session->FindBucket(bucket);
  if (found.status().code() == StatusCode::kNotFound) return condition;  // the command reports it
  RETURN_IF_ERROR(found.status());
  return sql::WithLogColumnsDefined(condition, found->properties.log_columns);
}

EventOutput EventOutputOf(Session* session) {
  if (!IsTerminal(1) || session->json()) return {&session->out(), /*unfolds=*/false};
  return {&session->out(), /*unfolds=*/true, [session] {
            return session->FindBucket().value_or(NamedBucket()).properties.log_columns;
          }};
}

void ShowLogColumns(Client* client, const std::string& bucket,
                    const LogColumnDefinitions& columns) {
  std::vector<Table::Column> heads = {{"type"}};
  SqlQuestion question;
  question.sql = "SELECT type";
  for (const auto& [name, definition] : columns) {
    heads.push_back({name});
    question.sql += fmt::format(", coalesce(left({}::text, 30), 'null')", name);
  }
  heads.push_back({"event"});
  const std::size_t shown = heads.size();
  question.sql += ", left(event::text, 70)";
  // A node warns only of the unknown fields that the query itself names.
  for (const auto& [name, definition] : columns) {
    if (!definition.empty()) question.sql += fmt::format(", ({}) IS NULL", definition);
  }
  question.sql +=
      fmt::format(" FROM bucket.\"{}\" WHERE epoch >= 0 ORDER BY time DESC LIMIT 8", bucket);
  const StatusOr<SqlAnswer> answer = client->Query(question);
  if (!answer.ok())
    return PrintWarning(fmt::format("cannot show examples: {}", Message(answer.status())));
  if (answer->rows.empty()) return;
  Table table(std::move(heads));
  for (const auto& row : answer->rows) {
    std::vector<std::string> cells;
    cells.reserve(shown);
    for (std::size_t i = 0; i < shown; ++i) cells.push_back(EscapeControls(row.at(i).text));
    table.Add(std::move(cells));
  }
  fmt::print(stderr, "The newest events:\n{}\n", table.Render());
  for (const std::string& warning : answer->warnings) PrintWarning(warning);
  PrintError("stored events follow this change; the rows that views have stored stay as they are");
}

}  // namespace carillon
