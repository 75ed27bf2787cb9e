#include "tools/postgres/time_bounds.h"

#include <string_view>

#include "tools/postgres/columns.h"

namespace carillon::postgres {
namespace {

struct Unit {
  std::string_view name;
  int days;  // at most, and one more, as clocks change
};
constexpr Unit kUnits[] = {{"second", 1}, {"minute", 1}, {"hour", 2},     {"day", 3},
                           {"week", 9},   {"month", 33}, {"quarter", 94}, {"year", 368}};

bool IsTimeOfEvents(const NodeSql& sql, const void* expression) {
  if (!IsA(expression, Var)) return false;
  const auto* var = static_cast<const Var*>(expression);
  return var->varno == static_cast<int>(sql.relation) && IsTime(sql.table, var->varattno);
}

// How long, in days, the part of time is that `expression` makes of the time of events; 0: none.
int DaysOf(const NodeSql& sql, const Expr* expression) {
  if (!IsA(expression, FuncExpr)) return 0;
  const auto* call = reinterpret_cast<const FuncExpr*>(expression);
  if (call->funcid == F_DATE_TIMESTAMPTZ && IsTimeOfEvents(sql, linitial(call->args))) return 3;
  if ((call->funcid != F_DATE_TRUNC_TEXT_TIMESTAMPTZ &&
       call->funcid != F_DATE_TRUNC_TEXT_TIMESTAMPTZ_TEXT) ||
      !IsTimeOfEvents(sql, lsecond(call->args)) || !IsA(linitial(call->args), Const)) {
    return 0;
  }
  const char* name = TextDatumGetCString(static_cast<Const*>(linitial(call->args))->constvalue);
  for (const Unit& unit : kUnits) {
    if (unit.name == name) return unit.days;
  }
  return 0;
}

// `moment`, so many days later.
Expr* Later(Expr* moment, int days) {
  auto* interval = static_cast<Interval*>(palloc0(sizeof(Interval)));
  interval->day = days;
  Const* shift = makeConst(INTERVALOID, -1, InvalidOid, sizeof(Interval),
                           IntervalPGetDatum(interval), false, false);
  return reinterpret_cast<Expr*>(makeFuncExpr(F_TIMESTAMPTZ_PL_INTERVAL, TIMESTAMPTZOID,
                                              list_make2(moment, shift), InvalidOid, InvalidOid,
                                              COERCE_EXPLICIT_CALL));
}

}  // namespace

void AppendTimeBounds(NodeSql* sql, const Expr* left, const char* sign, Expr* right) {
  const int days = DaysOf(*sql, left);
  if (days == 0 || contain_var_clause(reinterpret_cast<Node*>(right))) return;
  Expr* moment = right;
  if (exprType(reinterpret_cast<Node*>(right)) == DATEOID) {
    moment =
        reinterpret_cast<Expr*>(makeFuncExpr(F_TIMESTAMPTZ_DATE, TIMESTAMPTZOID, list_make1(right),
                                             InvalidOid, InvalidOid, COERCE_EXPLICIT_CAST));
  }
  if (*sign == '=' || *sign == '>') {
    appendStringInfoString(&sql->text, " AND time >= ");
    AppendExpression(sql, Later(moment, -1));
  }
  if (*sign == '=' || (*sign == '<' && sign[1] != '>')) {
    appendStringInfoString(&sql->text, " AND time < ");
    AppendExpression(sql, Later(moment, days));
  }
}

}  // namespace carillon::postgres
