// carillon_survey(server, seconds): which tables and columns the events of a server want, for
// carillon_refresh (carillon--1.0.sql).
#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "query/events/log_column_names.h"
#include "tools/postgres/rows/answer_text.h"
#include "tools/postgres/rows/cells.h"
#include "tools/postgres/rows/node_rows.h"
#include "tools/postgres/rows/table_column.h"
// After the headers of C++
#include "tools/postgres/options.h"
#include "tools/postgres/protected.h"
#include "tools/postgres/waiting.h"

namespace carillon::postgres {
namespace {

constexpr int kEvents = 2'000;            // of each type
constexpr char kAllTypes[] = "";          // of the table with all events
constexpr std::size_t kMaxColumns = 500;  // of a table; PostgreSQL has room for 1,600

struct Survey {
  explicit Survey(const NodeEndpoint& door) : rows(door) {}
  NodeRows rows;
  CellReader cells;
  long long from = 0;  // second
  std::map<std::string, FieldSurvey> types;

  void Ask(const std::string& bucket, std::string_view what, std::string_view behind,
           const std::string& parameters) {
    Question question{.has_conditions = true, .parameters = parameters};
    question.sql = std::string("SELECT ").append(what) + " FROM bucket." + bucket +
                   " WHERE epoch >= " + std::to_string(from) + std::string(behind);
    rows.Ask(std::move(question));
  }
};

struct Column {
  std::string_view type;
  std::string_view field;
  std::string_view data_type;
  std::size_t events = 0;  // that have the field
};

// The most frequent ones come first, and those that the nodes compute come last.
std::vector<Column> ColumnsOf(const Survey& survey) {
  std::vector<Column> columns;
  for (const auto& [type, fields] : survey.types) {
    const std::size_t first = columns.size();
    for (const auto& [path, field] : fields.fields()) {
      const bool is_column = !ColumnNameOf(path).empty() && !ColumnTypeOf(field).empty();
      if (is_column)
        columns.push_back({.type = type,
                           .field = path,
                           .data_type = ColumnTypeOf(field),
                           .events = field.events});
    }
    std::stable_sort(columns.begin() + static_cast<std::ptrdiff_t>(first), columns.end(),
                     [](const Column& a, const Column& b) { return a.events > b.events; });
    columns.resize(std::min(columns.size(), first + kMaxColumns));
    for (const auto& [name, data_type] : sql::kLogColumns) {
      const bool is_own =
          std::any_of(columns.begin() + static_cast<std::ptrdiff_t>(first), columns.end(),
                      [wanted = name](const Column& one) { return one.field == wanted; });
      if (!is_own) columns.push_back({.type = type, .field = name, .data_type = data_type});
    }
  }
  return columns;
}

void AddRow(ReturnSetInfo* result, const char* type, const char* table, const char* column,
            const char* column_type, const char* field) {
  Datum values[5] = {0};
  bool nulls[5] = {false};
  int number = 0;
  for (const char* one : {type, table, column, column_type, field}) {
    nulls[number] = one == nullptr;
    if (one != nullptr) values[number] = CStringGetTextDatum(one);
    ++number;
  }
  tuplestore_putvalues(result->setResult, result->setDesc, values, nulls);
}

// Copies in PostgreSQL's memory: what it is called with must not be lost by its errors.
const char* Copy(std::string_view text) {
  return pnstrdup(text.data(), text.size());
}

// The events of one type.
void LookAt(Survey* survey, const char* bucket, const char* type) {
  std::string_view row;
  StringInfoData json;
  initStringInfo(&json);
  escape_json(&json, type);
  Protected([&] {
    survey->Ask(bucket, "event",
                " AND type = $1 ORDER BY time DESC LIMIT " + std::to_string(kEvents),
                "[" + std::string(json.data) + "]");
  });
  while (AwaitRow(&survey->rows, &row)) {
    Protected([&] {
      const std::vector<Cell>* cells = survey->cells.Read(row);
      if (cells == nullptr) return;
      survey->types[type].Add(cells->at(0).text);
      survey->types[kAllTypes].Add(cells->at(0).text);
    });
  }
}

}  // namespace

extern "C" {
PG_FUNCTION_INFO_V1(carillon_survey);
Datum carillon_survey(PG_FUNCTION_ARGS) {
  ForeignServer* server = GetForeignServerByName(text_to_cstring(PG_GETARG_TEXT_PP(0)), false);
  const char* bucket = quote_identifier(BucketOfServer(server->serverid));
  InitMaterializedSRF(fcinfo, 0);
  auto* result = reinterpret_cast<ReturnSetInfo*>(fcinfo->resultinfo);
  const NodeEndpoint door = DoorOfServer(server->serverid);
  Survey* survey = NewIn(CurrentMemoryContext, [&] { return new Survey(door); });

  std::string_view row;
  Protected([&] { survey->Ask(bucket, "epoch", " ORDER BY time DESC LIMIT 1", "[]"); });
  const int64 seconds = PG_GETARG_INT64(1);
  while (TryAwaitRow(&survey->rows, &row)) {
    survey->from = std::max(FirstNumberOf(row) - static_cast<long long>(seconds), 0LL);
  }
  if (WarnIfDenied(survey->rows)) return 0;
  List* types = NIL;
  Protected([&] { survey->Ask(bucket, "type", " GROUP BY type ORDER BY type", "[]"); });
  while (AwaitRow(&survey->rows, &row)) {
    const std::vector<Cell>* cells = Protected([&] { return survey->cells.Read(row); });
    if (cells != nullptr) types = lappend(types, const_cast<char*>(Copy(cells->at(0).text)));
  }
  AddRow(result, kAllTypes, "events", nullptr, nullptr, nullptr);
  ListCell* cell = nullptr;
  foreach (cell, types) {
    const auto* type = static_cast<const char*>(lfirst(cell));
    LookAt(survey, bucket, type);
    char table[NAMEDATALEN];
    Protected([&] { strlcpy(table, PlainName(type).c_str(), sizeof(table)); });
    AddRow(result, type, table, nullptr, nullptr, nullptr);
  }
  auto* columns =
      NewIn(CurrentMemoryContext, [&] { return new std::vector<Column>(ColumnsOf(*survey)); });
  for (const Column& column : *columns) {
    char name[NAMEDATALEN];
    Protected([&] { strlcpy(name, ColumnNameOf(column.field).c_str(), sizeof(name)); });
    AddRow(result, Copy(column.type), nullptr, name, Copy(column.data_type), Copy(column.field));
  }
  return 0;
}
}

}  // namespace carillon::postgres
