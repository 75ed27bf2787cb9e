#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/model/chunk_key.h"
#include "base/status.h"
#include "feed/services/exports/parquet_writer.h"
#include "query/events/event_reader.h"

namespace carillon {

// A field of the events that an export writes as a column of its own.
struct ExportColumn {
  // As the events spell it, with '.' between the names of nested objects. A name may be in double
  // quotes, as in SQL.
  std::string field;
  ParquetType type = ParquetType::kString;

  // The names in `field`, without quotes.
  std::vector<std::string> Parts() const;
  // Without quotes, and with '_' for each '.', which Spark would take for a struct.
  std::string Name() const;
  // Returns FIELD:TYPE, such as "tuning.ms:double".
  std::string Text() const;
};
inline constexpr std::size_t kMaxExportColumns = 256;
// Parses texts in the format of Text().
// INVALID_ARGUMENT: one is malformed, two columns would have the same name, or there are too many.
StatusOr<std::vector<ExportColumn>> ParseExportColumns(const std::vector<std::string>& texts);

// The columns of a Parquet file of events: the standard ones, and then `columns`. With
// `has_dictionaries`, all string columns except `event` use dictionary encoding.
std::vector<ParquetColumn> SchemaOfEvents(const std::vector<ExportColumn>& columns,
                                          bool has_dictionaries = false);

// The values that the events had for one ExportColumn.
struct ColumnCounts {
  std::uint64_t written = 0;
  std::uint64_t unfit = 0;  // of another type or out of range, and so written as null
};

// Events as a Parquet file. Its columns are time, dc, cell, type, subtype, and event, as in SQL,
// and then the given ones. They never depend on the events, so all files of an export have one
// schema. Pure. One caller at a time.
class ParquetEvents {
 public:
  explicit ParquetEvents(const std::vector<ExportColumn>& columns, bool has_dictionaries = false);

  // `lines`: the events of the chunk.
  void Add(const ChunkKey& key, ByteSpan lines);
  // Ends the file, and returns its bytes. Nothing can be added afterwards.
  Bytes Take() { return writer_.Take(); }

  std::uint64_t events() const { return events_; }
  std::uint64_t unreadable() const { return unreadable_; }  // not JSON objects
  std::uint64_t raw_bytes() const { return raw_bytes_; }
  const std::vector<ColumnCounts>& counts() const { return counts_; }  // by column

 private:
  const std::vector<ExportColumn> columns_;
  ParquetWriter writer_;
  const std::vector<sql::FieldPath>
      paths_;  // of the columns, and then those that may have the time
  sql::EventReader reader_;
  std::vector<ColumnCounts> counts_;
  std::uint64_t events_ = 0;
  std::uint64_t unreadable_ = 0;
  std::uint64_t raw_bytes_ = 0;
};

}  // namespace carillon
