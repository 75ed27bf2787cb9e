#include "base/process/process_usage.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <system_error>

#include "base/process/log_output.h"

namespace carillon {
namespace {

double Seconds(const timeval& time) {
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
}

// Since 1970; 0: /proc does not say.
double StartedAt() {
  constexpr int kColumn = 20;  // of proc(5), behind the name in brackets
  std::ifstream own("/proc/self/stat");
  std::string text;
  std::getline(own, text);
  std::istringstream columns(text.substr(std::min(text.size(), text.rfind(')') + 1)));
  for (int i = 0; i < kColumn; ++i) columns >> text;
  const double ticks = std::strtod(text.c_str(), nullptr);
  std::ifstream system("/proc/stat");
  while (system >> text && text != "btime") {
  }
  double booted = 0;
  system >> booted;
  return booted + ticks / static_cast<double>(::sysconf(_SC_CLK_TCK));
}

double OpenFiles() {
  std::error_code error;
  double files = 0;
  for (std::filesystem::directory_iterator file("/proc/self/fd", error), end; !error && file != end;
       file.increment(error)) {
    ++files;
  }
  return files;
}

double MostFiles() {
  rlimit limit{};
  (void)::getrlimit(RLIMIT_NOFILE, &limit);
  return static_cast<double>(limit.rlim_cur);
}

}  // namespace

double OwnCpuSeconds() {
  rusage usage{};
  (void)::getrusage(RUSAGE_SELF, &usage);  // fails for bad arguments only
  return Seconds(usage.ru_utime) + Seconds(usage.ru_stime);
}

std::span<const ProcessNumber> ProcessNumbers() {
  static constexpr ProcessNumber kNumbers[] = {
      {"process_cpu_seconds_total", "CPU time of all threads, user and system.", true,
       OwnCpuSeconds},
      {"process_resident_memory_bytes", "Memory that is resident.", false,
       [] { return static_cast<double>(OwnUsage().resident_bytes); }},
      {"process_start_time_seconds", "When the process began, in seconds since 1970.", false,
       StartedAt},
      {"process_open_fds", "File descriptors that are open.", false, OpenFiles},
      {"process_max_fds", "File descriptors that may be open.", false, MostFiles},
      {"process_log_lines_dropped_total", "Log lines that standard error did not take in time.",
       true, [] { return static_cast<double>(DroppedLogLines()); }}};
  return kNumbers;
}

ProcessUsage OwnUsage() {
  ProcessUsage result;
  rusage usage{};
  (void)::getrusage(RUSAGE_SELF, &usage);
  result.cpu_seconds = Seconds(usage.ru_utime) + Seconds(usage.ru_stime);
  result.peak_resident_bytes = static_cast<std::uint64_t>(usage.ru_maxrss) * 1024;
  std::uint64_t pages = 0, resident_pages = 0;
  if (std::ifstream("/proc/self/statm") >> pages >> resident_pages) {
    result.resident_bytes = resident_pages * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  }
  std::ifstream io("/proc/self/io");
  std::string name;
  std::uint64_t value = 0;
  while (io >> name >> value) {
    if (name == "read_bytes:") result.disk_bytes_read = value;
    if (name == "write_bytes:") result.disk_bytes_written = value;
  }
  return result;
}

}  // namespace carillon
