#pragma once

#include <set>
#include <string>
#include <vector>

#include "collector/tail/open_file.h"
#include "collector/tail/packed_files.h"
#include "collector/tail/tail_files.h"

// What the file system says of files that may be followed. Threads: any.
namespace carillon {

struct TailPattern {
  std::string tail;   // TailFile::tail
  std::string paths;  // as FindPaths takes them
  // Patterns of fnmatch(3) for paths that are left out. A * also matches slashes.
  std::vector<std::string> excluded = {};
};

// What a scan did not read, as sentences.
struct ScanNotes {
  std::set<std::string> errors;     // a path cannot be read, or a pattern matches too many
  std::set<std::string> unmatched;  // a pattern matches no file, which may be normal
};

// Regular files that the patterns match, each with what TailFiles::Look wants to know. Packed files
// are left out. Cost: a stat of each, and reads of those that are not open, copies before their
// originals.
std::vector<SeenFile> ScanPatterns(const std::vector<TailPattern>& patterns, const TailFiles& files,
                                   ScanNotes* notes);
// The same of files beside those that `files` misses, with names that begin like theirs; if the
// path is a symbolic link, also beside what it leads to. Packed ones with what is missed are
// unpacked.
std::vector<SeenFile> ScanSiblings(const TailFiles& files, PackedFiles* packed);

// As TailContents::compare. Compares the first and the last kCompareBytes that both files have.
inline constexpr std::size_t kCompareBytes = 64 << 10;
Comparison CompareFiles(const OpenFile& seen, std::uint64_t seen_size, const OpenFile& file,
                        const TailFile& known);

}  // namespace carillon
