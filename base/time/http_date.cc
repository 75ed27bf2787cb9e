#include "base/time/http_date.h"

#include <array>
#include <ctime>

#include <fmt/format.h>

namespace carillon {
namespace {

constexpr std::array<const char*, 7> kDays = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
constexpr std::array<const char*, 12> kMonths = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                                 "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};

struct Written {
  std::time_t second = -1;
  std::array<char, 32> text{};
  std::size_t size = 0;
};

}  // namespace

std::string_view HttpDate(WallTime time) {
  thread_local Written written;
  const auto second = static_cast<std::time_t>(WallSeconds(time));
  if (second != written.second) {
    std::tm parts{};
    ::gmtime_r(&second, &parts);
    const auto end = fmt::format_to_n(
        written.text.data(), written.text.size(), "{}, {:02} {} {} {:02}:{:02}:{:02} GMT",
        kDays[static_cast<std::size_t>(parts.tm_wday)], parts.tm_mday,
        kMonths[static_cast<std::size_t>(parts.tm_mon)], parts.tm_year + 1900, parts.tm_hour,
        parts.tm_min, parts.tm_sec);
    written.size = end.size;
    written.second = second;
  }
  return {written.text.data(), written.size};
}

}  // namespace carillon
