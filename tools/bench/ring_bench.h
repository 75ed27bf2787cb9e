#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tools/bench/load_loop.h"
#include "tools/bench/node_meter.h"
#include "tools/bench/ring_loads.h"
#include "tools/carillon/verbs/bench.h"

// `carillon bench WORKLOAD`: a load on a cluster, and what it cost there.
namespace carillon {

// MB/s of this machine in the same minute, one thread each.
struct Calibration {
  double loopback = 0;     // raw TCP
  double append_sync = 0;  // a plain file, as many writers of such values as there are puts at once
  double memcpy = 0;
  double crc = 0;
  double touch = 0;  // memory_touch.h; 0: it was not asked for
};

// What one of several runs came to.
struct RunFigures {
  double mb_per_second = 0;
  double operations_per_second = 0;
  double server_cpu_seconds_per_gb = 0;
  double p99_ms = 0;
  double loopback = 0;  // its calibration
};

struct BenchRun {
  std::string workload;
  RingBenchOptions options;
  LoadResult result;                  // of all processes
  std::optional<LoadResult> readers;  // of mixed
  std::vector<NodeUsage> nodes;       // what they used meanwhile
  Calibration calibration;
  std::vector<RunFigures> runs;  // of all, in their order; this is the one of median MB/s
  // Of range: inside_bytes_ratio for a second of reads through one node; nullopt: not measured.
  std::optional<double> ratio_through_one_node = {};

  double mb_per_second() const;
  double operations_per_second() const;
  // Per GB of values moved by clients, readers' included; 0: none were.
  double server_cpu_seconds_per_gb() const;
  double client_cpu_seconds_per_gb() const;
  // Bytes that went from node to node, a byte of values.
  double inside_bytes_ratio() const;
};

// What a process of the load does: `order` is what the driver told it. Prints its LoadResult.
Status RunOrderedLoad(const std::string& order, const Login& login);

// One object on a line; and read back, as far as a report needs it.
std::string InJson(const BenchRun& run);
std::string InTable(const BenchRun& run);

}  // namespace carillon
