#include "feed/services/exports/parquet_rows.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "base/text/ascii.h"
#include "feed/services/exports/parquet_writer.h"

namespace carillon {
namespace {

ParquetType OwnTypeOf(sql::Kind kind) {
  if (kind == sql::Kind::kNull) return ParquetType::kNull;
  if (kind == sql::Kind::kBool) return ParquetType::kBoolean;
  if (kind == sql::Kind::kInteger) return ParquetType::kInteger;
  if (kind == sql::Kind::kDouble) return ParquetType::kDouble;
  return kind == sql::Kind::kTime ? ParquetType::kTimestamp : ParquetType::kString;
}

// nullopt: the values have types that do not go together.
std::optional<ParquetType> CommonTypeOf(const std::vector<std::vector<sql::Value>>& rows,
                                        std::size_t column, sql::Kind fixed) {
  constexpr std::int64_t kMaxExact = std::int64_t{1} << 53;  // in a double
  std::set<ParquetType> types;
  bool is_exact = true;
  for (const std::vector<sql::Value>& row : rows) {
    const sql::Value& value = row[column];
    if (!value.is_null()) types.insert(OwnTypeOf(value.kind));
    if (value.kind != sql::Kind::kInteger) continue;
    is_exact = is_exact && value.integer >= -kMaxExact && value.integer <= kMaxExact;
  }
  if (types.empty()) return OwnTypeOf(fixed);
  // The next result of the query may have a fraction, and readers take the first file's type.
  if (fixed == sql::Kind::kDouble && is_exact && types.contains(ParquetType::kInteger)) {
    types.insert(ParquetType::kDouble);
  }
  if (types.size() == 1) return *types.begin();
  const bool are_numbers = types == std::set{ParquetType::kInteger, ParquetType::kDouble};
  return are_numbers && is_exact ? std::optional(ParquetType::kDouble) : std::nullopt;
}

}  // namespace

ParquetRows RowsAsParquet(const std::vector<std::string>& names,
                          const std::vector<std::vector<sql::Value>>& rows,
                          const std::vector<sql::Kind>& kinds) {
  ParquetRows result;
  std::vector<ParquetColumn> columns;
  std::set<std::string> taken;  // in lower case, as Spark and DuckDB compare names
  const auto take = [&taken](std::string name) {
    std::ranges::transform(name, name.begin(), AsciiLower);
    return taken.insert(std::move(name)).second;
  };
  for (std::size_t i = 0; i < names.size(); ++i) {
    std::string name = names[i];
    for (int number = 2; !take(name); ++number) name = fmt::format("{}_{}", names[i], number);
    if (name != names[i]) {
      result.warnings.push_back(
          fmt::format("the result has several columns named {}, so the Parquet file calls one {}",
                      names[i], name));
    }
    const std::optional<ParquetType> type =
        CommonTypeOf(rows, i, kinds.empty() ? sql::Kind::kNull : kinds[i]);
    if (!type) {
      result.warnings.push_back(fmt::format(
          "{} has values of several types, and is written as strings; cast it to choose a type",
          name));
    } else if (type == ParquetType::kNull) {
      result.warnings.push_back(fmt::format(
          "{} has no values and gets Parquet's null type, which readers may refuse beside other "
          "files; cast it to choose a type",
          name));
    }
    columns.push_back({.name = std::move(name), .type = type.value_or(ParquetType::kString)});
  }
  ParquetWriter writer(columns);
  for (const std::vector<sql::Value>& row : rows) writer.Add(row);
  result.file = writer.Take();
  return result;
}

}  // namespace carillon
