#include "feed/services/exports/parquet_events.h"

#include <algorithm>
#include <optional>
#include <span>
#include <utility>

#include <fmt/ranges.h>

#include "base/chunk/chunk_codec.h"
#include "base/model/event_name.h"
#include "base/text/utf8.h"
#include "base/time/event_time.h"
#include "query/events/scan.h"
#include "query/values/json_number.h"
#include "query/values/json_text.h"

namespace carillon {
namespace {

constexpr std::pair<std::string_view, ParquetType> kTypeNames[] = {
    {"integer", ParquetType::kInteger},
    {"double", ParquetType::kDouble},
    {"string", ParquetType::kString},
    {"boolean", ParquetType::kBoolean},
    {"timestamp", ParquetType::kTimestamp}};

// Takes the name that `field` begins with, and removes its quotes. Empty: it is malformed.
std::string TakeFieldPart(std::string_view* field) {
  std::string name;
  if (!field->starts_with('"')) {
    name = field->substr(0, field->find('.'));
    field->remove_prefix(name.size());
    return name;
  }
  while (true) {
    const std::size_t close = field->find('"', 1);
    if (close == std::string_view::npos) return "";
    name += field->substr(1, close - 1);
    field->remove_prefix(close + 1);
    if (!field->starts_with('"')) return name;
    name += '"';  // it was doubled
  }
}

// Empty: `field` is malformed.
std::vector<std::string> PartsOfField(std::string_view field) {
  std::vector<std::string> parts;
  while (!parts.emplace_back(TakeFieldPart(&field)).empty()) {
    if (field.empty()) return parts;
    if (!field.starts_with('.')) break;
    field.remove_prefix(1);
  }
  return {};
}

// Names are matched exactly: an export that met two spellings of a name could not go on.
std::vector<sql::FieldPath> FieldPathsOf(const std::vector<ExportColumn>& columns) {
  std::vector<sql::FieldPath> paths;
  for (const ExportColumn& column : columns) {
    paths.push_back({.parts = PartsOfField(column.field), .folds = false});
  }
  for (const char* name : sql::kTimeNames) paths.push_back({.parts = {name}, .folds = false});
  return paths;
}

// JSON has no timestamps: events write them as strings or as numbers.
sql::Value AsTimestamp(const sql::Value& value) {
  std::optional<std::int64_t> time;
  if (value.kind == sql::Kind::kText) time = TimeOfText(value.text);
  if (value.is_number()) {
    std::string digits;
    sql::AppendText(value, &digits);
    time = TimeOfAnyUnit(digits);
  }
  return time ? sql::Value::Time(*time) : value;
}

// What a column of `type` gets of the value that was read at `path`. nullopt: it does not fit.
std::optional<sql::Value> CellOf(sql::Value value, ParquetType type, std::string_view event,
                                 const sql::FieldPath& path) {
  // A double may be rounded, so these types take the digits from the event.
  const bool is_exact = type == ParquetType::kInteger || type == ParquetType::kString;
  if (is_exact && (value.kind == sql::Kind::kDouble || sql::IsOverflow(value))) {
    const std::string_view digits = sql::SpellingOfNumber(event, path.parts);
    if (digits.empty()) return std::nullopt;
    if (type == ParquetType::kString) return sql::Value::Text(digits);
    const std::optional<std::int64_t> integer = sql::ExactIntegerOf(digits);
    return integer ? std::optional(sql::Value::Integer(*integer)) : std::nullopt;
  }
  if (type == ParquetType::kTimestamp) value = AsTimestamp(value);
  return Fits(value, type) && !sql::IsOverflow(value) ? std::optional(value) : std::nullopt;
}

StatusOr<ExportColumn> ParseExportColumn(const std::string& text) {
  const std::size_t colon = std::min(text.rfind(':'), text.size());
  const std::string field = text.substr(0, colon);
  const std::string_view type = std::string_view(text).substr(std::min(colon + 1, text.size()));
  const auto* const found =
      std::ranges::find_if(kTypeNames, [type](const auto& named) { return named.first == type; });
  if (found == std::end(kTypeNames) || RepairUtf8(field) != field || PartsOfField(field).empty()) {
    return InvalidArgument(
        "invalid column '{}': expected FIELD:TYPE, such as tuning.ms:double or "
        "'\"http.status\":integer'; the types are integer, double, string, boolean, and timestamp",
        text);
  }
  return ExportColumn{.field = field, .type = found->second};
}

}  // namespace

std::vector<std::string> ExportColumn::Parts() const {
  return PartsOfField(field);
}

std::string ExportColumn::Name() const {
  std::string name = fmt::format("{}", fmt::join(PartsOfField(field), "_"));
  std::ranges::replace(name, '.', '_');
  return name;
}

std::string ExportColumn::Text() const {
  const auto* const named =
      std::ranges::find_if(kTypeNames, [this](const auto& one) { return one.second == type; });
  return fmt::format("{}:{}", field, named->first);
}

std::vector<ParquetColumn> SchemaOfEvents(const std::vector<ExportColumn>& columns,
                                          bool has_dictionaries) {
  std::vector<ParquetColumn> schema = {{"time", ParquetType::kTimestamp}};
  for (const char* name : {"dc", "cell", "type", "subtype", "event"}) schema.push_back({name});
  for (const ExportColumn& column : columns) schema.push_back({column.Name(), column.type});
  for (ParquetColumn& one : schema) {
    one.has_dictionary =
        has_dictionaries && one.type == ParquetType::kString && one.name != "event";
  }
  return schema;
}

StatusOr<std::vector<ExportColumn>> ParseExportColumns(const std::vector<std::string>& texts) {
  if (texts.size() > kMaxExportColumns) {
    return InvalidArgument("{} columns; the limit is {}", texts.size(), kMaxExportColumns);
  }
  std::vector<ExportColumn> columns;
  for (const std::string& text : texts) {
    ASSIGN_OR_RETURN(ExportColumn column, ParseExportColumn(text));
    for (const ParquetColumn& other : SchemaOfEvents(columns)) {
      if (!sql::EqualFolded(other.name, column.Name())) continue;
      return InvalidArgument("invalid column '{}': the files have a column {} already", text,
                             other.name);
    }
    columns.push_back(std::move(column));
  }
  return columns;
}

ParquetEvents::ParquetEvents(const std::vector<ExportColumn>& columns, bool has_dictionaries)
    : columns_(columns),
      writer_(SchemaOfEvents(columns, has_dictionaries)),
      paths_(FieldPathsOf(columns)),
      reader_(paths_),
      counts_(columns.size()) {}

void ParquetEvents::Add(const ChunkKey& key, ByteSpan lines) {
  using sql::Value;
  const auto second = static_cast<std::int64_t>(key.epoch.value()) * kSecondUs;
  const ChunkKey shown = WithTexts(key);
  std::vector<Value> read(columns_.size() + std::size(sql::kTimeNames));
  std::vector<Value> row;
  raw_bytes_ += lines.size();
  events_ += ForEachEvent(lines, [&](std::string_view event) {
    const auto readable = static_cast<std::size_t>(lines.data() + lines.size() - event.data());
    if (!reader_.Read(event, readable, read)) ++unreadable_;
    row = {Value::Time(sql::TimeOfEvent(std::span(read).subspan(columns_.size()), second)),
           Value::Text(shown.dc),
           Value::Text(shown.cell),
           Value::Text(shown.type),
           Value::Text(shown.subtype),
           Value::Json(event)};
    for (std::size_t i = 0; i < columns_.size(); ++i) {
      const std::optional<Value> cell =
          CellOf(sql::AsStored(read[i]), columns_[i].type, event, paths_[i]);
      row.push_back(cell.value_or(Value::Null()));
      if (!cell) ++counts_[i].unfit;
      if (!row.back().is_null()) ++counts_[i].written;
    }
    writer_.Add(row);
    return true;
  });
}

}  // namespace carillon
