#include "query/expression_shapes.h"

#include "base/event_time.h"
#include "query/functions.h"
#include "query/view.h"

namespace carillon::sql {

bool IsOfSecond(const Query& query, const Expression& expression) {
  if (expression.op != Op::kCall || expression.function == FindFunction("extract")) return false;
  const std::optional<std::int64_t> bin = BinOfKey(query, expression);
  return bin && *bin % kSecondUs == 0;
}

bool HasOneBound(const Expression& condition) {
  const bool compares = condition.op == Op::kLess || condition.op == Op::kLessOrEqual;
  if (!compares) return false;
  const Expression& a = condition.arguments[0];
  const Expression& b = condition.arguments[1];
  return (a.op == Op::kSlot && b.is_constant()) || (a.is_constant() && b.op == Op::kSlot);
}

}  // namespace carillon::sql
