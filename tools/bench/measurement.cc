#include "tools/bench/measurement.h"

#include <time.h>

#include <algorithm>
#include <fstream>

namespace carillon {

Stopwatch::Stopwatch(std::vector<int> server_pids)
    : pids_(std::move(server_pids)), server_cpu_seconds_(CpuSecondsOf(pids_)) {}

BenchCost Stopwatch::Read() const {
  return {.seconds = seconds(),
          .client_cpu_seconds = OwnCpuSeconds() - client_cpu_seconds_,
          .server_cpu_seconds = CpuSecondsOf(pids_) - server_cpu_seconds_};
}

Status Measurement::Run(double seconds, const std::vector<int>& server_pids,
                        const StartLoad& start) {
  const Stopwatch watch(server_pids);
  const LoadResult result =
      RunLoad({.at_once = outstanding, .seconds = seconds, .ends_at_failure = true}, start);
  const BenchCost used = watch.Read();
  operations += result.operations;
  latency.Merge(result.latency);
  cost.seconds += result.seconds;
  cost.client_cpu_seconds += used.client_cpu_seconds;
  cost.server_cpu_seconds += used.server_cpu_seconds;
  return result.status();
}

double CpuSecondsOf(const std::vector<int>& pids) {
  double sum = 0;
  for (const int pid : pids) {
    clockid_t clock = 0;
    timespec used{};
    if (::clock_getcpuclockid(pid, &clock) != 0 || ::clock_gettime(clock, &used) != 0) continue;
    sum += static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) / 1e9;
  }
  return sum;
}

std::uint64_t ProcNumber(int pid, const char* file, const std::string& name) {
  std::ifstream lines(fmt::format("/proc/{}/{}", pid, file));
  std::string word;
  std::uint64_t number = 0;
  while (lines >> word) {
    if (word == name) lines >> number;
  }
  return number;
}

std::uint64_t PeakMemoryOf(const std::vector<int>& pids) {
  std::uint64_t kib = 0;
  for (const int pid : pids) kib = std::max(kib, ProcNumber(pid, "status", "VmHWM:"));
  return kib * 1024;
}

void ResetPeakMemory(const std::vector<int>& pids) {
  for (const int pid : pids)
    std::ofstream(fmt::format("/proc/{}/clear_refs", pid)) << 5;  // proc(5)
}

}  // namespace carillon
