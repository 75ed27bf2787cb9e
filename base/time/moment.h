#pragma once

#include <cstdint>
#include <string_view>

#include "base/ids.h"
#include "base/status.h"

// Moments as people write them on a command line or in a query. Pure.
namespace carillon {

// Which end of a range a time is. A limit with a fraction is rounded up, to include its second.
enum class Edge : std::uint8_t { kFirst, kLimit };

// The second of a moment, in UTC:
//   now, now-5m, now+1h        -5m, 5m, 1h30m: before now; units s m h d w
//   today, yesterday, 13:57, yesterday 13:57
//   2015-04-07, 2015-04-07 13:57, 2015-04-07T13:57:23.5+02:00 (TimeOfText)
//   1428415043; beyond kMaxEpoch milli-, micro-, or nanoseconds, by its size
// What lies before 1970 is 1970. INVALID_ARGUMENT names `field` and the accepted formats.
StatusOr<Epoch> ParseMoment(std::string_view field, std::string_view text, Epoch now,
                            Edge edge = Edge::kFirst);

// Whether `text` is a date from 1970 to 2099, as 20261225, 202612251400, or 20261225140000. As a
// number it would be another moment, so ParseMoment refuses it with AmbiguousTime.
bool IsDateWithoutDashes(std::string_view text);
// The INVALID_ARGUMENT error for digits that may be a date or seconds since 1970.
Status AmbiguousTime(std::string_view field, std::string_view text);

}  // namespace carillon
