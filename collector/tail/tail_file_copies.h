#pragma once

#include <cstdint>
#include <string_view>

#include "collector/tail/tail_file.h"

// Detects that a newly found log file is a copy of a known one, so that the agent does not read the
// same lines twice. Pure.
namespace carillon {

inline constexpr std::uint64_t kLeastCopyBytes = 32;

// Whether two files may have the same beginning. `one`, `other`: their first bytes.
bool BeginAlike(std::string_view one, std::string_view other);

// Whether files with these paths may be copies of each other. Equal files in different directories
// are different logs, such as those of two jobs. The exception is logrotate's `olddir`, where the
// names differ and one stem is a prefix of the other: app.log, and old/app.log.1 or
// old/app-20261230.log.
bool MayBeCopies(std::string_view one, std::string_view other);

// Orders files so that an original comes before its copies: it is older, or has the shorter name.
bool MayBeOriginalOf(const SeenFile& one, const SeenFile& other);

enum class CopyVerdict : std::uint8_t {
  kAnother,  // a different file: read it from its start
  kCopy,     // the known file contains all of it: do not read it
  kGoesOn,   // it contains all that was read of the known file: resume at that offset
  kWait,     // undecided until the next scan
};

// Decides how a newly seen file relates to a known file. `in_place`: the seen file has a name that
// the known file had.
//
//   the seen file is ...           | in its place              | elsewhere
//   -------------------------------+---------------------------+-----------------------------
//   the beginning of the known one | kCopy                     | kCopy: cp, copytruncate
//   the whole of it                | kGoesOn if the known one  | kCopy
//                                  | has no name left          |
//   longer                         | kGoesOn: an editor, rsync | kGoesOn if the known one has
//                                  |                           | no name left, else kAnother
//   one with other bytes           | kAnother                  | kAnother
//
// A renamed log and its successor may begin with the same bytes. So the new file is kAnother if it
// is shorter than kTailHeadBytes, or if the old file was shorter than kLeastCopyBytes.
CopyVerdict JudgeCopy(const Comparison& compared, bool in_place);

}  // namespace carillon
