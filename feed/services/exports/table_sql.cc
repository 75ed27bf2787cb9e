#include "feed/services/exports/table_sql.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>

#include <fmt/ranges.h>

#include "base/check.h"
#include "base/text/split.h"
#include "feed/services/copy/time_text.h"

namespace carillon {
namespace {

// How an engine spells the parts of a view. The strings are formats for fmt.
struct TableDialect {
  std::string_view engine;
  std::string_view name;
  std::array<std::string_view, 5> types;  // in the order of ParquetType
  // What precedes the view, and what its FROM names.
  std::string_view setup;
  std::string_view source;
  std::string_view declared;  // a column in {columns}
  std::string_view epoch;
  std::string_view step;      // one name in the path of a field
  std::string_view json;      // the JSON at a path of `event`
  std::string_view string;    // the same, but a string without its quotes
  std::string_view try_cast;  // of a value to a type
  std::string_view object;    // of members; empty: the view has names with dots instead
  std::string_view member;    // of a name and a value
};

constexpr TableDialect kTableDialects[] = {
    {.engine = "duckdb",
     .name = "\"{}\"",
     .types = {"BOOLEAN", "BIGINT", "DOUBLE", "TIMESTAMPTZ", "VARCHAR"},
     .setup = "",
     // DuckDB takes the columns from the first file, and so need not open one of another day.
     .source = "read_parquet(['{place}/{schema}',\n  '{place}/{table}/*/*/*.parquet'],\n"
               "  hive_partitioning = true, hive_types = {{'date': DATE, 'hour': INTEGER}})",
     .declared = "",
     .epoch = "epoch_us(\"time\") // 1000000",
     .step = ".\"{}\"",
     .json = "CAST(TRY(json_extract(event, '${}')) AS VARCHAR)",
     .string = "TRY(json_extract_string(event, '${}'))",
     .try_cast = "TRY_CAST({} AS {})",
     .object = "struct_pack({})",
     .member = "\"{}\" := {}"},
    {.engine = "clickhouse",
     .name = "`{}`",
     .types = {"Bool", "Int64", "Float64", "DateTime64(6, ''UTC'')", "String"},
     .setup = "",
     .source = "{function}('{place}/{table}/*/*/*.parquet', Parquet, '\n  {columns},\n"
               "  date Date, hour UInt8')",
     .declared = "{} Nullable({})",
     .epoch = "toUnixTimestamp64Second(`time`)",
     .step = ", '{}'",
     .json = "JSONExtractRaw(event{})",
     .string = "JSONExtract(event{}, 'Nullable(String)')",
     .try_cast = "accurateCastOrNull({}, '{}')",
     .object = "",
     .member = ""},
    {.engine = "spark",
     .name = "`{}`",
     .types = {"BOOLEAN", "BIGINT", "DOUBLE", "TIMESTAMP", "STRING"},
     .setup = "CREATE OR REPLACE TEMPORARY VIEW {files} (\n  {columns},\n  `date` DATE, `hour` INT)"
              "\nUSING parquet OPTIONS (path '{place}/{table}');\n",
     .source = "{files}",
     .declared = "{} {}",
     .epoch = "unix_seconds(`time`)",
     .step = "[\"{}\"]",
     .json = "to_json(try_variant_get(try_parse_json(event), '${}'))",
     .string = "try_variant_get(try_parse_json(event), '${}', 'string')",
     .try_cast = "try_cast({} AS {})",
     .object = "named_struct({})",
     .member = "'{}', {}"},
    {.engine = "trino",
     .name = "\"{}\"",
     .types = {"BOOLEAN", "BIGINT", "DOUBLE", "TIMESTAMP", "VARCHAR"},
     .setup = "DROP TABLE IF EXISTS {files};\nCREATE TABLE {files} (\n  {columns},\n"
              "  \"date\" DATE, \"hour\" INTEGER)\nWITH (format = 'PARQUET', partitioned_by = "
              "ARRAY['date', 'hour'],\n  external_location = '{place}/{table}');\n"
              "CALL system.sync_partition_metadata(current_schema, '{view}_files', 'FULL');\n",
     .source = "{files}",
     .declared = "{} {}",
     .epoch = "date_diff('second', TIMESTAMP '1970-01-01 00:00:00', \"time\")",
     .step = "[\"{}\"]",
     .json = "json_format(json_extract(event, '${}'))",
     .string = "json_extract_scalar(event, '${}')",
     .try_cast = "TRY_CAST({} AS {})",
     .object = "",
     .member = ""},
};

template <typename... Parts>
std::string Spell(std::string_view format, const Parts&... parts) {
  return fmt::format(fmt::runtime(format), parts...);
}

std::string_view TypeIn(const TableDialect& dialect, ParquetType type) {
  return dialect.types.at(static_cast<std::size_t>(type));
}

// The value that the export would have written. A cast of JSON fails for a string, whose quotes it
// has.
std::string ValueFromEvent(const TableDialect& dialect, const ExportColumn& column) {
  std::string path;
  for (const std::string& part : column.Parts()) path += Spell(dialect.step, part);
  if (column.type == ParquetType::kString) return Spell(dialect.string, path);
  const std::string json = Spell(dialect.json, path);
  if (column.type == ParquetType::kBoolean) {
    return fmt::format("CASE WHEN {0} IN ('true', 'false') THEN {0} = 'true' END", json);
  }
  const auto cast = [&](const std::string& value, ParquetType type) {
    return Spell(dialect.try_cast, value, TypeIn(dialect, type));
  };
  const std::string number = cast(json, ParquetType::kDouble);
  if (column.type == ParquetType::kDouble) return number;
  return fmt::format("CASE WHEN {0} = floor({0})\n    THEN coalesce({1}, {2}) END", number,
                     cast(json, column.type), cast(number, column.type));
}

// The columns whose fields have more than `depth` names, by the name at that depth.
std::map<std::string, std::vector<ExportColumn>> ByPart(const std::vector<ExportColumn>& columns,
                                                        std::size_t depth) {
  std::map<std::string, std::vector<ExportColumn>> by_part;
  for (const ExportColumn& column : columns) {
    const std::vector<std::string> parts = column.Parts();
    if (parts.size() > depth) by_part[parts[depth]].push_back(column);
  }
  return by_part;
}

// `columns` have their first `depth` names in common.
std::string ObjectOfColumns(const TableDialect& dialect, const std::vector<ExportColumn>& columns,
                            std::size_t depth) {
  std::vector<std::string> members;
  for (const auto& [part, inner] : ByPart(columns, depth)) {
    members.push_back(Spell(dialect.member, part, ObjectOfColumns(dialect, inner, depth + 1)));
  }
  if (members.empty()) return Spell(dialect.name, columns.front().Name());
  return Spell(dialect.object, fmt::format("{}", fmt::join(members, ", ")));
}

// The further outputs by which a query finds the column geo_country as geo.country.
std::string NestedNames(const TableDialect& dialect, const std::vector<ExportColumn>& columns) {
  std::string outputs;
  for (const auto& [part, inner] : ByPart(columns, 0)) {
    const bool is_free = ParseTableColumns({fmt::format("\"{}\":string", part)}).ok() &&
                         std::ranges::none_of(columns, [&name = part](const ExportColumn& one) {
                           return sql::EqualFolded(one.Name(), name);
                         });
    if (!is_free) continue;
    if (!dialect.object.empty() && !ByPart(inner, 1).empty()) {
      outputs += fmt::format(",\n  {} AS {}", ObjectOfColumns(dialect, inner, 1),
                             Spell(dialect.name, part));
      continue;
    }
    for (const ExportColumn& column : inner) {
      const std::string dotted = fmt::format("{}", fmt::join(column.Parts(), "."));
      outputs += fmt::format(",\n  {} AS {}", Spell(dialect.name, column.Name()),
                             Spell(dialect.name, dotted));
    }
  }
  return outputs;
}

// One SELECT for each span of days whose files have the same columns.
std::string SelectsOfDays(const TableDialect& dialect, const TableVersion& version,
                          const std::string& source) {
  std::set<std::uint64_t> starts = {0};
  for (const DatedColumn& one : version.columns) starts.insert(one.since);
  const std::string date = Spell(dialect.name, "date");
  const auto day = [](std::uint64_t second) { return TimeText(second).substr(0, 10); };
  std::vector<std::string> selects;
  for (auto start = starts.begin(); start != starts.end(); ++start) {
    std::string select = fmt::format("SELECT {}, {}", date, Spell(dialect.name, "hour"));
    for (const ParquetColumn& own : SchemaOfEvents({}))
      select += ", " + Spell(dialect.name, own.name);
    for (const DatedColumn& one : version.columns) {
      select +=
          one.since <= *start ? ",\n  " : ",\n  " + ValueFromEvent(dialect, one.column) + " AS ";
      select += Spell(dialect.name, one.column.Name());
    }
    select += "\nFROM " + source;
    if (starts.size() > 1) select += fmt::format("\nWHERE {} >= DATE '{}'", date, day(*start));
    if (const auto next = std::next(start); next != starts.end()) {
      select += fmt::format(" AND {} < DATE '{}'", date, day(*next));
    }
    selects.push_back(std::move(select));
  }
  return fmt::format("{}", fmt::join(selects, "\nUNION ALL\n"));
}

// A place in S3 is "s3://BUCKET/PREFIX/", and may go on with " at ENDPOINT". Only ClickHouse wants
// the endpoint in the address; the other engines have a setting for it.
std::string PlaceForEngine(std::string_view engine, const std::string& place) {
  constexpr std::string_view kScheme = "s3://";
  constexpr std::string_view kAt = " at ";
  if (!place.starts_with(kScheme)) return place;
  const std::size_t end = std::min(place.rfind(" at http"), place.size());
  const std::string_view path =
      TrimAny(std::string_view(place).substr(kScheme.size(), end - kScheme.size()), "/");
  if (engine == "clickhouse" && end < place.size()) {
    return fmt::format("{}/{}", TrimAny(std::string_view(place).substr(end + kAt.size()), "/"),
                       path);
  }
  return fmt::format("{}{}", engine == "spark" ? "s3a://" : kScheme, path);
}

}  // namespace

std::vector<std::string> TableEngines() {
  std::vector<std::string> engines;
  for (const TableDialect& dialect : kTableDialects) engines.emplace_back(dialect.engine);
  return engines;
}

StatusOr<std::string> TableSql(std::string_view engine, const TableAddress& address,
                               const TableVersion& version) {
  const auto* const dialect = std::ranges::find(kTableDialects, engine, &TableDialect::engine);
  CHECK(dialect != std::end(kTableDialects));
  const std::string place = PlaceForEngine(engine, address.place);
  if (place.find_first_of("'\\*?[{") != std::string::npos) {
    return InvalidArgument(
        "the path {} has a quote, a backslash, or a wildcard, which query engines take for syntax",
        place);
  }
  const bool is_s3 = address.place.starts_with("s3://");
  const bool is_spark = engine == "spark";
  const std::vector<ExportColumn> columns = version.ColumnsAt(kMaxEpoch);
  std::vector<std::string> declared;
  for (const ParquetColumn& one : SchemaOfEvents(columns)) {
    declared.push_back(
        Spell(dialect->declared, Spell(dialect->name, one.name), TypeIn(*dialect, one.type)));
  }
  const auto fill = [&](std::string_view format) {
    return fmt::format(fmt::runtime(format), fmt::arg("place", place),
                       fmt::arg("table", address.table), fmt::arg("view", address.view),
                       fmt::arg("schema", SchemaFileOf(address.table, version.number)),
                       fmt::arg("files", Spell(dialect->name, address.view + "_files")),
                       fmt::arg("function", is_s3 ? "s3" : "file"),
                       fmt::arg("columns", fmt::format("{}", fmt::join(declared, ",\n  "))));
  };
  return fmt::format("{}CREATE OR REPLACE {}VIEW {} AS\nSELECT *, {} AS epoch{}\nFROM (\n{}\n);\n",
                     fill(dialect->setup), is_spark ? "TEMPORARY " : "",
                     Spell(dialect->name, address.view), dialect->epoch,
                     NestedNames(*dialect, columns),
                     SelectsOfDays(*dialect, version, fill(dialect->source)));
}

}  // namespace carillon
