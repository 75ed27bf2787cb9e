#include <algorithm>
#include <chrono>
#include <cmath>
#include <iostream>
#include <iterator>
#include <memory>
#include <mutex>

#include <fmt/ranges.h>

#include "base/process/resource_limits.h"
#include "base/text/ascii.h"
#include "base/text/split.h"
#include "base/text/units.h"
#include "client/sql.h"
#include "feed/services/exports/parquet_rows.h"
#include "feed/services/history/backup_query.h"
#include "query/events/field_survey.h"
#include "query/parser/sql.h"
#include "query/parser/sql_tokens.h"
#include "query/plan/type_table.h"
#include "query/result/render.h"
#include "tools/carillon/output/progress.h"
#include "tools/carillon/output/table.h"
#include "tools/carillon/output/unfold.h"
#include "tools/carillon/sql_prompt.h"
#include "tools/carillon/stop_signal.h"
#include "tools/carillon/verbs/backup_support.h"
#include "tools/carillon/verbs/verbs.h"

namespace carillon {
namespace {

struct SqlOptions {
  std::string sql;
  std::string as;
  std::optional<std::string> backup;
  std::vector<std::string> parameters;
  bool all = false;
  bool partial = false;
};

const VerbText kSqlText = {
    .name = "sql",
    .group = kForReading,
    .description = "Run a SQL query on the nodes",
    .examples =
        "FROM names a bucket, a view, or an event type.\n"
        "The columns of events are time, epoch, dc, cell, type, subtype, and event.\n"
        "Every other name is a field of the events, such as page or tuning.wallclock. The query\n"
        "runs on the nodes that store the events. Without SQL, the command opens a prompt, or\n"
        "reads the query from standard input. With --backup it reads a backup on this machine's\n"
        "cores instead, and needs no cluster.\n\n"
        "  carillon sql \"SELECT type, count(*) FROM events\n"
        "    WHERE time > now() - interval '10 min' GROUP BY type\"\n"
        "  carillon sql \"SELECT date_bin('10 s', time) t, percentile_cont(0.99) WITHIN GROUP\n"
        "    (ORDER BY ms) FROM events WHERE time > '-1h' GROUP BY t ORDER BY t\"\n"
        "  carillon sql --as csv 'SELECT * FROM events WHERE id = $1' --all -p 42\n"
        "  carillon sql --backup s3://safe/cluster1 \"SELECT sum(ms) FROM events WHERE time > "
        "'-90d'\"",
};

// Six digits are enough to read; --as csv has them all.
std::string Shortened(double number) {
  constexpr int kDigits = 6;
  const double size = std::abs(number);
  if (size == 0 || size >= 1e15 || size < 1e-4) return fmt::format("{:.6g}", number);
  const int before = static_cast<int>(std::floor(std::log10(size))) + 1;
  std::string text = fmt::format("{:.{}f}", number, std::max(2, kDigits - before));
  if (text.contains('.')) {
    text.erase(text.find_last_not_of('0') + 1);
    if (text.ends_with('.')) text.pop_back();
  }
  return text;
}

// Numbers to the right. What would move the cursor is shown as a space. `unfolds`: strings of
// several lines stand below their row.
std::string TableOf(const sql::Result& result, bool unfolds) {
  if (result.names.empty()) return Counted(result.rows.size(), "row") + " without columns\n";
  std::vector<Table::Column> columns;
  for (std::size_t i = 0; i < result.names.size(); ++i) {
    bool has_number = false;
    bool has_other = false;
    for (const std::vector<sql::Value>& row : result.rows) {
      (row[i].is_number() ? has_number : has_other) |= !row[i].is_null();
    }
    const bool is_right = has_number && !has_other;
    columns.push_back({result.names[i], is_right ? Table::Align::kRight : Table::Align::kLeft});
  }
  Table table(std::move(columns));
  for (const std::vector<sql::Value>& row : result.rows) {
    std::vector<std::string> cells;
    std::string below;
    for (const sql::Value& value : row) {
      std::string& cell = cells.emplace_back();
      if (value.kind == sql::Kind::kDouble && value.text.empty()) {
        cell = Shortened(value.number);
        continue;
      }
      sql::AppendText(value, &cell);
      if (unfolds) cell = Unfold(result.names[cells.size() - 1], cell, &below);
      for (char& c : cell) {
        if (static_cast<unsigned char>(c) < ' ' || c == 0x7f) c = ' ';
      }
    }
    table.Add(std::move(cells));
    if (!below.empty()) table.AddBelow(std::move(below));
  }
  return table.Render();
}

// Its texts are those of `answer`.
sql::Result ResultOf(const SqlAnswer& answer) {
  sql::Result result{.names = answer.columns, .rows = {}, .texts = nullptr};
  result.estimated = answer.estimated_columns;
  for (const std::vector<SqlValue>& row : answer.rows) {
    std::vector<sql::Value>& values = result.rows.emplace_back();
    for (const SqlValue& value : row) {
      switch (value.kind) {
        case SqlValue::Kind::kNull:
          values.push_back(sql::Value::Null());
          break;
        case SqlValue::Kind::kBool:
          values.push_back(sql::Value::Bool(value.integer != 0));
          break;
        case SqlValue::Kind::kInteger:
          values.push_back(sql::Value::Integer(value.integer));
          break;
        case SqlValue::Kind::kDouble:
          values.push_back(sql::Value::Double(value.number));
          break;
        case SqlValue::Kind::kTime:
          values.push_back(sql::Value::Time(value.integer));
          break;
        case SqlValue::Kind::kJson:
          values.push_back(sql::Value::Json(value.text));
          break;
        case SqlValue::Kind::kText:
        case SqlValue::Kind::kInterval:
          values.push_back(sql::Value::Text(value.text));
          break;
      }
    }
  }
  return result;
}

SqlValue ParameterOf(const std::string& text) {
  const std::optional<sql::Value> number = sql::NumberOf(text);
  if (number && number->kind == sql::Kind::kInteger && !sql::HasLeadingZero(text)) {
    return {.kind = SqlValue::Kind::kInteger, .integer = number->integer};
  }
  return {.kind = SqlValue::Kind::kText, .text = text};
}

// Its strings are those of `question`.
sql::SqlOptions OptionsOfQuestion(const SqlQuestion& question) {
  const auto now = SystemClock().WallNow().time_since_epoch();
  sql::SqlOptions options{.now_us = std::chrono::floor<std::chrono::microseconds>(now).count()};
  for (const SqlValue& one : question.parameters) {
    const bool is_integer = one.kind == SqlValue::Kind::kInteger;
    options.parameters.push_back(is_integer ? sql::Value::Integer(one.integer)
                                            : sql::Value::Text(one.text));
  }
  return options;
}

// As Client::Query, but the rows are in `result`.
StatusOr<SqlAnswer> AskBackup(const Session& session, const std::string& destination,
                              const SqlQuestion& question, const SqlProgressCallback& report,
                              sql::Result* result) {
  ASSIGN_OR_RETURN(const OpenedBackup opened, OpenRepository(session, destination));
  BackupQueryProgress progress;
  const auto so_far = [&progress] {
    return SqlProgress{.events = progress.events,
                       .value_bytes = progress.value_bytes,
                       .listed_events = progress.listed_events};
  };
  std::mutex reporting;
  const BackupQuery query{.sql = question.sql,
                          .options = OptionsOfQuestion(question),
                          .threads = UsableCores(),
                          .allow_partial = question.allow_partial,
                          .poll = [&] {
                            const std::lock_guard lock(reporting);
                            return report(so_far()) ? OkStatus() : Cancelled("stopped");
                          }};
  ASSIGN_OR_RETURN(BackupAnswer answer, QueryBackup(opened.repository.get(), query, &progress));
  *result = std::move(answer.result);
  SqlAnswer rest{.read = so_far(), .warnings = std::move(answer.warnings)};
  rest.partial = answer.partial;
  return rest;
}

std::string Summary(const SqlAnswer& answer, const sql::Result& result, double seconds) {
  std::string estimates;
  for (const std::uint32_t column : result.estimated) {
    if (column >= result.names.size()) continue;
    estimates += (estimates.empty() ? "; estimated: " : ", ") + result.names[column];
  }
  return fmt::format("{}; {} in the range, {} read ({}), in {}{}",
                     Counted(result.rows.size(), "row"),
                     Counted(answer.read.listed_events, "event"), FormatCount(answer.read.events),
                     FormatBytes(answer.read.value_bytes), FormatSeconds(seconds), estimates);
}

// Columns that are null everywhere: mostly a name that no event has.
std::string EmptyColumns(const sql::Result& result) {
  std::vector<std::string_view> names;
  for (std::size_t i = 0; i < result.names.size(); ++i) {
    const bool is_empty =
        std::all_of(result.rows.begin(), result.rows.end(),
                    [i](const std::vector<sql::Value>& row) { return row[i].is_null(); });
    if (is_empty) names.push_back(result.names[i]);
  }
  return fmt::format("{}", fmt::join(names, ", "));
}

// The planner leaves the type of a sum open, although that of numbers is a number.
sql::Kind KindOfOutput(const sql::Query& query, const sql::Expression& value) {
  if (!query.groups || value.op != sql::Op::kSlot || value.slot < query.keys.size()) {
    return value.kind;
  }
  const sql::Aggregate& aggregate = query.aggregates[value.slot - query.keys.size()];
  const bool is_average = aggregate.kind == sql::AggregateKind::kAverage ||
                          aggregate.kind == sql::AggregateKind::kDistinctAverage;
  if (is_average && value.kind == sql::Kind::kNull) return sql::Kind::kDouble;
  if (aggregate.kind != sql::AggregateKind::kSum) return value.kind;
  const sql::Kind kind = aggregate.argument->kind;
  return kind == sql::Kind::kInteger || kind == sql::Kind::kDouble ? kind : value.kind;
}

// The types that the SQL fixes for its columns; an answer has only those of its values. Empty: the
// query cannot be planned without a node, as a join cannot.
std::vector<sql::Kind> KindsOfColumns(const SqlQuestion& question,
                                      const std::vector<std::string>& names) {
  const auto query = sql::ParseSql(question.sql, OptionsOfQuestion(question));
  if (!query.ok() || !std::ranges::equal((*query)->outputs, names, {}, &sql::Output::name)) {
    return {};
  }
  std::vector<sql::Kind> kinds;
  for (const sql::Output& output : (*query)->outputs) {
    kinds.push_back(KindOfOutput(**query, output.value));
  }
  return kinds;
}

std::string ParquetOf(const SqlQuestion& question, const sql::Result& result) {
  ParquetRows parquet =
      RowsAsParquet(result.names, result.rows, KindsOfColumns(question, result.names));
  for (const std::string& warning : parquet.warnings) PrintWarning(warning);
  return std::move(parquet.file);
}

Outcome RunSql(Session* session, const SqlOptions& options) {
  ASSIGN_OR_RETURN(Client* const client,
                   options.backup ? StatusOr<Client*>(nullptr) : session->client());
  SqlQuestion question{.sql = options.sql};
  question.all = options.all;
  question.allow_partial = options.partial;
  for (const std::string& text : options.parameters)
    question.parameters.push_back(ParameterOf(text));
  const StopSignal stop(StopSignal::Exit::kWhenDone);  // the prompt goes on
  const bool shows_progress = MayDrawProgress();
  DrawPacer pacer;
  bool has_drawn = false;
  const Instant began = SystemClock().Now();
  const auto elapsed = [&] {
    return std::chrono::duration<double>(SystemClock().Now() - began).count();
  };
  const auto report = [&](const SqlProgress& progress) {
    if (shows_progress && pacer.IsDue(SystemClock().Now())) {
      std::fprintf(stderr, "\r%s read, %s\x1b[K", Counted(progress.events, "event").c_str(),
                   FormatSeconds(elapsed()).c_str());
      has_drawn = true;
    }
    return !stop.IsRaised();
  };
  sql::Result result;
  const StatusOr<SqlAnswer> answer =
      options.backup ? AskBackup(*session, *options.backup, question, report, &result)
                     : client->Query(question, report);
  if (has_drawn) std::fprintf(stderr, "\r\x1b[K");
  if (stop.IsRaised()) return Cancelled("stopped before the result was complete");
  RETURN_IF_ERROR(answer.status());
  if (!options.backup) result = ResultOf(*answer);
  const std::string empty = EmptyColumns(result);
  if (!result.rows.empty() && !empty.empty()) {
    PrintError(fmt::format("{} is null in every row; carillon types lists the fields", empty));
  }
  const std::string as = options.as.empty() ? (session->json() ? "json" : "table") : options.as;
  std::string text = as == "csv"       ? sql::RowsCsv(result)
                     : as == "ndjson"  ? sql::RowsNdjson(result)
                     : as == "json"    ? sql::RowsJson(result) + "\n"
                     : as == "parquet" ? ParquetOf(question, result)
                                       : TableOf(result, IsTerminal(1));
  RETURN_IF_ERROR(session->out().Write(text));
  RETURN_IF_ERROR(session->out().Flush());
  if (shows_progress && as == "table") {
    std::fprintf(stderr, "%s\n", Summary(*answer, result, elapsed()).c_str());
  }
  for (const std::string& warning : answer->warnings) PrintWarning(warning);
  return answer->partial ? ExitCode::kPartial : ExitCode::kDone;
}

// The types of the newest events and their fields, as queries name them.
std::vector<std::string> NamesOfEvents(Session* session) {
  std::vector<std::string> names = {session->options.bucket};
  const StatusOr<Client*> client = session->client();
  if (!client.ok()) return names;
  const StatusOr<SqlAnswer> answer = (*client)->Query(
      {.sql = fmt::format(
           "SELECT type, event FROM bucket.\"{}\" WHERE time > '-7d' ORDER BY time DESC "
           "LIMIT 2000",
           session->options.bucket)});
  if (!answer.ok()) return names;
  FieldSurvey survey;
  for (const std::vector<SqlValue>& row : answer->rows) {
    names.push_back(PlainName(row[0].text));
    survey.Add(row[1].text);
  }
  for (const auto& [path, field] : survey.fields()) names.push_back(path);
  return names;
}

Outcome RunSqlPrompt(Session* session, SqlOptions options) {
  if (!options.backup) RETURN_IF_ERROR(session->client().status());  // may ask for a password
  std::fputs("End a query with a semicolon. Tab completes names, and Ctrl-D quits.\n", stderr);
  SqlPrompt prompt(
      [&] { return options.backup ? std::vector<std::string>() : NamesOfEvents(session); });
  while (std::optional<std::string> sql = prompt.Read()) {
    options.sql = *std::move(sql);
    const Outcome outcome = RunSql(session, options);
    if (!outcome.status.ok()) PrintError(session->ExplainFailure(outcome.status));
  }
  return ExitCode::kDone;
}

// FROM chooses the bucket, and a type there is one of the bucket `events`.
Status CheckReadsBucket(const std::string& query, const std::string& bucket) {
  const auto names_bucket = [&](const sql::SqlToken& token) {
    const std::string_view text =
        std::string_view(query).substr(token.begin, token.end - token.begin);
    return !token.is_free_text &&
           std::ranges::equal(TrimAny(text, "\""), bucket, {}, AsciiLower, AsciiLower);
  };
  const std::vector<sql::SqlToken> tokens = sql::TokensOf(query);
  if (bucket == sql::kBucketOfEvents || tokens.empty() ||
      std::ranges::any_of(tokens, names_bucket)) {
    return OkStatus();
  }
  return InvalidArgument(
      "the query does not read --bucket {0}: write FROM \"{0}\" WHERE type = '...', or leave the "
      "option out",
      bucket);
}

Outcome RunSqlCommand(Session* session, SqlOptions options, bool has_bucket) {
  if (options.as == "parquet" && (IsTerminal(1) || (options.sql.empty() && IsTerminal(0)))) {
    return UsageError(InvalidArgument("Parquet is a binary file of one query: use SQL > FILE"));
  }
  if (options.sql.empty() && IsTerminal(0)) return RunSqlPrompt(session, std::move(options));
  if (options.sql.empty()) options.sql.assign(std::istreambuf_iterator<char>(std::cin), {});
  if (options.sql.empty()) return UsageError(InvalidArgument("SQL is required"));
  const Status reads =
      has_bucket ? CheckReadsBucket(options.sql, session->options.bucket) : OkStatus();
  return reads.ok() ? RunSql(session, options) : UsageError(reads);
}

}  // namespace

void AddSql(CommandParser* parser, Session* session) {
  auto options = std::make_shared<SqlOptions>();
  Command verb = parser->root().AddVerb(kSqlText);
  verb.OptionalPositional("SQL", &options->sql, "one SELECT, in PostgreSQL's syntax");
  verb.Values("-p,--parameter", &options->parameters, "the value of $1, then of $2, and so on");
  const std::vector<std::string> formats = {"table", "csv", "ndjson", "json", "parquet"};
  verb.Choice("--format", &options->as, formats, "how to print the rows (table by default)");
  verb.Choice("--as", &options->as, formats, "the same as --format");
  verb.Value("--backup", &options->backup,
             "query this backup instead of the cluster: s3://BUCKET/PREFIX, or a directory");
  verb.Flag("--all", &options->all, "read the whole bucket if the query has no start time");
  verb.Flag("--partial", &options->partial,
            "if too many nodes are down, return a result that may be incomplete");
  verb.OnRun(
      [=] { return OutcomeOfRead(RunSqlCommand(session, *options, parser->IsGiven("--bucket"))); });
}

}  // namespace carillon
