#include "query/stages/join_source.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <utility>

#include "base/time/event_time.h"
#include "query/functions/functions.h"
#include "query/values/time_text.h"

namespace carillon::sql {

std::shared_ptr<const LookupTable> LookupTableOf(const Spool& rows,
                                                 std::span<const std::uint32_t> columns,
                                                 std::size_t keys) {
  if (!rows.is_complete()) return nullptr;
  Bytes bytes;
  rows.ForEachRow([&](std::span<const Value> row) {
    const auto is_null = [&](std::uint32_t column) { return row[column].is_null(); };
    if (std::ranges::any_of(columns.first(keys), is_null)) return true;
    for (const std::uint32_t column : columns) Encode(row[column], &bytes);
    return bytes.size() <= LookupTable::kMaxBytes;
  });
  if (bytes.size() > LookupTable::kMaxBytes) return nullptr;
  return std::make_shared<const LookupTable>(keys, columns.size(), std::move(bytes));
}

Expression LookupOf(std::shared_ptr<const LookupTable> table, std::vector<Expression> keys,
                    std::uint32_t column, const Expression& like) {
  Expression lookup = Expression::Of(Op::kLookup, like.kind, std::move(keys));
  lookup.TakeTypeOf(like);
  lookup.table = std::move(table);
  lookup.slot = column;
  return lookup;
}

Expression HasKeys(std::shared_ptr<const LookupTable> table, std::vector<Expression> keys) {
  Expression is_missing = Expression::Of(Op::kIsNull, Kind::kBool,
                                         {LookupOf(std::move(table), std::move(keys), 0, {})});
  return Expression::Of(Op::kNot, Kind::kBool, {std::move(is_missing)});
}

Expression KeyForColumn(Expression key, Kind kind, const Spool& rows, std::uint32_t column) {
  if (kind != Kind::kText || key.kind != Kind::kNull) return key;
  bool has_time = false;
  rows.ForEachRow([&](std::span<const Value> row) {
    has_time = has_time || TimeOfText(row[column].text).has_value();
    return !has_time;
  });
  if (!has_time) return key;
  Expression string = Opaque(std::move(key), static_cast<std::uint32_t>(kind));
  string.kind = kind;
  return string;
}

Expression ValueOfColumn(const Value& value, const Expression& like) {
  const std::string_view text = value.text;
  const bool spells_value =
      value.kind == Kind::kText && (NumberOf(text) || TimeOfText(text) || ParseBool(text) ||
                                    ParseInterval(text) || text.find_first_of("{[") == 0);
  if (!spells_value) return Expression::ConstantLike(value, like);
  Expression column = Opaque(Expression::Constant(value), static_cast<std::uint32_t>(like.kind));
  column.TakeTypeOf(like);
  return column;
}

bool Bounds::Add(const Spool& rows, std::uint32_t column) {
  bool fits = rows.is_complete() && rows.rows() <= kMaxBounds;
  rows.ForEachRow([&](std::span<const Value> row) {
    const Value& value = row[column];
    if (value.is_null()) return fits;
    const bool is_time = value.kind == Kind::kTime;
    if (bounds_.empty()) are_times_ = is_time;
    const double bound =
        is_time ? static_cast<double>(value.integer) : ToDouble(value).value_or(kMaxExactBound);
    fits = fits && is_time == are_times_ && std::abs(bound) < kMaxExactBound;
    bounds_.push_back(bound);
    return fits;
  });
  std::ranges::sort(bounds_);
  bounds_.erase(std::unique(bounds_.begin(), bounds_.end()), bounds_.end());
  return fits && bounds_.size() <= kMaxBounds;
}

Expression Bounds::Coarsened(const Expression& value) const {
  Bytes bytes;
  for (const double bound : bounds_) PutFixed(&bytes, std::bit_cast<std::uint64_t>(bound));
  Expression call = Expression::Of(Op::kCall, value.kind,
                                   {value, Expression::Constant(Value::Bool(are_times_)),
                                    Expression::Constant(Value::Text(bytes))});
  call.TakeTypeOf(value);
  call.function = FindFunction(kBetweenFunction);
  return call;
}

}  // namespace carillon::sql
