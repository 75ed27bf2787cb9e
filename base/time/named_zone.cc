#include "base/time/named_zone.h"

#include <cstdlib>
#include <filesystem>
#include <functional>
#include <set>
#include <string>
#include <system_error>

namespace carillon {
namespace {

using ZoneNames = std::set<std::string, std::less<>>;

// `levels` ends a cycle of links: some systems link "posix" to ".".
void AddZoneNames(const std::filesystem::path& directory, const std::string& prefix, int levels,
                  ZoneNames* names) {
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = prefix + entry->path().filename().string();
    if (std::error_code dangling; !entry->is_directory(dangling)) {
      names->insert(name);
    } else if (levels > 1) {
      AddZoneNames(entry->path(), name + "/", levels - 1, names);
    }
  }
}

ZoneNames ListZoneNames() {
  constexpr int kMaxLevels = 4;  // posix/America/Argentina/Salta
  const char* const directory = std::getenv("TZDIR");
  ZoneNames names;
  AddZoneNames(directory != nullptr && *directory != '\0' ? directory : "/usr/share/zoneinfo", "",
               kMaxLevels, &names);
  return names;
}

}  // namespace

std::optional<absl::TimeZone> FindNamedZone(std::string_view name) {
  static const ZoneNames* const names = new ZoneNames(ListZoneNames());
  const auto found = names->find(name);
  absl::TimeZone zone;
  if (found == names->end() || !absl::LoadTimeZone(*found, &zone)) return std::nullopt;
  return zone;
}

}  // namespace carillon
