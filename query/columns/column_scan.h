#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "query/columns/column_file.h"
#include "query/columns/event_pattern.h"
#include "query/columns/shortcuts.h"
#include "query/plan/query.h"
#include "query/result/partial.h"

namespace carillon::sql {

// Runs a query on the blocks of a column file, and adds their events to a partial result, as the
// class Scan does for NDJSON chunks. It applies one WHERE condition after another to the rows that
// are left, and reads a column only if a row needs it. One caller at a time.
class ColumnScan {
 public:
  // `query` and `partial` outlive it.
  ColumnScan(const Query* query, Partial* partial, ReadPart read, Shortcuts shortcuts = {});

  // Adds `chunks`, which are ascending indexes into block.chunks, and applies the time range and
  // all conditions. Returns, in ascending order, the chunks that were not added: the caller must
  // read their events. After an error of `read`, or DATA_LOSS for a malformed column, nothing was
  // added. Other errors are those of Partial::Add.
  StatusOr<std::vector<std::uint32_t>> Add(const ColumnBlock& block,
                                           std::span<const std::uint32_t> chunks);

  // The number of events scanned. Leaves out the chunks whose keys show that no event of theirs can
  // match the query (MayCount), and those that Add returned for the caller to read.
  std::uint64_t events() const { return events_; }

  // The bytes from `read` that the scan has already freed, with all that it decoded from them. It
  // holds the other bytes of a block until Add returns. `read` may call it.
  std::uint64_t freed_bytes() const { return freed_bytes_; }

  // An input of the query, either a field or the whole event, for which a block has no column.
  struct Lacking {
    std::uint32_t slot = 0;
    bool is_left_out = false;  // true: left out of this block; false: no column can hold it
  };
  // The missing columns that made the last call of Add return chunks for the caller to read as
  // JSON. Empty if that call returned no chunks.
  const std::vector<Lacking>& lacking() const { return lacking_; }

 private:
  const std::optional<SearchingQuery> searching_;
  const Query* const query_;
  Partial* const partial_;
  const ReadPart read_;
  const Shortcuts shortcuts_;
  std::uint64_t events_ = 0;
  std::uint64_t freed_bytes_ = 0;
  std::vector<Lacking> lacking_;
};

}  // namespace carillon::sql
