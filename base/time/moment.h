#pragma once

#include <cstdint>
#include <string_view>

#include "base/ids.h"
#include "base/status.h"

// Moments as people write them on a command line or in a query. Pure.
namespace carillon {

// Whether a time is the start of a range (kFirst) or its exclusive end (kLimit). An end with a
// fraction of a second is rounded up, so that the range includes that second.
enum class Edge : std::uint8_t { kFirst, kLimit };

// Parses a time as a user writes it, in UTC, and returns its second. The accepted formats are:
//   now, now-5m, now+1h        -5m, 5m, 1h30m: before now; units s m h d w
//   today, yesterday, 13:57, yesterday 13:57
//   2015-04-07, 2015-04-07 13:57, 2015-04-07T13:57:23.5+02:00 (TimeOfText)
//   1428415043; a number above kMaxEpoch counts milli-, micro-, or nanoseconds, by its magnitude
// A time before 1970 becomes epoch 0. The INVALID_ARGUMENT error for any other text names `field`,
// the option or parameter that `text` came from, and the accepted formats.
StatusOr<Epoch> ParseMoment(std::string_view field, std::string_view text, Epoch now,
                            Edge edge = Edge::kFirst);

// Whether `text` is a date from 1970 to 2099 in digits only: 20261225, 202612251400, or
// 20261225140000. The same digits could be a Unix time, so ParseMoment refuses them with the error
// AmbiguousTime.
bool IsDateWithoutDashes(std::string_view text);
// The INVALID_ARGUMENT error for digits that may be a date or seconds since 1970.
Status AmbiguousTime(std::string_view field, std::string_view text);

}  // namespace carillon
