#pragma once

#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "feed/services/destination/destination.h"
#include "feed/services/exports/parquet_events.h"
#include "query/events/field_survey.h"

// A table is a Parquet export in Hive's layout, whose columns are stored in the destination.
// Format: docs/FORMATS.md, "Tables".
namespace carillon {

struct DatedColumn {
  ExportColumn column;
  // When the column begins: the first second of a day in UTC. The files of earlier days never have
  // the column, and all others have it, whenever they are written.
  std::uint64_t since = 0;
  // Set for a double column that was an integer. The files from this second until `since` have the
  // column as an integer, which the views for query engines (TableSql) do not read.
  std::optional<std::uint64_t> integer_since = {};
};

struct TableVersion {
  std::uint64_t number = 0;  // 0: there is no table
  std::vector<DatedColumn> columns = {};

  // The columns of the files whose windows begin at `second`.
  std::vector<ExportColumn> ColumnsAt(std::uint64_t second) const;
};

// Parses columns given as FIELD:TYPE, as ParseExportColumns does. It also refuses the names
// `epoch`, `date`, and `hour`, which the view of every table has, and characters that query engines
// would take for syntax.
StatusOr<std::vector<ExportColumn>> ParseTableColumns(const std::vector<std::string>& texts);

inline constexpr std::size_t kMaxProposedColumns = 100;
// Proposes columns, sorted by name, for the 100 most frequent fields that at least `min_events`
// events have. Arrays get none. Nor do fields whose names ParseTableColumns refuses, or that a
// query engine would confuse with another field's; `left_out` gets the fields that are skipped
// because of their names, except those that have a standard column, such as `type`. Pure.
std::vector<ExportColumn> ProposeColumns(const FieldSurvey& survey, std::size_t min_events,
                                         std::vector<std::string>* left_out);

// The path of a Parquet file without rows that has all columns of a version.
std::string SchemaFileOf(const std::string& table, std::uint64_t version);

// The columns of one table. Each change creates a file with the next number, so processes that
// change the columns at once agree. Errors are the Destination's; DATA_LOSS names a malformed file.
// Threads: any, at once.
class TableColumns {
 public:
  // `destination` outlives this object. `table`: the name of the table's directory, such as
  // "events" or "events~WEB~API" (WindowFiles::Subject).
  TableColumns(Destination* destination, std::string table)
      : destination_(destination), table_(std::move(table)) {}

  // Returns the newest version of the table's list of columns. Cost: one request to the
  // destination, and one more for each version that was added since the last call.
  StatusOr<TableVersion> Read();
  // Creates the table with `columns`, or adds those that it lacks. An added column begins with the
  // first day (UTC) that starts at least an hour after `now`, for which no export can have written
  // files yet. An integer column that is given as a double changes its type on that day too.
  // FAILED_PRECONDITION: a column would change in another way, or the table has files of events but
  // the file that lists its columns is missing.
  StatusOr<TableVersion> Add(const std::vector<ExportColumn>& columns, std::uint64_t now);
  // If the files that list the table's columns have disappeared from the destination, writes every
  // version that Read has seen again. Cost: one request if they are there.
  Status RestoreFiles();

 private:
  std::string PathOf(std::uint64_t version) const;
  Status CheckHasNoFiles();
  Status PutSchemaFile(const TableVersion& version);

  Destination* const destination_;
  const std::string table_;
  std::mutex mutex_;
  TableVersion newest_;
  std::vector<Bytes> texts_;  // of all versions so far
};

}  // namespace carillon
