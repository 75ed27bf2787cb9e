#include "feed/exports/parquet_events.h"

#include <algorithm>
#include <optional>
#include <span>
#include <utility>

#include <absl/strings/str_split.h>

#include "base/chunk/chunk_codec.h"
#include "base/event_name.h"
#include "base/event_time.h"
#include "base/utf8.h"
#include "query/scan.h"

namespace carillon {
namespace {

constexpr std::pair<std::string_view, ParquetType> kTypeNames[] = {
    {"integer", ParquetType::kInteger},
    {"double", ParquetType::kDouble},
    {"string", ParquetType::kString},
    {"boolean", ParquetType::kBoolean},
    {"timestamp", ParquetType::kTimestamp}};

std::vector<ParquetColumn> SchemaOf(const std::vector<ExportColumn>& columns) {
  std::vector<ParquetColumn> schema = {{"time", ParquetType::kTimestamp}};
  for (const char* name : {"dc", "cell", "type", "subtype", "event"}) schema.push_back({name});
  for (const ExportColumn& column : columns) schema.push_back({column.Name(), column.type});
  return schema;
}

std::vector<std::string> PartsOfField(const std::string& field) {
  return absl::StrSplit(field, '.');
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

StatusOr<ExportColumn> ParseExportColumn(const std::string& text) {
  const std::size_t colon = std::min(text.rfind(':'), text.size());
  const std::string field = text.substr(0, colon);
  const std::string_view type = std::string_view(text).substr(std::min(colon + 1, text.size()));
  const auto* const found =
      std::ranges::find_if(kTypeNames, [type](const auto& named) { return named.first == type; });
  if (found == std::end(kTypeNames) || RepairUtf8(field) != field ||
      std::ranges::any_of(PartsOfField(field), &std::string::empty)) {
    return InvalidArgument(
        "invalid column '{}': expected FIELD:TYPE, such as tuning.ms:double; the types are "
        "integer, double, string, boolean, and timestamp",
        text);
  }
  return ExportColumn{.field = field, .type = found->second};
}

}  // namespace

std::string ExportColumn::Name() const {
  std::string name = field;
  std::ranges::replace(name, '.', '_');
  return name;
}

std::string ExportColumn::Text() const {
  const auto* const named =
      std::ranges::find_if(kTypeNames, [this](const auto& one) { return one.second == type; });
  return fmt::format("{}:{}", field, named->first);
}

StatusOr<std::vector<ExportColumn>> ParseExportColumns(const std::vector<std::string>& texts) {
  if (texts.size() > kMaxExportColumns) {
    return InvalidArgument("{} columns; the limit is {}", texts.size(), kMaxExportColumns);
  }
  std::vector<ExportColumn> columns;
  for (const std::string& text : texts) {
    ASSIGN_OR_RETURN(ExportColumn column, ParseExportColumn(text));
    for (const ParquetColumn& other : SchemaOf(columns)) {
      if (!sql::EqualFolded(other.name, column.Name())) continue;
      return InvalidArgument("invalid column '{}': the files have a column {} already", text,
                             other.name);
    }
    columns.push_back(std::move(column));
  }
  return columns;
}

ParquetEvents::ParquetEvents(const std::vector<ExportColumn>& columns)
    : columns_(columns),
      writer_(SchemaOf(columns)),
      reader_(FieldPathsOf(columns)),
      counts_(columns.size()) {}

void ParquetEvents::Add(const ChunkKey& key, ByteSpan lines) {
  using sql::Value;
  const auto second = static_cast<std::int64_t>(key.epoch.value()) * kSecondUs;
  const ChunkKey shown = WithTexts(key);
  std::vector<Value> read(columns_.size() + std::size(sql::kTimeNames));
  std::vector<Value> row;
  raw_bytes_ += lines.size();
  events_ += ForEachEvent(lines, [&](std::string_view event) {
    reader_.Read(event, static_cast<std::size_t>(lines.data() + lines.size() - event.data()), read);
    row = {Value::Time(sql::TimeOfEvent(std::span(read).subspan(columns_.size()), second)),
           Value::Text(shown.dc),
           Value::Text(shown.cell),
           Value::Text(shown.type),
           Value::Text(shown.subtype),
           Value::Json(event)};
    for (std::size_t i = 0; i < columns_.size(); ++i) {
      const ParquetType type = columns_[i].type;
      const Value value = type == ParquetType::kTimestamp ? AsTimestamp(read[i]) : read[i];
      const bool fits = Fits(value, type);
      if (!value.is_null()) ++(fits ? counts_[i].written : counts_[i].unfit);
      row.push_back(fits ? value : Value::Null());
    }
    writer_.Add(row);
    return true;
  });
}

}  // namespace carillon
