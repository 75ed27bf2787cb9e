#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

// Path patterns, and the recognition of compressed files. Threads: any.
namespace carillon {

inline constexpr std::size_t kMaxPathsOfPattern = 10'000;

// Patterns are those of glob(7), plus {a,b} and `**`. As a whole path component, `**` matches zero
// or more directories, or at the end all files below. It follows no links to directories, and skips
// names that begin with a dot.
//
// INVALID_ARGUMENT: `**` is not a whole component, or the pattern ends with the suffix of files
// that are never read (IsPackedName).
Status CheckPattern(std::string_view pattern);

struct PatternPaths {
  std::vector<std::string> paths;  // sorted, each once
  bool too_many = false;           // more than kMaxPathsOfPattern paths or directories
  std::set<std::string> errors;  // NoteCannotRead of each path that the search could not look into
};
PatternPaths FindPaths(const std::string& pattern);

// Adds "PATH cannot be read: REASON" to `errors` for the errno `error`, unless that only says that
// the path does not exist.
void NoteCannotRead(std::string_view path, int error, std::set<std::string>* errors);

// Whether the name is that of a compressed file (.gz, .xz, ...) or of a temporary file (.tmp).
bool IsPackedName(std::string_view path);
// Whether these are the first bytes of a compressed file, whatever its name.
bool IsPackedHead(std::string_view head);

}  // namespace carillon
