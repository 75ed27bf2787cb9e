#pragma once

#include <optional>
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
};

// Regular files that the patterns match, each with what TailFiles::Look wants to know. Packed files
// are left out. Adds patterns that match too much to `too_many`. Adds a sentence to `unread` for
// each pattern that matches nothing, and for each file that may not be read. Cost: a stat of each,
// and reads of those that are not known.
std::vector<SeenFile> ScanPatterns(const std::vector<TailPattern>& patterns, const TailFiles& files,
                                   std::set<std::string>* too_many, std::set<std::string>* unread);
// The same of files beside those that `files` misses, with names that begin like theirs; if the
// path is a symbolic link, also beside what it leads to. Packed ones with what is missed are
// unpacked.
std::vector<SeenFile> ScanSiblings(const TailFiles& files, PackedFiles* packed);

// The CRC32C of the BytesBefore(offset) bytes before `offset`; nullopt: there are fewer.
std::optional<std::uint32_t> CrcBeforeOf(const OpenFile& file, std::uint64_t offset);
// As TailContents::compare. Compares at most kCompareBytes.
inline constexpr std::uint64_t kCompareBytes = std::uint64_t{64} << 20;
Comparison CompareFiles(const OpenFile& seen, std::uint64_t seen_size, const OpenFile& file,
                        const TailFile& known, std::uint64_t from);

}  // namespace carillon
