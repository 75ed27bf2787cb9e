#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

// `carillon bench query`: the same SQL queries to Carillon, ClickHouse, and DuckDB, each of which
// has loaded the same events into its own format.
namespace carillon {

// closed:   two hours that are over, with `events`
// arriving: the current hour with half as many, to which events are added between the queries
// week:     seven days with 15 % of `events`
// writes:   loads into Carillon, alone and beside queries of the closed hours
inline constexpr char kQueryBenchParts[] = "closed,arriving,week,writes";

struct QueryBenchOptions {
  std::string directory = "/var/tmp";  // temporary data goes here
  std::uint64_t events = 1'000'000;
  std::uint64_t users = 0;  // 0: one for 14 events
  std::uint64_t nodes = 1;
  std::string parts = kQueryBenchParts;
};

// One query or load of one program. CPU: of all its processes and threads.
struct QueryFigure {
  std::string part;
  std::string question;
  std::string program;
  bool is_query = true;
  double cpu_seconds = 0;  // the median of some variations that no cache answers
  double seconds = 0;
  double again_cpu_seconds = 0;  // the last variation, asked once more
  double again_seconds = 0;
  double peak_mb = 0;  // the most resident memory of one of its processes meanwhile
};

// The figures of one question follow each other, and Carillon's is the first. INVALID_ARGUMENT: an
// unknown part. DATA_LOSS: two programs answered differently.
StatusOr<std::vector<QueryFigure>> RunQueryBench(
    const QueryBenchOptions& options, const std::function<void(std::string_view)>& progress);

}  // namespace carillon
