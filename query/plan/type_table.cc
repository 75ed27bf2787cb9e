#include "query/plan/type_table.h"

#include <memory>
#include <utility>

#include <fmt/ranges.h>

#include "base/model/system_buckets.h"
#include "query/events/field_survey.h"

namespace carillon::sql {

bool YieldsToType(std::string_view name, const BucketProperties& bucket) {
  return IsSystemBucket(name, bucket);
}

std::vector<std::string> TypesIn(std::span<const std::vector<Value>> rows) {
  std::vector<std::string> types;
  types.reserve(rows.size());
  for (const std::vector<Value>& row : rows) types.emplace_back(row[0].text);
  return types;
}

std::optional<TypeTable> TypeTableOf(const std::string& name,
                                     std::span<const std::string> all_types) {
  TypeTable table{.name = name, .bucket = kBucketOfEvents, .types = {}};
  for (const std::string& type : all_types) {
    if (type == name || PlainName(type) == name) table.types.emplace_back(type);
  }
  return table.types.empty() ? std::nullopt : std::optional(std::move(table));
}

Expression ConditionOfTypeTable(const TypeTable& table, Expression type) {
  Expression condition = Expression::Of(Op::kIn, Kind::kBool, {std::move(type)});
  for (const std::string& one : table.types) {
    condition.arguments.push_back(Expression::Constant(Value::Text(one)));
  }
  condition.text = std::make_shared<const std::string>(table.name);
  return condition;
}

std::optional<TypeTable> TypeTableIn(const Query& source) {
  for (const Expression& condition : source.conditions) {
    if (condition.op != Op::kIn || condition.text == nullptr) continue;
    TypeTable table{.name = *condition.text, .bucket = source.bucket, .types = {}};
    for (const Expression& type : std::span(condition.arguments).subspan(1)) {
      table.types.emplace_back(type.constant.text);
    }
    return table;
  }
  return std::nullopt;
}

std::string WithTypeTableDefined(const TypeTable& table, std::string_view select) {
  // A type has no quotes (AppendName), and so neither has a name that stands for it.
  return fmt::format("WITH \"{}\" AS (SELECT * FROM {} WHERE type IN ('{}'))\n{}", table.name,
                     table.bucket, fmt::join(table.types, "', '"), select);
}

}  // namespace carillon::sql
