#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/model/bucket.h"
#include "tools/carillon/command.h"

// The flags of `carillon bench`. The benchmarks are in the program carillon-bench (tools/bench).
// Both programs parse the flags, so help and completion work without carillon-bench.
namespace carillon {

// The options of `carillon bench` without a subcommand, which runs separate benchmarks of the
// machine and of a node's components, such as its log and RPC.
struct PartsBenchOptions {
  std::string directory = "/var/tmp";
  std::uint64_t seconds = 3;  // of each measurement
  std::string only = "all";
  std::uint64_t chunks = 10'000'000;
  std::string load;  // an encoded LoadOrder
};

// The options of the benchmarks that put a workload on a cluster, such as `carillon bench put`.
struct RingBenchOptions {
  std::string workload;     // put, second, get, range, tail, or mixed
  std::uint64_t local = 0;  // nodes to start; 0: the cluster of --endpoint
  std::uint64_t value_bytes = 100'000;
  std::uint64_t chunks = 200;  // of a second
  std::uint64_t range_seconds = 60;
  std::uint64_t keys = 1'000;  // the number of keys that `get` chooses from
  std::uint32_t n_val = 3;
  std::uint32_t w = 0;  // 0: a majority of n_val
  SyncMode sync = SyncMode::kAlways;
  std::uint64_t at_once = 16;  // operations under way in each process
  std::uint64_t seconds = 10;
  double per_second = 0;  // open loop, over all processes; 0: closed loop
  std::uint64_t processes = 1;
  std::uint64_t readers = 1;           // of mixed: ranges read at once while seconds are written
  std::uint64_t runs = 1;              // of which the median is reported
  std::string directory = "/var/tmp";  // calibrations and local clusters write here
  // Whether to empty the page cache, and how many GB of memory to touch, before each run; see
  // tools/bench/memory_touch.h.
  bool drop_caches = false;
  std::uint64_t touch_gb = 0;
};

struct BenchReportOptions {
  std::vector<std::string> files;
  std::string output = "bench.html";
};

// The scenarios of `carillon bench query`; `events` is QueryBenchOptions::events.
// closed:   two past hours with `events` events
// arriving: the current hour with half as many, to which events are added between the queries
// week:     seven days with 15 % of `events`
// writes:   loads into Carillon, alone and beside queries of the hours of `closed`
// wide:     as closed, with a quarter as many events that have 80 fields and a long URL
// deep:     as closed, with an eighth as many events of 24 types and 500 nested fields in all
inline constexpr char kQueryBenchParts[] = "closed,arriving,week,writes,wide,deep";

struct QueryBenchOptions {
  std::string directory = "/var/tmp";  // temporary data goes here
  std::uint64_t events = 1'000'000;
  std::uint64_t users = 0;  // 0: one for 14 events
  std::uint64_t nodes = 1;
  std::string parts = "closed,arriving,week,writes";
  std::string save;  // a file for the events; empty: the benchmark runs
  // If `file` and `queries` are set, the benchmark runs those queries on those events instead of
  // the built-in scenarios that `parts` names.
  std::string file;  // of events
  std::string queries;
  std::string time_field;  // of the file's events; empty: as `load` finds it
};

inline constexpr std::uint64_t kSteadyChunksPerSecond = 200;

// What `carillon bench steady --beside` runs beside the main job; its help describes them.
enum class SideLoad : std::uint8_t {
  kNothing,
  kHistory,
  kQueries,
  kBackup,
  kDeletion,
  kBackfill,
  kJoin,
  kOverload,
  kBlobs,
  kDashboard,
  kBare
};
inline constexpr std::array<std::string_view, 11> kSideLoadNames = {
    "nothing", "history",  "queries", "backup",    "deletion", "backfill",
    "join",    "overload", "blobs",   "dashboard", "bare"};

// How the readers of the main job learn of a new second.
enum class SteadyReaders : std::uint8_t { kWokenByLogger, kClientTails, kHttpTails, kComplete };

struct SteadyOptions {
  std::uint64_t nodes = 3;  // 1 to 3: each has all data
  bool tls = false;
  bool searches = false;
  std::uint64_t seconds = 60;
  std::uint64_t bytes_per_second = 25'000'000;  // of the logger
  std::uint64_t readers = 6;
  std::uint64_t chunks = 2'160'000;  // of the history
  std::uint64_t expire_every_seconds = 10;
  std::uint64_t segment_bytes = std::uint64_t{64} << 20;  // of those that expire
  std::string directory = "/var/tmp";
  // Not empty: the main job runs beside each of these in turn, and the rest applies.
  std::vector<SideLoad> beside = {};
  bool idle = false;  // the loads run without the main job
  bool no_columns = false;
  bool keep = false;          // the history stays in `directory`
  bool crosses_hour = false;  // the first load waits for the end of an hour
  SteadyReaders follow = SteadyReaders::kWokenByLogger;
  std::uint64_t loggers = 0;  // of blobs, spread over the second; 0: one logger, at its end

  std::uint64_t chunks_per_second() const { return loggers > 0 ? loggers : kSteadyChunksPerSecond; }
};

struct ScaleOptions {
  std::uint64_t nodes = 12;
  std::uint64_t seconds = 30;  // of each period
  std::uint64_t buckets = 200;
  std::uint64_t views = 1;  // and as many alerts
  std::uint64_t tenants = 0;
  std::string directory = "/var/tmp";
};

struct CopyBenchOptions {
  std::uint64_t bytes = 1'000'000'000;  // of all values
  std::uint64_t chunk_bytes = 100'000;
  std::uint64_t hours = 192;  // of the larger idle pass; the smaller one has a tenth
  std::string directory = "/var/tmp";
  // Whether to empty the page cache, and how many GB of memory to touch, before each measured copy;
  // see tools/bench/memory_touch.h.
  bool drop_caches = false;
  std::uint64_t touch_gb = 0;
};

using BenchRequest = std::variant<PartsBenchOptions, RingBenchOptions, BenchReportOptions,
                                  QueryBenchOptions, SteadyOptions, ScaleOptions, CopyBenchOptions>;
using BenchRunner = std::function<Outcome(const BenchRequest&)>;

// Adds `bench` and the commands below it. Each checks its flags, and then calls `run`.
void AddBenchCommands(CommandParser* parser, const BenchRunner& run);

// The argv[0] with which `carillon` starts carillon-bench. The arguments then include "bench".
inline constexpr char kBenchCaller[] = "carillon";

}  // namespace carillon
