// approx_percentile and approx_count_distinct, where nodes do not compute them: with the same
// sketches, and so the same results.
#include <string>
#include <string_view>

#include "base/hash.h"
#include "query/aggregates/sketches.h"
#include "query/values/value.h"
// After the headers of C++
#include "tools/postgres/protected.h"

namespace carillon::postgres {
namespace {

struct Percentile {
  double fraction = 0;
  sql::Quantiles values;
};

// Of the group at hand; made with its first row.
template <typename State>
State* StateOf(FunctionCallInfo fcinfo) {
  MemoryContext group = nullptr;
  if (AggCheckCallContext(fcinfo, &group) == 0)
    elog(ERROR, "carillon: aggregate function called in non-aggregate context");
  if (!PG_ARGISNULL(0)) return reinterpret_cast<State*>(PG_GETARG_POINTER(0));
  return NewIn(group, [] { return new State(); });
}

// As nodes see a value of a column.
sql::Value ValueOf(Datum value, Oid type) {
  constexpr std::int64_t kMicrosTo2000 =
      std::int64_t{POSTGRES_EPOCH_JDATE - UNIX_EPOCH_JDATE} * SECS_PER_DAY * USECS_PER_SEC;
  switch (type) {
    case BOOLOID:
      return sql::Value::Bool(DatumGetBool(value));
    case INT2OID:
      return sql::Value::Integer(DatumGetInt16(value));
    case INT4OID:
      return sql::Value::Integer(DatumGetInt32(value));
    case INT8OID:
      return sql::Value::Integer(DatumGetInt64(value));
    case FLOAT8OID:
      return sql::Value::Double(DatumGetFloat8(value));
    case TIMESTAMPTZOID:
    case TIMESTAMPOID:
      return sql::Value::Time(DatumGetTimestamp(value) + kMicrosTo2000);
    default: {
      Oid output = InvalidOid;
      bool is_variable = false;
      getTypeOutputInfo(type, &output, &is_variable);
      return sql::Value::Text(OidOutputFunctionCall(output, value));
    }
  }
}

}  // namespace

extern "C" {
PG_FUNCTION_INFO_V1(carillon_percentile_add);
Datum carillon_percentile_add(PG_FUNCTION_ARGS) {
  auto* state = StateOf<Percentile>(fcinfo);
  if (!PG_ARGISNULL(1)) state->fraction = PG_GETARG_FLOAT8(1);
  if (!PG_ARGISNULL(2) && std::isfinite(PG_GETARG_FLOAT8(2))) {
    Protected([&] { state->values.Add(PG_GETARG_FLOAT8(2)); });
  }
  PG_RETURN_POINTER(state);
}

PG_FUNCTION_INFO_V1(carillon_percentile);
Datum carillon_percentile(PG_FUNCTION_ARGS) {
  const auto* state = PG_ARGISNULL(0) ? nullptr : StateOf<Percentile>(fcinfo);
  if (state == nullptr || state->values.count() == 0) PG_RETURN_NULL();
  PG_RETURN_FLOAT8(Protected([&] { return state->values.At(state->fraction); }));
}

PG_FUNCTION_INFO_V1(carillon_distinct_add);
Datum carillon_distinct_add(PG_FUNCTION_ARGS) {
  auto* state = StateOf<sql::DistinctCounter>(fcinfo);
  if (!PG_ARGISNULL(1)) {
    const sql::Value value = ValueOf(PG_GETARG_DATUM(1), get_fn_expr_argtype(fcinfo->flinfo, 1));
    Protected([&] {
      Bytes encoded;
      sql::Encode(value, &encoded);
      state->Add(Hash64(encoded));
      state->Shrink();
    });
  }
  PG_RETURN_POINTER(state);
}

PG_FUNCTION_INFO_V1(carillon_distinct);
Datum carillon_distinct(PG_FUNCTION_ARGS) {
  if (PG_ARGISNULL(0)) PG_RETURN_INT64(0);
  const auto* state = StateOf<sql::DistinctCounter>(fcinfo);
  PG_RETURN_INT64(Protected([&] { return static_cast<int64>(state->Count()); }));
}
}

}  // namespace carillon::postgres
