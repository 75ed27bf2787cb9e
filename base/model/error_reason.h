#pragma once

#include <string_view>

#include "base/status.h"

namespace carillon {

// The gRPC trailer that carries an error's machine-readable reason (ErrorReasonOf). Over HTTP, the
// reason is the JSON member `reason` of the error response.
inline constexpr char kReasonTrailer[] = "carillon-reason";

// Returns a stable name, such as "CHUNK_REMOVED", for the cause of a refused write whose status
// code has several meanings (docs/using/SENDING.md, "Errors of a node"); empty for all other
// errors. Only a status's code and message travel between nodes, so the cause is read from the
// message. Pure.
std::string_view ErrorReasonOf(const Status& status);

// The substrings by which ErrorReasonOf recognizes an error message. Programs written for released
// versions search for them too, so they must not change.
inline constexpr std::string_view kStaleRouteMark = "stale route: ";
inline constexpr std::string_view kNotStoredMark = " chunks are not stored, ";
inline constexpr std::string_view kOtherBytesMark = ", the commit says ";
// Marks the error for a commit that conflicts with a concurrent deletion. ErrorReasonOf has no name
// for it, because only Carillon's own code needs to recognize it.
inline constexpr std::string_view kRivalDeletionMark = "another deletion has changed";

}  // namespace carillon
