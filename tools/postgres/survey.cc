// carillon_survey(server, seconds): the tables and columns that the events of a server need, for
// carillon_refresh (carillon--1.0--1.2.sql).
#include <algorithm>
#include <functional>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "base/text/json_writer.h"
#include "tools/postgres/rows/answer_text.h"
#include "tools/postgres/rows/cells.h"
#include "tools/postgres/rows/node_rows.h"
#include "tools/postgres/rows/table_column.h"
// After the headers of C++
#include "tools/postgres/options.h"
#include "tools/postgres/protected.h"
#include "tools/postgres/settings.h"
#include "tools/postgres/waiting.h"

namespace carillon::postgres {
namespace {

constexpr int kSampleEvents = 2'000;       // of each type
constexpr long long kFewEvents = 100'000;  // so many are examined without a time-out
constexpr char kAllTypes[] = "";           // of the table with all events

struct Survey {
  Survey(const NodeEndpoint& door, const char* of_bucket) : rows(door), bucket(of_bucket) {}
  NodeRows rows;
  const char* bucket;
  CellReader cells;
  long long from = 0;  // second
  long long events = 0;
  bool omits_fields = false;
  std::map<std::string, FieldSurvey> types = {{kAllTypes, {}}};
  std::map<std::string, long long> events_of_type;
  std::map<std::string, std::string> tables;  // their names, by type
  std::vector<TableColumn> columns;           // of one type

  void Ask(std::string_view what, std::string_view behind, const std::string& parameters = "[]") {
    Question question{.has_conditions = true, .parameters = parameters};
    question.allows_partial = true;  // a loss must not hide the tables of the other seconds
    question.sql = std::string("SELECT ").append(what) + " FROM bucket." + bucket +
                   " AS events WHERE epoch >= " + std::to_string(from) + std::string(behind);
    rows.Ask(std::move(question));
  }
};

// Returns false if the user may not read the bucket.
bool FindTypes(Survey* survey, long long seconds) {
  std::string_view row;
  Protected([&] { survey->Ask("epoch", " ORDER BY time DESC LIMIT 1"); });
  while (TryAwaitRow(&survey->rows, &row)) {
    survey->from = std::max(FirstNumberOf(row) - seconds, 0LL);
  }
  if (WarnIfDenied(survey->rows)) return false;
  Protected([&] { survey->Ask("count(*), type", " GROUP BY type"); });
  while (AwaitRow(&survey->rows, &row)) {
    survey->events += FirstNumberOf(row);
    Protected([&] {
      const std::vector<Cell>* cells = survey->cells.Read(row);
      if (cells == nullptr) return;
      const std::string type(cells->at(1).text);
      survey->types.try_emplace(type);
      survey->events_of_type[type] = FirstNumberOf(row);
    });
  }
  return true;
}

// Asks the nodes for the fields of all events. Returns null, or why that has failed.
const char* FindAllFields(Survey* survey) {
  const int timeout_ms = survey->events > kFewEvents ? SurveyTimeoutMs() : 0;
  const TimestampTz deadline = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), timeout_ms);
  Protected([&] { survey->Ask("type, field_types(event)", " GROUP BY type"); });
  while (true) {
    std::string_view row;
    const NodeRows::State state = PollRow(&survey->rows, &row);
    if (state == NodeRows::State::kEnd) return nullptr;
    if (state == NodeRows::State::kFailed) return survey->rows.error().c_str();
    if (state == NodeRows::State::kWaiting) {
      const long left_ms = TimestampDifferenceMilliseconds(GetCurrentTimestamp(), deadline);
      if (timeout_ms > 0 && left_ms == 0) return "SELECT carillon_refresh() examines all events";
      WaitFor(survey->rows.descriptor(), timeout_ms > 0 ? left_ms : kNoTimeout);
      continue;
    }
    Protected([&] {
      const std::vector<Cell>* cells = survey->cells.Read(row);
      if (cells == nullptr || cells->at(1).kind == Cell::Kind::kNull) return;
      for (const std::string_view type : {cells->at(0).text, std::string_view(kAllTypes)}) {
        const bool is_complete = survey->types[std::string(type)].AddFieldTypes(cells->at(1).text);
        survey->omits_fields = survey->omits_fields || !is_complete;
      }
    });
  }
}

