#include "tools/postgres/aggregates.h"

#include <string_view>

#include "tools/postgres/options.h"
#include "tools/postgres/settings.h"

extern "C" {
// approximate.cc
Datum carillon_percentile_add(PG_FUNCTION_ARGS);
Datum carillon_distinct_add(PG_FUNCTION_ARGS);
}

namespace carillon::postgres {
namespace {

// Which nodes answer with the same value for every type that they have.
constexpr std::string_view kSame[] = {
    "count",  "sum",        "min",         "max",      "bool_and", "bool_or",  "every",
    "stddev", "stddev_pop", "stddev_samp", "variance", "var_pop",  "var_samp", "avg"};

template <std::size_t size>
bool IsAmong(const std::string_view (&names)[size], std::string_view name) {
  for (const std::string_view one : names) {
    if (one == name) return true;
  }
  return false;
}

bool AppendFilter(NodeSql* sql, const Aggref* aggregate) {
  if (aggregate->aggfilter == nullptr) return true;
  appendStringInfoString(&sql->text, " FILTER (WHERE ");
  if (!AppendExpression(sql, aggregate->aggfilter)) return false;
  appendStringInfoChar(&sql->text, ')');
  return true;
}

Expr* ArgumentOf(const Aggref* aggregate, int number) {
  return static_cast<TargetEntry*>(list_nth(aggregate->args, number))->expr;
}

// NAME(argument) FILTER (...).
bool AppendCall(NodeSql* sql, const char* name, const Aggref* aggregate) {
  appendStringInfo(&sql->text, "%s(", name);
  if (aggregate->aggstar) {
    appendStringInfoChar(&sql->text, '*');
  } else if (!AppendExpression(sql, ArgumentOf(aggregate, 0))) {
    return false;
  }
  appendStringInfoChar(&sql->text, ')');
  return AppendFilter(sql, aggregate);
}

// Of a constant fraction: percentile_cont(0.99) WITHIN GROUP (ORDER BY x).
bool AppendPercentile(NodeSql* sql, const Aggref* aggregate, Expr* fraction, Expr* value) {
  if (contain_var_clause(reinterpret_cast<Node*>(fraction))) return false;
  appendStringInfoString(&sql->text, "approx_percentile(");
  if (!AppendExpression(sql, fraction)) return false;
  appendStringInfoString(&sql->text, ", ");
  if (!AppendExpression(sql, value)) return false;
  appendStringInfoChar(&sql->text, ')');
  return AppendFilter(sql, aggregate);
}

// Those of the extension, which are known by their C function.
bool AppendOurs(NodeSql* sql, const Aggref* aggregate) {
  HeapTuple tuple = SearchSysCache1(AGGFNOID, ObjectIdGetDatum(aggregate->aggfnoid));
  if (!HeapTupleIsValid(tuple)) return false;
  FmgrInfo add;
  fmgr_info(reinterpret_cast<Form_pg_aggregate>(GETSTRUCT(tuple))->aggtransfn, &add);
  ReleaseSysCache(tuple);
  if (add.fn_addr == carillon_percentile_add) {
    return AppendPercentile(sql, aggregate, ArgumentOf(aggregate, 0), ArgumentOf(aggregate, 1));
  }
  return add.fn_addr == carillon_distinct_add &&
         AppendCall(sql, "approx_count_distinct", aggregate);
}

// What nodes know only nearly, if that is allowed.
bool AppendNear(NodeSql* sql, const Aggref* aggregate) {
  if (!AllowsNear()) return false;
  if (aggregate->aggfnoid == F_COUNT_ANY && aggregate->aggdistinct != NIL) {
    return AppendCall(sql, "approx_count_distinct", aggregate);
  }
  if (aggregate->aggfnoid != F_PERCENTILE_CONT_FLOAT8_FLOAT8) return false;
  const auto* order = static_cast<SortGroupClause*>(linitial(aggregate->aggorder));
  const bool is_ascending = order->sortop == Float8LessOperator;
  return is_ascending &&
         AppendPercentile(sql, aggregate, static_cast<Expr*>(linitial(aggregate->aggdirectargs)),
                          ArgumentOf(aggregate, 0));
}

bool IsWidenedColumn(const NodeSql& sql, const Expr* expression) {
  return IsA(expression, Var) &&
         IsWidened(sql.table, reinterpret_cast<const Var*>(expression)->varattno);
}

bool Append(NodeSql* sql, const Aggref* aggregate, Shape* shape) {
  *shape = Shape::kValue;
  const char* name = get_func_name(aggregate->aggfnoid);
  if (aggregate->aggfnoid >= FirstGenbkiObjectId) {
    return aggregate->aggdistinct == NIL && aggregate->aggorder == NIL &&
           AppendOurs(sql, aggregate);
  }
  if (aggregate->aggdistinct != NIL || aggregate->aggkind != AGGKIND_NORMAL) {
    return AppendNear(sql, aggregate);
  }
  if (aggregate->aggorder != NIL || !IsAmong(kSame, name)) return false;
  if (aggregate->aggstar || std::string_view(name) == "count") {
    return AppendCall(sql, "count", aggregate);
  }
  const Oid type = exprType(reinterpret_cast<Node*>(ArgumentOf(aggregate, 0)));
  if (!IsSendable(type) || type == INTERVALOID) return false;
  if (type == NUMERICOID && !IsWidenedColumn(*sql, ArgumentOf(aggregate, 0))) return false;
  if (type == TEXTOID && !IsBytewise(aggregate->inputcollid)) return false;
  if (aggregate->aggtype != NUMERICOID || std::string_view(name) != "avg") {
    return AppendCall(sql, name, aggregate);
  }
  *shape = Shape::kAverage;
  if (!AppendCall(sql, "sum", aggregate)) return false;
  appendStringInfoString(&sql->text, ", ");
  return AppendCall(sql, "count", aggregate);
}

}  // namespace

bool AppendAggregate(NodeSql* sql, const Aggref* aggregate, Shape* shape) {
  const int size = sql->text.len;
  const int parameters = list_length(sql->parameters);
  if (aggregate->agglevelsup == 0 && Append(sql, aggregate, shape)) return true;
  sql->text.len = size;
  sql->text.data[size] = '\0';
  sql->parameters = list_truncate(sql->parameters, parameters);
  return false;
}

}  // namespace carillon::postgres
