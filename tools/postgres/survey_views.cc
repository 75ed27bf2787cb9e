// carillon_views(server) and carillon_survey_view(server, view): the views of a ring, and the
// columns of one, for carillon_refresh (carillon--1.0--1.2.sql).
#include <algorithm>
#include <string>
#include <vector>

#include "base/text/json_writer.h"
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

struct ViewList {
  explicit ViewList(const NodeEndpoint& door) : exchange(door) {}
  HttpExchange exchange;
  std::vector<std::string> names;
  std::string error;
};

struct Views {
  explicit Views(const NodeEndpoint& door) : rows(door) {}
  NodeRows rows;
  CellReader cells;
  FieldSurvey fields;
};

template <typename Reader>
Reader* NewOfServer(FunctionCallInfo fcinfo) {
  ForeignServer* server = GetForeignServerByName(text_to_cstring(PG_GETARG_TEXT_PP(0)), false);
  InitMaterializedSRF(fcinfo, 0);
  const NodeEndpoint door = DoorOfServer(server->serverid);
  return NewIn(CurrentMemoryContext, [&] { return new Reader(door); });
}

// The node lists the views that the user may see.
void AwaitViewList(ViewList* list) {
  constexpr long kOk = 200;
  if (AwaitGet(&list->exchange, "/v1/views", &list->error) != kOk) {
    ereport(ERROR, errcode(ERRCODE_FDW_ERROR),
            errmsg("cannot list views: %s", list->error.c_str()));
  }
  Protected([&] { list->names = ViewNamesOf(*list->exchange.received()); });
}

void AddRow(FunctionCallInfo fcinfo, const char* first, const char* second,
            const char* third = "") {
  auto* result = reinterpret_cast<ReturnSetInfo*>(fcinfo->resultinfo);
  Datum values[] = {CStringGetTextDatum(first), CStringGetTextDatum(second),
                    CStringGetTextDatum(third)};
  bool nulls[] = {false, false, false};
  tuplestore_putvalues(result->setResult, result->setDesc, values, nulls);
}

// What a row of a view would be as an event, whose fields can be surveyed.
std::string EventOf(const std::vector<std::string>& names, const std::vector<Cell>& cells) {
  std::string event = "{";
  for (std::size_t i = 0; i < std::min(names.size(), cells.size()); ++i) {
    const bool is_text = cells[i].kind == Cell::Kind::kText;
    event += i == 0 ? "\"" : ",\"";
    AppendJsonEscaped(&event, names[i]);
    event += is_text ? "\":\"" : "\":";
    if (is_text) {
      AppendJsonEscaped(&event, cells[i].text);
      event += '"';
    } else {
      event += cells[i].kind == Cell::Kind::kNull ? "null" : cells[i].text;
    }
  }
  return event + "}";
}

// As nodes write times: "2026-12-24T02:42:31Z", in quotes.
bool IsTime(std::string_view example) {
  return example.size() >= 22 && example[5] == '-' && example[11] == 'T' &&
         example.ends_with("Z\"");
}

// A path of one field without the quotes of SQL.
std::string NameOf(std::string_view path) {
  if (!path.starts_with('"')) return std::string(path);
  std::string name;
  for (std::size_t i = 1; i + 1 < path.size(); ++i) {
    name += path[i];
    if (path[i] == '"') ++i;
  }
  return name;
}

}  // namespace

extern "C" {
PG_FUNCTION_INFO_V1(carillon_views);
Datum carillon_views(PG_FUNCTION_ARGS) {
  ViewList* list = NewOfServer<ViewList>(fcinfo);
  AwaitViewList(list);
  for (const std::string& view : list->names) {
    char table[NAMEDATALEN];
    Protected([&] { strlcpy(table, PlainName(view).c_str(), sizeof(table)); });
    AddRow(fcinfo, view.c_str(), table);
  }
  return 0;
}

PG_FUNCTION_INFO_V1(carillon_survey_view);
Datum carillon_survey_view(PG_FUNCTION_ARGS) {
  Views* views = NewOfServer<Views>(fcinfo);
  const char* name = quote_identifier(text_to_cstring(PG_GETARG_TEXT_PP(1)));
  Protected([&] {
    views->rows.Ask({.sql = "SELECT * FROM bucket." + std::string(name) + " LIMIT 1000",
                     .has_conditions = false,
                     .parameters = "[]"});
  });
  std::string_view row;
  while (TryAwaitRow(&views->rows, &row)) {
    Protected([&] {
      const std::vector<Cell>* cells = views->cells.Read(row);
      if (cells != nullptr) views->fields.Add(EventOf(views->rows.columns(), *cells));
    });
  }
  if (WarnIfDenied(views->rows)) return 0;
  for (const std::string& column : views->rows.columns()) {
    char plain[NAMEDATALEN];
    const char* type = Protected([&] {
      strlcpy(plain, PlainName(column).c_str(), sizeof(plain));
      for (const auto& [path, field] : views->fields.fields()) {
        if (NameOf(path) != column) continue;
        return IsTime(field.example) ? "timestamptz" : ColumnTypeOf(field).data();
      }
      return "";
    });
    AddRow(fcinfo, plain, *type == '\0' ? "text" : type, column.c_str());
  }
  return 0;
}
}

}  // namespace carillon::postgres
