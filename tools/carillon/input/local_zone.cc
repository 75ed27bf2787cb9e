#include "tools/carillon/input/local_zone.h"

#include <algorithm>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <string>

#include "base/event_time.h"

namespace carillon {
namespace {

constexpr char kDatabase[] = "/usr/share/zoneinfo";

bool IsInDatabase(const std::string& name) {
  const bool is_name = !name.empty() && name.front() != '/' && name.find("..") == std::string::npos;
  const char* folder = std::getenv("TZDIR");
  std::error_code error;
  return is_name &&
         std::filesystem::is_regular_file(
             std::filesystem::path(folder != nullptr ? folder : kDatabase) / name, error);
}

}  // namespace

StatusOr<LocalZone> LocalZone::Parse(std::string_view text) {
  LocalZone zone;
  if (const auto offset = ZoneOffsetSeconds(text)) {
    zone.offset_seconds_ = *offset;
    return zone;
  }
  const std::string name(text);
  if (!IsInDatabase(name)) {
    return InvalidArgument(
        "unknown time zone '{}': use an offset such as +02:00, or a name such as Europe/Berlin "
        "(names need the package tzdata)",
        text);
  }
  ::setenv("TZ", name.c_str(), 1);
  ::tzset();
  zone.has_rules_ = true;
  return zone;
}

Epoch LocalZone::ToUtc(Epoch local) const {
  auto seconds = static_cast<std::int64_t>(local.value());
  if (has_rules_) {
    const auto shown = static_cast<std::time_t>(seconds);
    std::tm fields{};
    ::gmtime_r(&shown, &fields);
    fields.tm_isdst = -1;  // the rules say
    seconds = ::mktime(&fields);
  } else {
    seconds -= offset_seconds_;
  }
  return Epoch{static_cast<std::uint64_t>(std::max<std::int64_t>(seconds, 0))};
}

}  // namespace carillon
