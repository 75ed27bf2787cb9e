#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdint>

#include "tools/postgres/values.h"

namespace carillon::postgres {
namespace {

// 9999-12-31, behind all events: 'infinity' has no JSON.
constexpr Timestamp kEndOfTime = INT64CONST(252455529600000000);
constexpr Timestamp kBeginOfTime = -INT64CONST(63082281600000000);  // the year 1

char* Text(Oid type, Datum value) {
  Oid output = InvalidOid;
  bool is_variable = false;
  getTypeOutputInfo(type, &output, &is_variable);
  return OidOutputFunctionCall(output, value);
}

// "2026-12-24T02:42:31.5": nodes take it for UTC.
void AppendTime(StringInfo json, Timestamp time) {
  time = std::clamp(time, kBeginOfTime, kEndOfTime);
  pg_tm parts{};
  fsec_t micros = 0;
  if (timestamp2tm(time, nullptr, &parts, &micros, nullptr, nullptr) != 0) {
    ereport(ERROR, errcode(ERRCODE_DATETIME_VALUE_OUT_OF_RANGE), errmsg("timestamp out of range"));
  }
  appendStringInfo(json, "\"%04d-%02d-%02dT%02d:%02d:%02d.%06d\"", parts.tm_year, parts.tm_mon,
                   parts.tm_mday, parts.tm_hour, parts.tm_min, parts.tm_sec, micros);
}

void AppendFloat(StringInfo json, double value) {
  if (!std::isfinite(value)) {
    ereport(ERROR, errcode(ERRCODE_FDW_INVALID_DATA_TYPE),
            errmsg("nodes cannot compare with infinity or NaN"),
            errhint("SET carillon.push_down = off lets PostgreSQL do the comparison."));
  }
  appendStringInfoString(json, Text(FLOAT8OID, Float8GetDatum(value)));
}

// Days are 24 hours here, as in date_bin, which takes no months.
void AppendInterval(StringInfo json, const Interval* interval) {
  if (interval->month != 0) {
    ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
            errmsg("bins of months or years are not supported: use date_trunc"));
  }
  const int64 micros = interval->time + interval->day * USECS_PER_DAY;
  appendStringInfo(json, "\"%.6f s\"", static_cast<double>(micros) / USECS_PER_SEC);
}

bool Parse(std::string_view digits, std::int64_t* number) {
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), *number);
  return error == std::errc() && end == digits.data() + digits.size();
}

// The number at `at` of a time's text, "2026-12-24T02:42:31.5Z".
int NumberAt(std::string_view time, std::size_t at, std::size_t size) {
  int number = 0;
  if (at < time.size()) std::from_chars(time.data() + at, time.data() + at + size, number);
  return number;
}

bool ParseTime(std::string_view text, Timestamp* time) {
  if (text.size() < 20 || text[4] != '-') return false;
  std::string_view fraction = text.substr(20, text.size() - 20);
  std::int64_t micros = 0;
  for (std::size_t i = 0; i < 6; ++i) {
    const bool has_digit = i < fraction.size() && fraction[i] >= '0' && fraction[i] <= '9';
    micros = micros * 10 + (has_digit ? fraction[i] - '0' : 0);
  }
  const int days = date2j(NumberAt(text, 0, 4), NumberAt(text, 5, 2), NumberAt(text, 8, 2)) -
                   POSTGRES_EPOCH_JDATE;
  const int seconds =
      NumberAt(text, 11, 2) * 3600 + NumberAt(text, 14, 2) * 60 + NumberAt(text, 17, 2);
  *time = days * USECS_PER_DAY + seconds * USECS_PER_SEC + micros;
  return true;
}

Datum Null(bool* is_null) {
  *is_null = true;
  return 0;
}

// The advice is in the message, because dashboards show no hints.
[[noreturn]] void ReportMisfit(std::string_view value, const ColumnType& type) {
  constexpr int kMaxShownBytes = 100;
  const char* text = pnstrdup(value.data(), value.size());
  ereport(ERROR, errcode(ERRCODE_DATA_EXCEPTION),
          errmsg("the value %.*s does not fit the type %s%s: run SELECT carillon_refresh()",
                 pg_mbcliplen(text, static_cast<int>(value.size()), kMaxShownBytes), text,
                 format_type_be(type.type),
                 type.name == nullptr ? "" : psprintf(" of the column %s", type.name)),
          errhint("A refresh widens the column, or adds another one if a view uses the column. "
                  "For older events, pass since => '7 days'. If the event has the value as a "
                  "string, change the column's type with ALTER FOREIGN TABLE."));
}

