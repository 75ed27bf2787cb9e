#pragma once

#include <optional>
#include <string_view>

#include <absl/time/time.h>

namespace carillon {

// Returns the zone of this name in the system's time zone database (TZDIR, or /usr/share/zoneinfo),
// such as "Europe/Berlin". nullopt: the database has no such name.
//
// Use it instead of absl::LoadTimeZone, which opens any path, and remembers every string that it is
// given. The first call lists the database. Threads: any, at once.
std::optional<absl::TimeZone> FindNamedZone(std::string_view name);

}  // namespace carillon
