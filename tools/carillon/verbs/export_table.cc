#include "tools/carillon/verbs/export_table.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "base/model/event_name.h"
#include "feed/services/exports/table_sql.h"
#include "feed/services/exports/window_files.h"
#include "tools/carillon/event_question.h"

namespace carillon {

StatusOr<std::vector<ExportColumn>> ProposeColumnsOfBucket(Client* client,
                                                           const std::string& bucket,
                                                           const std::string& types) {
  constexpr std::size_t kSampledTypes = 32;
  constexpr std::size_t kSampleOfType = 1000;
  RangeQuery range{.bucket = bucket, .range = kEveryEpoch, .filter = {.type = types}};
  SqlQuestion question = AskEvents("type, count(*)", range, "");
  question.sql += fmt::format(" GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT {}", kSampledTypes);
  ASSIGN_OR_RETURN(const SqlAnswer frequent, client->Query(question));
  FieldSurvey survey;
  for (const std::vector<SqlValue>& type : frequent.rows) {
    range.filter.type = NamesOf(type[0].text);
    question = AskEvents("event", range, "");
    question.sql += fmt::format(" ORDER BY time DESC LIMIT {}", kSampleOfType);
    ASSIGN_OR_RETURN(const SqlAnswer sample, client->Query(question));
    for (const std::vector<SqlValue>& row : sample.rows) survey.Add(row[0].text);
  }
  if (survey.events() == 0) {
    return FailedPrecondition("bucket {} has no events to take columns from: give --column",
                              bucket);
  }
  const std::size_t one_percent = std::min(survey.events(), kSampleOfType) / 100;
  std::vector<std::string> left_out;
  std::vector<ExportColumn> columns = ProposeColumns(survey, one_percent, &left_out);
  if (!left_out.empty()) {
    PrintWarning(fmt::format(
        "these fields get no column, because engines would misread or confuse their names: {}. "
        "The column event has them",
        fmt::join(left_out, ", ")));
  }
  return columns;
}

Outcome PrintProposedColumns(Session* session, const std::string& types) {
  ASSIGN_OR_RETURN(Client* const client, session->client());
  ASSIGN_OR_RETURN(const std::vector<ExportColumn> columns,
                   ProposeColumnsOfBucket(client, session->options.bucket, types));
  std::string text;
  for (const ExportColumn& column : columns) text += fmt::format("--column '{}'\n", column.Text());
  return session->out().Write(text);
}

Outcome PrintTableSql(Session* session, Destination* destination, const std::string& types,
                      const std::string& engine) {
  const std::string& bucket = session->options.bucket;
  const std::string table = WindowFiles{.bucket = bucket, .types = types}.Subject();
  ASSIGN_OR_RETURN(const TableVersion version, TableColumns(destination, table).Read());
  if (version.number == 0) {
    return NotFound(
        "{} has no table {}: give the --bucket and --type of its export, or create it with --table",
        destination->place(), table);
  }
  ASSIGN_OR_USAGE(
      const std::string sql,
      TableSql(engine, {.place = destination->place(), .table = table, .view = bucket}, version));
  return session->out().Write(sql);
}

}  // namespace carillon
