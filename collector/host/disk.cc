#include <sys/statvfs.h>

#include <algorithm>
#include <vector>

#include "collector/host/samplers.h"

namespace carillon {
namespace {

constexpr std::uint64_t kSectorBytes = 512;  // of diskstats, whatever the device has
constexpr std::size_t kDiskstatsColumns = 14;

double Rate(std::uint64_t growth, double seconds) {
  return seconds > 0 ? static_cast<double>(growth) / seconds : 0;
}

bool IsReal(std::string_view device) {
  return !device.starts_with("loop") && !device.starts_with("ram");
}

// Spaces in mount points are written as \040.
std::string Unescape(std::string_view mount) {
  std::string text(mount);
  for (std::size_t at = text.find("\\040"); at != std::string::npos; at = text.find("\\040", at)) {
    text.replace(at, 4, " ");
  }
  return text;
}

struct Mount {
  std::string_view device;
  std::string_view path;  // as it is written
  std::string_view type;
};

// A disk's, a pool's, or the root of a container. Those of other machines are left out: who asks
// for their space may wait for ever.
bool HasSpaceOfItsOwn(const Mount& mount) {
  return mount.device.starts_with("/dev/") || mount.type == "zfs" ||
         (mount.type == "overlay" && mount.path == "/");
}

// Containers have these files mounted one by one, from whatever disk they are on.
bool IsFile(std::string_view path) {
  constexpr std::string_view kFiles[] = {"/etc/hosts", "/etc/hostname", "/etc/resolv.conf",
                                         "/dev/termination-log"};
  return std::find(std::begin(kFiles), std::end(kFiles), path) != std::end(kFiles);
}

// One a device, however often it is mounted: the first with the shortest path.
std::vector<Mount> FileSystemsOf(std::string_view mounts) {
  std::vector<Mount> found;
  for (const std::string_view line : SplitLines(mounts)) {
    const std::vector<std::string_view> words = SplitWords(line);
    if (words.size() < 3) continue;
    const Mount mount{.device = words[0], .path = words[1], .type = words[2]};
    if (!HasSpaceOfItsOwn(mount) || IsFile(mount.path)) continue;
    const auto same = std::find_if(found.begin(), found.end(),
                                   [&](const Mount& one) { return one.device == mount.device; });
    if (same == found.end()) {
      if (found.size() < kMaxSampledItems) found.push_back(mount);
    } else if (mount.path.size() < same->path.size()) {
      *same = mount;
    }
  }
  return found;
}

}  // namespace

std::optional<FileSystemSpace> ProbeSpace(const std::string& mount) {
  struct statvfs info {};
  if (::statvfs(mount.c_str(), &info) != 0 || info.f_blocks == 0) return std::nullopt;
  return FileSystemSpace{info.f_blocks * info.f_frsize, info.f_bavail * info.f_frsize, info.f_files,
                         info.f_ffree};
}

Status DiskSampler::Sample(const ProcTree& proc, double seconds, JsonWriter* json) {
  ASSIGN_OR_RETURN(const std::string diskstats, proc.Read("diskstats"));
  ASSIGN_OR_RETURN(const std::string mounts, proc.Read("mounts"));
  json->BeginObject();
  WriteDevices(diskstats, seconds, json);
  WriteFileSystems(mounts, json);
  json->EndObject();
  return OkStatus();
}

void DiskSampler::WriteDevices(std::string_view diskstats, double seconds, JsonWriter* json) {
  std::map<std::string, Counters> now_all;
  json->Key("devices").BeginObject();
  for (const std::string_view line : SplitLines(diskstats)) {
    const std::vector<std::string_view> words = SplitWords(line);
    if (words.size() < kDiskstatsColumns || !IsReal(words[2])) continue;
    if (now_all.size() == kMaxSampledItems) break;
    const std::string device(words[2]);
    const Counters now{ToNumber(words[3]), ToNumber(words[5]), ToNumber(words[7]),
                       ToNumber(words[9]), ToNumber(words[12])};
    const auto found = before_.find(device);
    const Counters before = found == before_.end() ? now : found->second;
    const auto rate = [&](std::uint64_t Counters::*counter) {
      return Rate(Growth(now.*counter, before.*counter), seconds);
    };
    json->Key(device).BeginObject();
    json->Key("reads_per_second").Decimal(rate(&Counters::reads));
    json->Key("read_bytes_per_second").Decimal(kSectorBytes * rate(&Counters::read_sectors));
    json->Key("writes_per_second").Decimal(rate(&Counters::writes));
    json->Key("written_bytes_per_second").Decimal(kSectorBytes * rate(&Counters::written_sectors));
    json->Key("busy_percent").Decimal(rate(&Counters::busy_ms) / 10);
    json->EndObject();
    now_all[device] = now;
  }
  json->EndObject();
  before_ = std::move(now_all);
}

void DiskSampler::WriteFileSystems(std::string_view mounts, JsonWriter* json) const {
  json->Key("file_systems").BeginArray();
  for (const Mount& one : FileSystemsOf(mounts)) {
    const std::string mount = Unescape(one.path);
    const std::optional<FileSystemSpace> space = probe_(mount);
    if (!space.has_value()) continue;
    const auto used = static_cast<double>(Growth(space->total_bytes, space->free_bytes));
    json->BeginObject().Field("device", one.device).Field("mount", mount).Field("type", one.type);
    json->Field("total_bytes", space->total_bytes).Field("free_bytes", space->free_bytes);
    json->Key("used_percent").Decimal(100.0 * used / static_cast<double>(space->total_bytes));
    json->Field("files", space->files).Field("files_free", space->files_free).EndObject();
  }
  json->EndArray();
}

}  // namespace carillon
