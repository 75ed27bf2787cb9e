#include "server/members/process_use.h"

#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <fstream>
#include <set>

namespace carillon {
namespace {

constexpr auto kLeastSpan = std::chrono::seconds(4);
constexpr auto kMaxSpan = std::chrono::seconds(60);

}  // namespace

std::optional<double> GrowthRate::PerSecond(double total, Instant now) {
  const std::lock_guard lock(mutex_);
  // Two readings: one of them is old enough, once there was one.
  if (!last_ || now - last_->at >= kLeastSpan) {
    before_ = last_;
    last_ = {.at = now, .total = total};
  }
  if (before_ && now - before_->at > kMaxSpan) before_.reset();
  if (!before_) return std::nullopt;
  return (total - before_->total) / std::chrono::duration<double>(now - before_->at).count();
}

double CpuSecondsUsed() {
  rusage usage{};
  ::getrusage(RUSAGE_SELF, &usage);
  const auto of = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
  };
  return of(usage.ru_utime) + of(usage.ru_stime);
}

std::uint64_t ResidentBytes() {
  std::ifstream file("/proc/self/statm");
  std::uint64_t all = 0;
  std::uint64_t resident = 0;
  if (!(file >> all >> resident)) return 0;
  return resident * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
}

FileSystemsSpace SpaceUnder(const std::vector<std::string>& directories) {
  FileSystemsSpace space;
  std::set<dev_t> seen;
  for (const std::string& directory : directories) {
    struct stat file {};
    struct statvfs system {};
    if (::stat(directory.c_str(), &file) != 0 || !seen.insert(file.st_dev).second) continue;
    if (::statvfs(directory.c_str(), &system) != 0) continue;
    space.free_bytes += system.f_bavail * system.f_frsize;
    space.bytes += system.f_blocks * system.f_frsize;
  }
  return space;
}

}  // namespace carillon
