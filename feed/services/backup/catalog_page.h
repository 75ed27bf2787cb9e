#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "feed/services/backup/catalog.h"
#include "feed/services/copy/side.h"

// Presents the entries of a backup's catalog in the form in which a cluster lists chunks. Pure.
namespace carillon::backup {

struct LineFilter {
  std::uint64_t as_of = kLatest;  // what the backup had at this time
  std::string dc = {};            // empty: any
  std::string type = {};          // likewise; or several, separated by commas
  std::optional<std::string> subtype = {};

  bool Matches(const Stream& stream) const;
};

// Lists the catalog's chunks in `range` that match `filter`, as one page of a cluster's list would.
// The page ends with the second in which it reaches `max_lines` entries. It has no watermarks.
SidePage PageOf(const Catalog& catalog, const EpochRange& range, const LineFilter& filter,
                std::size_t max_lines);

}  // namespace carillon::backup
