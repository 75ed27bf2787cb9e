#include "collector/tail/file_scan.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <utility>

#include "base/checksum.h"
#include "collector/tail/tail_paths.h"

namespace carillon {
namespace {

constexpr std::size_t kCompareAtOnce = 1 << 20;
constexpr int kMaxLinks = 8;
constexpr std::size_t kMostTried = 16;

// Head and end, of the file that is there when it is read. False: it has gone.
bool ReadEnds(SeenFile* seen) {
  const auto file = OpenFile::Open(seen->path, seen->identity);
  if (!file.ok()) return false;
  const auto size = file->Look();
  if (!size.ok()) return false;
  seen->size = size->bytes;
  const std::size_t end = BytesBefore(seen->size);
  return file->Read(0, std::min<std::uint64_t>(seen->size, kTailHeadBytes), &seen->head).ok() &&
         file->Read(seen->size - end, end, &seen->end).ok();
}

void AddSeen(SeenFile seen, const TailFiles& files, std::vector<SeenFile>* all) {
  FileLook look;
  if (!LookAtFile(AT_FDCWD, seen.path.c_str(), 0, &look)) return;
  seen.identity = look.identity;
  seen.size = look.size;
  if (!files.IsKnown(seen.identity, seen.size)) {
    if (!ReadEnds(&seen) || IsPackedHead(seen.head)) return;
  }
  all->push_back(std::move(seen));
}

void AddPacked(SeenFile seen, const TailFiles& files, PackedFiles* packed,
               std::vector<SeenFile>* all) {
  FileLook look;
  if (!LookAtFile(AT_FDCWD, seen.path.c_str(), 0, &look)) return;
  seen.identity = look.identity;
  seen.size = look.size;
  if (files.IsKnown(seen.identity, seen.size) || packed->Look(files.Missed(), &seen)) {
    all->push_back(std::move(seen));
  }
}

// The path, and what it leads to: Kubernetes rotates the latter.
std::vector<std::filesystem::path> PathsOf(const std::string& path) {
  std::vector<std::filesystem::path> paths{path};
  std::error_code error;
  while (paths.size() < kMaxLinks) {
    const std::filesystem::path target = std::filesystem::read_symlink(paths.back(), error);
    if (error) break;
    paths.push_back(target.is_absolute() ? target : paths.back().parent_path() / target);
  }
  return paths;
}

// Whether the files are equal from these places to the end of `file`.
bool IsEqualToEnd(const OpenFile& seen, const OpenFile& file, std::uint64_t at) {
  std::string one;
  std::string other;
  for (std::uint64_t done = 0; done < kCompareBytes; done += other.size()) {
    if (!file.Read(at + done, kCompareAtOnce, &other).ok()) return false;
    if (other.empty()) return true;
    if (!seen.Read(done, other.size(), &one).ok() || one != other) return false;
  }
  return false;
}

// Where in `file` the seen one begins that has all of it from there on: `tail -n 1000`, sed 1,9d.
// 0: nowhere.
std::uint64_t FindTrimmed(const OpenFile& seen, const OpenFile& file) {
  std::string head;
  if (!seen.Read(0, kTailHeadBytes, &head).ok() || head.size() < kLeastCopyBytes) return 0;
  std::string block;
  std::size_t tried = 0;
  for (std::uint64_t at = 1; at < kCompareBytes; at += block.size() - head.size() + 1) {
    if (!file.Read(at, kCompareAtOnce, &block).ok() || block.size() < head.size()) return 0;
    for (std::size_t found = 0; (found = block.find(head, found)) != std::string::npos; ++found) {
      if (IsEqualToEnd(seen, file, at + found)) return at + found;
      if (++tried == kMostTried) return 0;
    }
  }
  return 0;
}

}  // namespace

std::vector<SeenFile> ScanPatterns(const std::vector<TailPattern>& patterns, const TailFiles& files,
                                   std::set<std::string>* too_many, std::set<std::string>* unread) {
  std::vector<SeenFile> all;
  for (const TailPattern& pattern : patterns) {
    PatternPaths found = FindPaths(pattern.paths);
    if (found.too_many) too_many->insert(pattern.paths);
    if (found.paths.empty()) unread->insert(fmt::format("{} matches no file", pattern.paths));
    for (const std::string& path : found.paths) {
      if (IsPackedName(path)) continue;
      const std::size_t seen = all.size();
      AddSeen({.path = path, .tail = pattern.tail}, files, &all);
      if (all.size() == seen && ::access(path.c_str(), R_OK) != 0 && errno == EACCES) {
        unread->insert(fmt::format("{} cannot be read: permission denied", path));
      }
    }
  }
  return all;
}

std::vector<SeenFile> ScanSiblings(const TailFiles& files, PackedFiles* packed) {
  std::set<std::filesystem::path> looked;
  std::vector<SeenFile> all;
  for (const TailFile* missed : files.Missed()) {
    for (const std::filesystem::path& path : PathsOf(missed->path)) {
      if (!looked.insert(path).second) continue;
      const std::string begin = path.filename();
      std::error_code error;
      std::filesystem::directory_iterator entry(path.parent_path(), error);
      std::size_t count = 0;
      for (; !error && entry != std::filesystem::directory_iterator{}; entry.increment(error)) {
        if (++count > kMaxPathsOfPattern) break;
        const std::string name = entry->path().filename();
        if (!name.starts_with(begin) || name.ends_with(".tmp")) continue;
        SeenFile seen{.path = entry->path(), .sibling = true};
        if (IsPackedName(name)) {
          AddPacked(std::move(seen), files, packed, &all);
        } else {
          AddSeen(std::move(seen), files, &all);
        }
      }
    }
  }
  return all;
}

std::optional<std::uint32_t> CrcBeforeOf(const OpenFile& file, std::uint64_t offset) {
  const std::size_t before = BytesBefore(offset);
  std::string bytes;
  const Status read = file.Read(offset - before, before, &bytes);
  if (!read.ok() || bytes.size() < before) return std::nullopt;
  return Crc32c(bytes);
}

Comparison CompareFiles(const OpenFile& seen, std::uint64_t seen_size, const OpenFile& file,
                        const TailFile& known, std::uint64_t from) {
  using Result = Comparison::Result;
  Comparison compared{.result = Result::kMore, .equal = from, .linked = file.IsLinked()};
  std::string one;
  std::string other;
  while (compared.result == Result::kMore && compared.equal < from + kCompareBytes) {
    const std::size_t wanted =
        std::min<std::uint64_t>(seen_size - std::min(seen_size, compared.equal), kCompareAtOnce);
    if (wanted == 0) {
      compared.result = Result::kInside;
      break;
    }
    const bool read = seen.Read(compared.equal, wanted, &one).ok() && one.size() == wanted &&
                      file.Read(compared.equal, wanted, &other).ok();
    if (!read) return {};
    const auto end = std::mismatch(other.begin(), other.end(), one.begin()).first;
    compared.equal += static_cast<std::uint64_t>(end - other.begin());
    if (end != other.end()) {
      compared.result = Result::kDiffer;
    } else if (other.size() < wanted) {
      compared.result = Result::kLonger;
    }
  }
  // Last, so that a truncation before this is seen.
  const auto size = file.Look();
  const bool whole = size.ok() && size->bytes >= known.offset && size->bytes >= compared.equal &&
                     CrcBeforeOf(file, known.offset) == known.before;
  if (!whole) return {};
  compared.size = size->bytes;
  if (compared.result == Result::kLonger && compared.equal < compared.size) {
    compared.result = Result::kMore;  // it grows
  }
  if (compared.result == Result::kDiffer && !compared.linked) {
    compared.trimmed = FindTrimmed(seen, file);
    if (compared.trimmed > 0) {
      compared.result = Result::kLonger;
      compared.equal = compared.size - std::min(compared.size, compared.trimmed);
    }
  }
  const std::uint64_t rest = compared.size - known.offset;
  compared.read = rest <= kCompareAtOnce && file.Read(known.offset, rest, &one).ok() &&
                  one.find('\n') == std::string::npos;
  return compared;
}

}  // namespace carillon