// For a range in which FindAllFields fails or takes too long.
void SampleFields(Survey* survey, const std::string& type) {
  Protected([&] {
    survey->Ask("event", " AND type = $1 ORDER BY time DESC LIMIT " + std::to_string(kSampleEvents),
                std::string("[").append(JsonString(type)).append("]"));
  });
  std::string_view row;
  while (AwaitRow(&survey->rows, &row)) {
    Protected([&] {
      const std::vector<Cell>* cells = survey->cells.Read(row);
      if (cells == nullptr) return;
      survey->types[type].Add(cells->at(0).text);
      survey->types[kAllTypes].Add(cells->at(0).text);
    });
  }
}

// Of the types with one name, that with the most events keeps it, and the others get a number.
void NameTables(Survey* survey) {
  const auto name_of = [](const std::string& type, const std::string& suffix) {
    const std::string name = type == kAllTypes ? "events" : PlainName(type);
    return name.substr(0, NAMEDATALEN - 1 - suffix.size()) + suffix;
  };
  std::vector<std::string> types;
  types.reserve(survey->types.size());
  for (const auto& one : survey->types) types.push_back(one.first);
  std::ranges::stable_sort(types, std::greater(), [&](const std::string& type) {
    return std::tuple(type == kAllTypes, survey->events_of_type[type], type == name_of(type, ""));
  });
  std::set<std::string> taken;
  std::vector<std::string> rarer;
  for (const std::string& type : types) {
    if (!taken.insert(survey->tables[type] = name_of(type, "")).second) rarer.push_back(type);
  }
  for (const std::string& type : rarer) {
    std::string& name = survey->tables[type];
    for (int number = 2; !taken.insert(name).second; ++number) {
      name = name_of(type, std::string("_").append(std::to_string(number)));
    }
  }
}

Datum TextOf(std::string_view text) {
  return PointerGetDatum(cstring_to_text_with_len(text.data(), static_cast<int>(text.size())));
}

// Version 1.0 of the extension declares only the first five columns.
void AddRows(ReturnSetInfo* result, Survey* survey, const std::string& type) {
  char table[NAMEDATALEN];
  Protected([&] {
    strlcpy(table, survey->tables[type].c_str(), sizeof(table));
    survey->columns = TableColumnsOf(survey->types[type]);
  });
  for (const TableColumn& column : survey->columns) {
    Datum values[] = {TextOf(type),
                      TextOf(table),
                      TextOf(column.name),
                      TextOf(column.type),
                      TextOf(column.field),
                      TextOf(column.bigint_becomes),
                      TextOf(column.date_becomes),
                      BoolGetDatum(column.is_map_key)};
    bool nulls[std::size(values)] = {};
    tuplestore_putvalues(result->setResult, result->setDesc, values, nulls);
  }
}

}  // namespace

extern "C" {
PG_FUNCTION_INFO_V1(carillon_survey);
Datum carillon_survey(PG_FUNCTION_ARGS) {
  ForeignServer* server = GetForeignServerByName(text_to_cstring(PG_GETARG_TEXT_PP(0)), false);
  const char* bucket = quote_identifier(BucketOfServer(server->serverid));
  InitMaterializedSRF(fcinfo, 0);
  const NodeEndpoint door = DoorOfServer(server->serverid);
  Survey* survey = NewIn(CurrentMemoryContext, [&] { return new Survey(door, bucket); });
  if (!FindTypes(survey, PG_GETARG_INT64(1))) return 0;
  if (const char* reason = FindAllFields(survey)) {
    if (survey->events > kSampleEvents) {
      ereport(WARNING, errmsg("bucket %s: new columns come only from the newest %d events of each "
                              "type: %s",
                              bucket, kSampleEvents, reason));
    }
    for (const auto& one : survey->types) {
      if (one.first != kAllTypes) SampleFields(survey, one.first);
    }
  }
  if (survey->omits_fields) {
    ereport(WARNING, errmsg("bucket %s has too many fields, or too long names: read those without "
                            "a column from the column event",
                            bucket));
  }
  Protected([&] { NameTables(survey); });
  for (const auto& one : survey->types) {
    AddRows(reinterpret_cast<ReturnSetInfo*>(fcinfo->resultinfo), survey, one.first);
  }
  return 0;
}
}

}  // namespace carillon::postgres
