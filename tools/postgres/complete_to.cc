// complete_to(table): the last microsecond of the newest complete second of the table's bucket.
#include <charconv>

#include "tools/postgres/rows/node_rows.h"
// After the headers of C++
#include "tools/postgres/options.h"
#include "tools/postgres/protected.h"
#include "tools/postgres/waiting.h"

namespace carillon::postgres {
namespace {

TimestampTz AskForCompleteTo(Oid table) {
  const TableOptions options = OptionsOfTable(table);
  if (options.view != nullptr) {
    ereport(ERROR, errcode(ERRCODE_WRONG_OBJECT_TYPE),
            errmsg("complete_to takes a table of events, and not of a view"));
  }
  const NodeEndpoint door = DoorOfServer(GetForeignTable(table)->serverid);
  NodeRows* const rows = NewIn(CurrentMemoryContext, [&] { return new NodeRows(door); });
  const char* const sql =
      psprintf("SELECT floor(extract(epoch FROM complete_to('bucket.%s')))::bigint",
               quote_identifier(options.bucket));
  Protected([&] { rows->Ask({.sql = sql, .has_conditions = false, .parameters = "[]"}); });
  pg_time_t second = 0;
  for (std::string_view row; AwaitRow(rows, &row);)
    std::from_chars(row.begin() + 1, row.end(), second);
  while (const char* warning = rows->NextWarning()) ReportWarning(WARNING, warning);
  return time_t_to_timestamptz(second + 1) - 1;
}

}  // namespace

extern "C" {
PG_FUNCTION_INFO_V1(carillon_complete_to);
// A statement has one value for each table, also where PostgreSQL calls it for each row.
Datum carillon_complete_to(PG_FUNCTION_ARGS) {
  struct Known {
    Oid table;
    TimestampTz value;
  };
  static TimestampTz statement = 0;
  static List* known = NIL;
  if (statement != GetCurrentStatementStartTimestamp()) {
    statement = GetCurrentStatementStartTimestamp();
    list_free_deep(known);
    known = NIL;
  }
  const Oid table = PG_GETARG_OID(0);
  for (int i = 0; i < list_length(known); ++i) {
    const auto* const one = static_cast<const Known*>(list_nth(known, i));
    if (one->table == table) PG_RETURN_TIMESTAMPTZ(one->value);
  }
  const AclResult may = pg_class_aclcheck(table, GetUserId(), ACL_SELECT);
  if (may != ACLCHECK_OK) aclcheck_error(may, OBJECT_FOREIGN_TABLE, get_rel_name(table));
  const TimestampTz value = AskForCompleteTo(table);
  const MemoryContext before = MemoryContextSwitchTo(TopMemoryContext);
  known = lappend(known, new (palloc(sizeof(Known))) Known{.table = table, .value = value});
  MemoryContextSwitchTo(before);
  PG_RETURN_TIMESTAMPTZ(value);
}
}

}  // namespace carillon::postgres
