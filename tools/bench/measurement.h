#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/process/process_usage.h"
#include "base/status.h"
#include "base/time/clock.h"
#include "tools/bench/load_loop.h"

// What one workload came to, and how to drive one.
namespace carillon {

struct BenchCost {
  double seconds = 0;
  double client_cpu_seconds = 0;  // of this process
  double server_cpu_seconds = 0;  // of the processes that the Stopwatch was given

  double cpu_seconds() const { return client_cpu_seconds + server_cpu_seconds; }
};

// Measures the time and the CPU time since it was constructed.
class Stopwatch {
 public:
  explicit Stopwatch(std::vector<int> server_pids = {});
  BenchCost Read() const;
  double seconds() const {
    return std::chrono::duration<double>(SystemClock().Now() - began_).count();
  }

 private:
  const std::vector<int> pids_;
  const double client_cpu_seconds_ = OwnCpuSeconds();
  const double server_cpu_seconds_;
  const Instant began_ = SystemClock().Now();
};

struct Measurement {
  std::string name;
  std::uint64_t value_bytes = 0;
  std::uint64_t outstanding = 1;  // operations under way at once
  std::uint64_t operations = 0;
  BenchCost cost;
  LatencyHistogram latency;
  double baseline_mb_per_second = 0;  // of the calibration in the same run; 0: none

  // A closed loop: keeps `outstanding` operations under way for `seconds`, then waits for the rest.
  // The first error ends it. Adds to operations, cost, and latency.
  Status Run(double seconds, const std::vector<int>& server_pids, const StartLoad& start);

  double bytes() const { return static_cast<double>(operations * value_bytes); }
  double mb_per_second() const { return bytes() / 1e6 / cost.seconds; }
  double operations_per_second() const { return static_cast<double>(operations) / cost.seconds; }
  double ratio() const {
    return baseline_mb_per_second == 0 ? 0 : mb_per_second() / baseline_mb_per_second;
  }
  double cpu_seconds_per_gb() const { return cost.cpu_seconds() * 1e9 / bytes(); }
};

// CPU seconds of other processes together; one that is gone counts as 0.
double CpuSecondsOf(const std::vector<int>& pids);
// The number after `name` in /proc/PID/`file`; 0: there is none.
std::uint64_t ProcNumber(int pid, const char* file, const std::string& name);
// The most resident bytes that one of the processes has had since its start or ResetPeakMemory.
std::uint64_t PeakMemoryOf(const std::vector<int>& pids);
void ResetPeakMemory(const std::vector<int>& pids);

}  // namespace carillon