double FloatOf(std::string_view digits, const ColumnType& type) {
  double number = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
  if (error != std::errc()) ReportMisfit(digits, type);
  return number;
}

Datum IntegerOf(std::string_view digits, const ColumnType& type) {
  std::int64_t number = 0;
  if (!Parse(digits, &number)) {
    const double whole = FloatOf(digits, type);  // such as 1e+18
    if (whole != std::trunc(whole) || std::abs(whole) >= 0x1p63) ReportMisfit(digits, type);
    number = static_cast<std::int64_t>(whole);
  }
  if (type.type == INT8OID) return Int64GetDatum(number);
  if (type.type == INT4OID && number == static_cast<int32>(number)) {
    return Int32GetDatum(static_cast<int32>(number));
  }
  if (number != static_cast<int16>(number)) ReportMisfit(digits, type);
  return Int16GetDatum(static_cast<int16>(number));
}

}  // namespace

void AppendParameterValue(StringInfo json, Oid type, Datum value, bool is_null) {
  if (is_null) return appendStringInfoString(json, "null");
  switch (type) {
    case BOOLOID:
      return appendStringInfoString(json, DatumGetBool(value) ? "true" : "false");
    case INT2OID:
    case INT4OID:
    case INT8OID:
      return appendStringInfoString(json, Text(type, value));
    case NUMERICOID:
      if (numeric_is_nan(DatumGetNumeric(value)) || numeric_is_inf(DatumGetNumeric(value))) {
        return AppendFloat(json, NAN);
      }
      return appendStringInfoString(json, Text(type, value));
    case FLOAT8OID:
      return AppendFloat(json, DatumGetFloat8(value));
    case TIMESTAMPTZOID:
    case TIMESTAMPOID:
      return AppendTime(json, DatumGetTimestamp(value));
    case DATEOID:
      return AppendTime(json, DatumGetTimestamp(DirectFunctionCall1(date_timestamp, value)));
    case INTERVALOID:
      return AppendInterval(json, DatumGetIntervalP(value));
    default:
      escape_json(json, Text(type, value));
  }
}

ColumnType ColumnTypeOf(Oid type, int32 modifier) {
  ColumnType column{.type = type, .modifier = modifier, .input = {}};
  Oid input = InvalidOid;
  getTypeInputInfo(type, &input, &column.input_argument);
  fmgr_info(input, &column.input);
  return column;
}

Datum ValueOf(const Cell& cell, ColumnType* type, bool* is_null) {
  *is_null = false;
  if (cell.kind == Cell::Kind::kNull) return Null(is_null);
  const std::string_view text = cell.text;
  Timestamp time = 0;
  switch (type->type) {
    case INT2OID:
    case INT4OID:
    case INT8OID:
      return IntegerOf(text, *type);
    case FLOAT8OID:
      return Float8GetDatum(FloatOf(text, *type));
    case BOOLOID:
      return BoolGetDatum(text == "true");
    case TIMESTAMPTZOID:
    case TIMESTAMPOID:
      if (!ParseTime(text, &time)) ReportMisfit(text, *type);
      return TimestampGetDatum(time);
    case DATEOID:
      if (!ParseTime(text, &time) || time % USECS_PER_DAY != 0) ReportMisfit(text, *type);
      return DateADTGetDatum(static_cast<DateADT>(time / USECS_PER_DAY));
    case TEXTOID:
      return PointerGetDatum(cstring_to_text_with_len(text.data(), static_cast<int>(text.size())));
    default:
      break;
  }
  const bool is_json = type->type == JSONBOID || type->type == JSONOID;
  char* whole = nullptr;
  if (is_json && cell.kind == Cell::Kind::kText) {
    StringInfoData quoted;
    initStringInfo(&quoted);
    escape_json(&quoted, pnstrdup(text.data(), text.size()));
    whole = quoted.data;
  } else {
    whole = pnstrdup(text.data(), text.size());
  }
  return InputFunctionCall(&type->input, whole, type->input_argument, type->modifier);
}

Datum AverageOf(const Cell& sum, const Cell& count, bool* is_null) {
  *is_null = false;
  if (sum.kind == Cell::Kind::kNull) return Null(is_null);
  const auto numeric = [](const Cell& cell) {
    return DirectFunctionCall3(numeric_in,
                               CStringGetDatum(pnstrdup(cell.text.data(), cell.text.size())),
                               ObjectIdGetDatum(InvalidOid), Int32GetDatum(-1));
  };
  return DirectFunctionCall2(numeric_div, numeric(sum), numeric(count));
}

}  // namespace carillon::postgres
