#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "tools/postgres/rows/cells.h"
#include "tools/postgres/rows/node_rows.h"
// After the headers of C++
#include "tools/postgres/options.h"
#include "tools/postgres/protected.h"
#include "tools/postgres/scan.h"
#include "tools/postgres/scan_plan.h"
#include "tools/postgres/values.h"
#include "tools/postgres/versions.h"
#include "tools/postgres/waiting.h"

namespace carillon::postgres {
namespace {

// What C++ has of a scan. It goes with the query's memory, also after an error.
struct Source {
  explicit Source(const NodeEndpoint& door) : rows(door) {}
  NodeRows rows;
  CellReader cells;
};

struct Scan {
  Source* source;
  ScanPlan plan;
  List* parameters;   // ExprStates
  ColumnType* types;  // one for each of plan.columns
  MemoryContext row;  // of the values of one row
  bool is_grouped;    // rows are those of the plan, not of the table
  bool has_asked;
};

Scan* ScanOf(ForeignScanState* node) {
  return static_cast<Scan*>(node->fdw_state);
}

// The values of the parameters, as a JSON list.
const char* ValuesOf(ForeignScanState* node) {
  ExprContext* context = node->ss.ps.ps_ExprContext;
  StringInfoData json;
  initStringInfo(&json);
  ListCell* cell = nullptr;
  foreach (cell, ScanOf(node)->parameters) {
    auto* state = static_cast<ExprState*>(lfirst(cell));
    bool is_null = false;
    const Datum value = ExecEvalExprSwitchContext(state, context, &is_null);
    appendStringInfoChar(&json, foreach_current_index(cell) == 0 ? '[' : ',');
    AppendParameterValue(&json, exprType(reinterpret_cast<Node*>(state->expr)), value, is_null);
  }
  appendStringInfoString(&json, json.len == 0 ? "[]" : "]");
  return json.data;
}

void AskOnce(ForeignScanState* node) {
  Scan* scan = ScanOf(node);
  if (scan->has_asked) return;
  scan->has_asked = true;
  const char* parameters = ValuesOf(node);
  Protected([&] {
    scan->source->rows.Ask({.sql = scan->plan.sql,
                            .has_conditions = scan->plan.has_conditions,
                            .parameters = parameters,
                            .reading = scan->plan.reading,
                            .wanted = static_cast<std::uint64_t>(scan->plan.wanted)});
  });
}

void FillGroup(Scan* scan, const std::vector<Cell>& cells, TupleTableSlot* slot) {
  std::size_t at = 0;
  for (int i = 0; i < list_length(scan->plan.columns); ++i) {
    const auto shape = static_cast<Shape>(list_nth_int(scan->plan.columns, i));
    const std::size_t wanted = shape == Shape::kAverage ? 2 : 1;
    if (at + wanted > cells.size()) elog(ERROR, "carillon: a node's response has too few values");
    slot->tts_values[i] = shape == Shape::kAverage
                              ? AverageOf(cells[at], cells[at + 1], &slot->tts_isnull[i])
                              : ValueOf(cells[at], &scan->types[i], &slot->tts_isnull[i]);
    at += wanted;
  }
}

// Columns that nobody reads are null.
void FillRow(Scan* scan, const std::vector<Cell>& cells, TupleTableSlot* slot) {
  const auto count = static_cast<std::size_t>(list_length(scan->plan.columns));
  if (count + 1 != cells.size()) elog(ERROR, "carillon: a node's response has too few values");
  std::fill_n(slot->tts_isnull, slot->tts_tupleDescriptor->natts, true);
  for (std::size_t i = 0; i < count; ++i) {
    const int column = list_nth_int(scan->plan.columns, static_cast<int>(i)) - 1;
    slot->tts_values[column] = ValueOf(cells[i + 1], &scan->types[i], &slot->tts_isnull[column]);
  }
}

void Fill(Scan* scan, std::string_view row, TupleTableSlot* slot) {
  const std::vector<Cell>* cells = Protected([&] { return scan->source->cells.Read(row); });
  if (cells == nullptr) {
    ereport(ERROR, errcode(ERRCODE_FDW_ERROR), errmsg("invalid response from a node"));
  }
  MemoryContextReset(scan->row);
  MemoryContext before = MemoryContextSwitchTo(scan->row);
  if (scan->is_grouped) {
    FillGroup(scan, *cells, slot);
  } else {
    FillRow(scan, *cells, slot);
  }
  MemoryContextSwitchTo(before);
  ExecStoreVirtualTuple(slot);
}

// Without waiting. The slot is empty at the end, and where nothing has come yet.
NodeRows::State TryNext(ForeignScanState* node) {
  TupleTableSlot* slot = node->ss.ss_ScanTupleSlot;
  ExecClearTuple(slot);
  AskOnce(node);
  Scan* scan = ScanOf(node);
  std::string_view row;
  const NodeRows::State state = PollRow(&scan->source->rows, &row);
  while (const char* warning = scan->source->rows.NextWarning()) {
    ReportWarning(NOTICE, warning);
  }
  if (state == NodeRows::State::kFailed) Report(scan->source->rows);
  if (state == NodeRows::State::kRow) Fill(scan, row, slot);
  return state;
}

}  // namespace

void BeginScan(ForeignScanState* node, int flags) {
  auto* plan = reinterpret_cast<ForeignScan*>(node->ss.ps.plan);
  auto* scan = static_cast<Scan*>(palloc0(sizeof(Scan)));
  node->fdw_state = scan;
  scan->plan = Unpack(plan->fdw_private);
  if ((flags & EXEC_FLAG_EXPLAIN_ONLY) != 0) return;
  const NodeEndpoint door = DoorOfServer(plan->fs_server, ViewOwnerOf(node));
  scan->source = NewIn(node->ss.ps.state->es_query_cxt, [&] { return new Source(door); });
  scan->parameters = ExecInitExprList(plan->fdw_exprs, &node->ss.ps);
  scan->row = AllocSetContextCreate(node->ss.ps.state->es_query_cxt, "carillon row",
                                    ALLOCSET_DEFAULT_SIZES);
  const int count = list_length(scan->plan.columns);
  scan->types =
      static_cast<ColumnType*>(palloc0(sizeof(ColumnType) * static_cast<Size>(count + 1)));
  TupleDesc row = node->ss.ss_ScanTupleSlot->tts_tupleDescriptor;
  scan->is_grouped = plan->scan.scanrelid == 0;
  for (int i = 0; i < count; ++i) {
    const int column = scan->is_grouped ? i : list_nth_int(scan->plan.columns, i) - 1;
    const FormData_pg_attribute* attribute = TupleDescAttr(row, column);
    scan->types[i] = ColumnTypeOf(attribute->atttypid, attribute->atttypmod);
    if (!scan->is_grouped) scan->types[i].name = NameStr(attribute->attname);
  }
}

TupleTableSlot* NextRow(ForeignScanState* node) {
  // One of several that run at once leaves the waiting to AddWait.
  while (TryNext(node) == NodeRows::State::kWaiting && !node->ss.ps.async_capable) {
    WaitFor(ScanOf(node)->source->rows.descriptor());
  }
  return node->ss.ss_ScanTupleSlot;
}

void ScanAgain(ForeignScanState* node) {
  Scan* scan = ScanOf(node);
  if (!scan->has_asked) return;
  scan->has_asked = false;
  Protected([&] { scan->source->rows.Stop(); });
}

void EndScan(ForeignScanState* node) {
  Scan* scan = ScanOf(node);
  if (scan == nullptr || scan->source == nullptr) return;
  scan->source->rows.Stop();  // the rest is freed with the query's memory
}

void ExplainScan(ForeignScanState* node, ExplainState* explain) {
  const Scan* scan = ScanOf(node);
  ExplainPropertyText("Node Query", scan->plan.sql, explain);
  List* parameters = reinterpret_cast<ForeignScan*>(node->ss.ps.plan)->fdw_exprs;
  if (parameters != NIL) {
    List* context = set_deparse_context_plan(explain->deparse_cxt, node->ss.ps.plan, NIL);
    StringInfoData text;
    initStringInfo(&text);
    ListCell* cell = nullptr;
    foreach (cell, parameters) {
      appendStringInfo(&text, "%s%s", foreach_current_index(cell) == 0 ? "" : ", ",
                       deparse_expression(static_cast<Node*>(lfirst(cell)), context, false, false));
    }
    ExplainPropertyText("Parameters", text.data, explain);
  }
  if (!explain->analyze || scan->source == nullptr) return;
  const NodeRows& rows = scan->source->rows;
  ExplainPropertyText("Sent", rows.question().parameters.c_str(), explain);
  ExplainPropertyInteger("Requests", nullptr, static_cast<int64>(rows.requests()), explain);
  ExplainPropertyInteger("Rows Fetched", nullptr, static_cast<int64>(rows.rows()), explain);
}

bool CanRunAtOnce(ForeignPath* /*path*/) {
  return true;
}

// A row if one has come, the end, or nothing yet.
void RequestRow(AsyncRequest* request) {
  auto* node = reinterpret_cast<ForeignScanState*>(request->requestee);
  // With conditions and expressions; NextRow does not wait here.
  TupleTableSlot* row = request->requestee->ExecProcNodeReal(request->requestee);
  if (!TupIsNull(row)) {
    ExecAsyncRequestDone(request, row);
  } else if (ScanOf(node)->source->rows.HasEnded()) {
    ExecAsyncRequestDone(request, nullptr);
  } else {
    ExecAsyncRequestPending(request);
  }
}

void AddWait(AsyncRequest* request) {
  auto* node = reinterpret_cast<ForeignScanState*>(request->requestee);
  auto* append = reinterpret_cast<AppendState*>(request->requestor);
  AddWaitEventToSet(append->as_eventset, WL_SOCKET_READABLE,
                    ScanOf(node)->source->rows.descriptor(), nullptr, request);
}

void HearOfRow(AsyncRequest* request) {
  RequestRow(request);
}

}  // namespace carillon::postgres
