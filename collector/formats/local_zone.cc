#include "collector/formats/local_zone.h"

#include <algorithm>
#include <optional>

#include <absl/time/time.h>

#include "base/time/event_time.h"
#include "base/time/named_zone.h"

namespace carillon {

struct LocalZone::Rules {
  absl::TimeZone zone;
};

StatusOr<LocalZone> LocalZone::Parse(std::string_view text) {
  LocalZone zone;
  if (const auto offset = ZoneOffsetSeconds(text)) {
    zone.offset_seconds_ = *offset;
    return zone;
  }
  const std::optional<absl::TimeZone> named = FindNamedZone(text);
  if (!named) {
    return InvalidArgument(
        "unknown time zone '{}': use an offset such as +02:00, or a name such as Europe/Berlin "
        "(names need the package tzdata)",
        text);
  }
  zone.rules_ = std::make_shared<const Rules>(Rules{*named});
  return zone;
}

LocalZone::Instants LocalZone::ToUtc(std::int64_t shown) const {
  if (rules_ == nullptr) return {shown - offset_seconds_, shown - offset_seconds_};
  const absl::TimeZone::TimeInfo info = rules_->zone.At(absl::CivilSecond(1970) + shown);
  const std::int64_t pre = absl::ToUnixSeconds(info.pre);
  const std::int64_t post = absl::ToUnixSeconds(info.post);
  return {std::min(pre, post), std::max(pre, post), info.kind == absl::TimeZone::TimeInfo::SKIPPED};
}

std::string_view LocalZone::NameAt(std::int64_t instant) const {
  return rules_ == nullptr ? "" : rules_->zone.At(absl::FromUnixSeconds(instant)).zone_abbr;
}

}  // namespace carillon
