#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"
#include "client/sql.h"
#include "feed/services/graphite/protocol.h"

// Maps the rows of a view to Graphite series. Pure.
namespace carillon {

struct Series {
  std::string bucket;             // of the view's events
  std::string query;              // for the rows whose time is from the second $1 up to $2
  std::size_t time = 0;           // the column
  std::uint64_t bin_seconds = 1;  // of the time; at most
  std::vector<std::string> names;
  std::vector<std::size_t> keys;    // columns that tell groups apart: parts of the paths
  std::vector<std::size_t> values;  // aggregates
  std::vector<bool> is_total;       // by column: a count or a sum, which is 0 without events
  std::string paths;                // with {names}
};

// Derives the Graphite series of a view from its SQL, `select`. `paths`: the template for their
// paths (--names); empty: the default. INVALID_ARGUMENT: the template is malformed, or would give
// different series the same path.
StatusOr<Series> SeriesOf(const std::string& view, const std::string& select,
                          const std::string& paths);

struct SeriesPoint {
  GraphitePoint point;
  bool is_total = false;
};
// Requires: the columns of `answer` are series.names.
std::vector<SeriesPoint> PointsOf(const SqlAnswer& answer, const Series& series);

}  // namespace carillon
