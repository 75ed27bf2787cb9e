#include "tools/postgres/node_sql.h"

#include <string_view>

#include "tools/postgres/columns.h"
#include "tools/postgres/functions.h"
#include "tools/postgres/time_bounds.h"
#include "tools/postgres/versions.h"

namespace carillon::postgres {
namespace {

// Types whose values nodes compare and compute with as PostgreSQL does, within one family.
enum class Family : unsigned char {
  kNone,
  kInteger,
  kFloat,
  kText,
  kBool,
  kTime,
  kLocalTime,
  kDate
};

Family FamilyOf(Oid type) {
  switch (type) {
    case INT2OID:
    case INT4OID:
    case INT8OID:
      return Family::kInteger;
    case FLOAT8OID:
      return Family::kFloat;
    case TEXTOID:
    case VARCHAROID:
      return Family::kText;
    case BOOLOID:
      return Family::kBool;
    case TIMESTAMPTZOID:
      return Family::kTime;
    case TIMESTAMPOID:
      return Family::kLocalTime;
    case DATEOID:
      return Family::kDate;
    default:
      return Family::kNone;
  }
}
Family FamilyOf(const void* expression) {
  return FamilyOf(exprType(static_cast<const Node*>(expression)));
}

bool IsConstant(const void* expression) {
  return IsA(expression, Const) && !static_cast<const Const*>(expression)->constisnull;
}

bool AppendParameter(NodeSql* sql, Expr* expression) {
  const Oid type = exprType(reinterpret_cast<Node*>(expression));
  if (!IsSendable(type) || contain_volatile_functions(reinterpret_cast<Node*>(expression)) ||
      contain_subplans(reinterpret_cast<Node*>(expression))) {
    return false;
  }
  sql->parameters = lappend(sql->parameters, expression);
  appendStringInfo(&sql->text, "$%d", list_length(sql->parameters));
  const Family family = FamilyOf(type);
  if (family == Family::kTime || family == Family::kLocalTime) {
    appendStringInfoString(&sql->text, "::timestamptz");
  } else if (family == Family::kDate) {
    appendStringInfoString(&sql->text, "::date");
  } else if (type == INTERVALOID) {
    appendStringInfoString(&sql->text, "::interval");
  }
  return true;
}

bool AppendVar(NodeSql* sql, const Var* var) {
  if (var->varno != static_cast<int>(sql->relation) || var->varlevelsup != 0 || var->varattno <= 0)
    return false;
  AppendColumn(&sql->text, sql->table, var->varattno);
  return true;
}

// `a` SIGN `b` in brackets.
bool AppendPair(NodeSql* sql, void* a, const char* sign, void* b) {
  appendStringInfoChar(&sql->text, '(');
  if (!AppendExpression(sql, static_cast<Expr*>(a))) return false;
  appendStringInfo(&sql->text, " %s ", sign);
  if (!AppendExpression(sql, static_cast<Expr*>(b))) return false;
  AppendTimeBounds(sql, static_cast<Expr*>(a), sign, static_cast<Expr*>(b));
  appendStringInfoChar(&sql->text, ')');
  return true;
}

// A date or a local time beside the time of events is a moment, by the session's zone.
void* AsTimeBeside(void* expression, const void* other) {
  const Family family = FamilyOf(expression);
  if (FamilyOf(other) != Family::kTime || contain_var_clause(static_cast<Node*>(expression))) {
    return expression;
  }
  if (family != Family::kDate && family != Family::kLocalTime) return expression;
  const Oid cast = family == Family::kDate ? F_TIMESTAMPTZ_DATE : F_TIMESTAMPTZ_TIMESTAMP;
  return makeFuncExpr(cast, TIMESTAMPTZOID, list_make1(expression), InvalidOid, InvalidOid,
                      COERCE_EXPLICIT_CAST);
}

bool IsOneOf(std::string_view sign, std::string_view signs) {
  for (std::size_t at = signs.find(sign); at != std::string_view::npos;
       at = signs.find(sign, at + 1)) {
    if ((at == 0 || signs[at - 1] == ' ') &&
        (at + sign.size() == signs.size() || signs[at + sign.size()] == ' ')) {
      return true;
    }
  }
  return false;
}

// The nodes read integer columns as any number (AppendColumn), and would keep the remainder.
bool AppendIntegerDivision(NodeSql* sql, void* left, void* right) {
  if (IsA(left, Var) && IsEpoch(sql->table, static_cast<Var*>(left)->varattno)) {
    return AppendPair(sql, left, "/", right);
  }
  appendStringInfoString(&sql->text, "(trunc(");
  if (!AppendExpression(sql, static_cast<Expr*>(left))) return false;
  appendStringInfoString(&sql->text, ")::int8 / ");
  if (!AppendExpression(sql, static_cast<Expr*>(right))) return false;
  appendStringInfoChar(&sql->text, ')');
  return true;
}

bool AppendOperator(NodeSql* sql, const OpExpr* operation) {
  if (list_length(operation->args) != 2 || operation->opno >= FirstGenbkiObjectId) return false;
  const char* sign = get_opname(operation->opno);
  void* left = linitial(operation->args);
  void* right = lsecond(operation->args);
  left = AsTimeBeside(left, right);
  right = AsTimeBeside(right, left);
  const Family family = FamilyOf(left);
  if (family != FamilyOf(right) || family == Family::kNone) {
    return AppendMixedOperator(sql, operation);
  }
  if (IsOneOf(sign, "= <>")) {
    return (family != Family::kText || get_collation_isdeterministic(operation->inputcollid)) &&
           AppendPair(sql, left, sign, right);
  }
  if (IsOneOf(sign, "< <= > >=")) {
    return (family != Family::kText || IsBytewise(operation->inputcollid)) &&
           AppendPair(sql, left, sign, right);
  }
  if (family == Family::kText && IsOneOf(sign, "~~ !~~")) {
    return IsConstant(right) && AppendPair(sql, left, sign[0] == '!' ? "NOT LIKE" : "LIKE", right);
  }
  if (family == Family::kText && IsOneOf(sign, "~~* !~~*")) {
    return IsConstant(right) && AppendCaselessLike(sql, operation);
  }
  const bool is_number = family == Family::kInteger || family == Family::kFloat;
  if (is_number && IsOneOf(sign, "+ - *")) return AppendPair(sql, left, sign, right);
  // Where PostgreSQL fails, nodes yield null: so only by what is not zero.
  const bool divides =
      is_number && IsOneOf(sign, "/ %") && IsConstant(right) &&
      (family == Family::kFloat ? DatumGetFloat8(static_cast<Const*>(right)->constvalue) != 0
                                : static_cast<Const*>(right)->constvalue != 0);
  if (divides && family == Family::kInteger && *sign == '/') {
    return AppendIntegerDivision(sql, left, right);
  }
  return divides && AppendPair(sql, left, sign, right);
}

// x = ANY ('{...}'), which IN becomes, and x <> ALL ('{...}').
bool AppendIn(NodeSql* sql, const ScalarArrayOpExpr* in) {
  auto* left = static_cast<Expr*>(linitial(in->args));
  auto* list = static_cast<Const*>(lsecond(in->args));
  const char* sign = get_opname(in->opno);
  const Family family = FamilyOf(left);
  if (in->opno >= FirstGenbkiObjectId || !IsConstant(list) || family == Family::kNone ||
      !IsOneOf(sign, in->useOr ? "=" : "<>")) {
    return false;
  }
  const Oid type = get_element_type(list->consttype);
  if (FamilyOf(type) != family ||
      (family == Family::kText && !get_collation_isdeterministic(in->inputcollid))) {
    return false;
  }
  int16 size = 0;
  bool by_value = false;
  char align = 0;
  get_typlenbyvalalign(type, &size, &by_value, &align);
  Datum* values = nullptr;
  bool* nulls = nullptr;
  int count = 0;
  deconstruct_array(DatumGetArrayTypeP(list->constvalue), type, size, by_value, align, &values,
                    &nulls, &count);
  if (count == 0) return false;
  if (!AppendExpression(sql, left)) return false;
  appendStringInfoString(&sql->text, in->useOr ? " IN (" : " NOT IN (");
  for (int i = 0; i < count; ++i) {
    if (i > 0) appendStringInfoString(&sql->text, ", ");
    Const* value = makeConst(type, -1, list->constcollid, size, values[i], nulls[i], by_value);
    if (!AppendParameter(sql, reinterpret_cast<Expr*>(value))) return false;
  }
  appendStringInfoChar(&sql->text, ')');
  return true;
}

bool AppendBool(NodeSql* sql, const BoolExpr* expression) {
  const char* word = expression->boolop == AND_EXPR ? " AND " : " OR ";
  appendStringInfoString(&sql->text, expression->boolop == NOT_EXPR ? "(NOT " : "(");
  ListCell* argument = nullptr;
  foreach (argument, expression->args) {
    if (foreach_current_index(argument) > 0) appendStringInfoString(&sql->text, word);
    if (!AppendExpression(sql, static_cast<Expr*>(lfirst(argument)))) return false;
  }
  appendStringInfoChar(&sql->text, ')');
  return true;
}

bool AppendTest(NodeSql* sql, Expr* of, const char* test) {
  appendStringInfoChar(&sql->text, '(');
  if (!AppendExpression(sql, of)) return false;
  appendStringInfo(&sql->text, " %s)", test);
  return true;
}

const char* TextOf(BoolTestType test) {
  switch (test) {
    case IS_TRUE:
      return "IS TRUE";
    case IS_NOT_TRUE:
      return "IS NOT TRUE";
    case IS_FALSE:
      return "IS FALSE";
    case IS_NOT_FALSE:
      return "IS NOT FALSE";
    case IS_UNKNOWN:
      return "IS UNKNOWN";
    case IS_NOT_UNKNOWN:
      return "IS NOT UNKNOWN";
  }
  return "";
}

bool AppendCase(NodeSql* sql, const CaseExpr* expression) {
  if (expression->arg != nullptr || FamilyOf(expression->casetype) == Family::kNone) return false;
  appendStringInfoString(&sql->text, "(CASE");
  ListCell* cell = nullptr;
  foreach (cell, expression->args) {
    const auto* when = static_cast<CaseWhen*>(lfirst(cell));
    appendStringInfoString(&sql->text, " WHEN ");
    if (!AppendExpression(sql, when->expr)) return false;
    appendStringInfoString(&sql->text, " THEN ");
    if (!AppendExpression(sql, when->result)) return false;
  }
  appendStringInfoString(&sql->text, " ELSE ");
  if (!AppendExpression(sql, expression->defresult)) return false;
  appendStringInfoString(&sql->text, " END)");
  return true;
}

bool AppendCoalesce(NodeSql* sql, const CoalesceExpr* expression) {
  if (FamilyOf(expression->coalescetype) == Family::kNone) return false;
  appendStringInfoString(&sql->text, "coalesce(");
  ListCell* argument = nullptr;
  foreach (argument, expression->args) {
    if (foreach_current_index(argument) > 0) appendStringInfoString(&sql->text, ", ");
    if (!AppendExpression(sql, static_cast<Expr*>(lfirst(argument)))) return false;
  }
  appendStringInfoChar(&sql->text, ')');
  return true;
}

bool AppendNode(NodeSql* sql, Expr* expression) {
  if (!contain_var_clause(reinterpret_cast<Node*>(expression))) {
    return AppendParameter(sql, expression);
  }
  switch (nodeTag(expression)) {
    case T_Var:
      return AppendVar(sql, reinterpret_cast<Var*>(expression));
    case T_RelabelType: {
      auto* same = reinterpret_cast<RelabelType*>(expression);
      return FamilyOf(same->resulttype) == FamilyOf(same->arg) && AppendExpression(sql, same->arg);
    }
    case T_OpExpr:
      return AppendOperator(sql, reinterpret_cast<OpExpr*>(expression));
    case T_ScalarArrayOpExpr:
      return AppendIn(sql, reinterpret_cast<ScalarArrayOpExpr*>(expression));
    case T_BoolExpr:
      return AppendBool(sql, reinterpret_cast<BoolExpr*>(expression));
    case T_NullTest: {
      auto* test = reinterpret_cast<NullTest*>(expression);
      return !test->argisrow &&
             AppendTest(sql, test->arg, test->nulltesttype == IS_NULL ? "IS NULL" : "IS NOT NULL");
    }
    case T_BooleanTest: {
      auto* test = reinterpret_cast<BooleanTest*>(expression);
      return AppendTest(sql, test->arg, TextOf(test->booltesttype));
    }
    case T_CaseExpr:
      return AppendCase(sql, reinterpret_cast<CaseExpr*>(expression));
    case T_CoalesceExpr:
      return AppendCoalesce(sql, reinterpret_cast<CoalesceExpr*>(expression));
    case T_FuncExpr:
      return AppendFunction(sql, reinterpret_cast<FuncExpr*>(expression));
    default:
      return false;
  }
}

}  // namespace

NodeSql NewNodeSql(Index relation, Oid table) {
  NodeSql sql{.text = {}, .relation = relation, .table = table};
  initStringInfo(&sql.text);
  return sql;
}

bool AppendExpression(NodeSql* sql, Expr* expression) {
  const int size = sql->text.len;
  const int parameters = list_length(sql->parameters);
  if (AppendNode(sql, expression)) return true;
  sql->text.len = size;
  sql->text.data[size] = '\0';
  sql->parameters = list_truncate(sql->parameters, parameters);
  return false;
}

bool IsSendable(Oid type) {
  return FamilyOf(type) != Family::kNone || type == NUMERICOID || type == INTERVALOID;
}

bool IsBytewise(Oid collation) {
  return OidIsValid(collation) && SortsAsC(collation);
}

}  // namespace carillon::postgres
