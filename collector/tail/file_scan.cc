#include "collector/tail/file_scan.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <utility>

#include "collector/tail/tail_paths.h"

namespace carillon {
namespace {

constexpr std::size_t kCompareAtOnce = 1 << 20;
constexpr std::uint64_t kMaxSearchBytes = std::uint64_t{64} << 20;
constexpr int kMaxLinks = 8;
constexpr std::size_t kMostTried = 16;

// Head and end, of the file that is there when it is read. False: it has gone, or is cut.
bool ReadEnds(SeenFile* seen) {
  const auto file = OpenFile::Open(seen->path, seen->identity);
  if (!file.ok()) return false;
  const auto size = file->Look();
  if (!size.ok()) return false;
  seen->size = size->bytes;
  const std::size_t end = BytesBefore(seen->size);
  const std::size_t head = std::min<std::uint64_t>(seen->size, kTailHeadBytes);
  return file->Read(0, head, &seen->head).ok() && seen->head.size() == head &&
         file->Read(seen->size - end, end, &seen->end).ok() && seen->end.size() == end;
}

// False: it is no regular file.
bool Identify(SeenFile* seen) {
  FileLook look;
  if (!LookAtFile(AT_FDCWD, seen->path.c_str(), 0, &look)) return false;
  seen->identity = look.identity;
  seen->size = look.size;
  return true;
}

// False: it is to be left out.
bool Sample(const TailFiles& files, SeenFile* seen) {
  return files.IsOpen(seen->identity) || (ReadEnds(seen) && !IsPackedHead(seen->head));
}

// Finds out why a path was left out. A packed file, or one that is not regular, is no error.
void NoteWhyUnread(const std::string& path, std::set<std::string>* errors) {
  struct stat info {};
  if (::stat(path.c_str(), &info) != 0) return NoteCannotRead(path, errno, errors);
  if (!S_ISREG(info.st_mode)) return;
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  char byte = 0;
  if (file < 0 || ::read(file, &byte, 1) < 0) NoteCannotRead(path, errno, errors);
  if (file >= 0) ::close(file);
}

// What the names of the rotated files of `path` begin with. app.log.1 may be app.log.2.gz by now.
std::string RotatedPrefix(const std::filesystem::path& path) {
  std::string name = IsPackedName(path.native()) ? path.stem() : path.filename();
  const std::size_t last = name.find_last_not_of("0123456789");
  if (last != std::string::npos && name[last] == '.') name.resize(last + 1);
  return name;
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
  for (std::uint64_t done = 0; done < kMaxSearchBytes; done += other.size()) {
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
  for (std::uint64_t at = 1; at < kMaxSearchBytes; at += block.size() - head.size() + 1) {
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
                                   ScanNotes* notes) {
  std::vector<SeenFile> all;
  for (const TailPattern& pattern : patterns) {
    PatternPaths found = FindPaths(pattern.paths);
    if (found.too_many) {
      found.errors.insert(
          fmt::format("a pattern matches more than {} paths, and the rest is left out: {}",
                      kMaxPathsOfPattern, pattern.paths));
    }
    if (found.paths.empty() && found.errors.empty()) {
      notes->unmatched.insert(fmt::format("{} matches no file", pattern.paths));
    }
    notes->errors.merge(found.errors);
    for (const std::string& path : found.paths) {
      const auto excludes = [&path](const std::string& excluded) {
        return ::fnmatch(excluded.c_str(), path.c_str(), 0) == 0;
      };
      if (IsPackedName(path) || std::ranges::any_of(pattern.excluded, excludes)) continue;
      SeenFile seen{.path = path, .tail = pattern.tail};
      if (Identify(&seen)) {
        all.push_back(std::move(seen));
      } else {
        NoteWhyUnread(path, &notes->errors);
      }
    }
  }
  std::vector<SeenFile*> by_age;
  for (SeenFile& seen : all) by_age.push_back(&seen);
  std::stable_sort(by_age.begin(), by_age.end(),
                   [](const SeenFile* a, const SeenFile* b) { return MayBeOriginalOf(*b, *a); });
  for (SeenFile* seen : by_age) {
    if (Sample(files, seen)) continue;
    NoteWhyUnread(seen->path, &notes->errors);
    seen->path.clear();
  }
  std::erase_if(all, [](const SeenFile& seen) { return seen.path.empty(); });
  return all;
}

std::vector<SeenFile> ScanSiblings(const TailFiles& files, PackedFiles* packed) {
  std::set<std::filesystem::path> looked;
  std::set<std::string> paths;
  const std::vector<const TailFile*> missed = files.Missed();
  for (const TailFile* file : missed) {
    for (const std::filesystem::path& path : PathsOf(file->path)) {
      if (!looked.insert(path).second) continue;
      const std::string begin = RotatedPrefix(path);
      std::error_code error;
      std::filesystem::directory_iterator entry(path.parent_path(), error);
      std::size_t count = 0;
      for (; !error && entry != std::filesystem::directory_iterator{}; entry.increment(error)) {
        if (++count > kMaxPathsOfPattern) break;
        const std::string name = entry->path().filename();
        if (name.starts_with(begin) && !name.ends_with(".tmp")) paths.insert(entry->path());
      }
    }
  }
  std::vector<SeenFile> all;
  for (const std::string& path : paths) {
    SeenFile seen{.path = path, .sibling = true};
    if (!Identify(&seen) || files.IsOpen(seen.identity)) continue;
    if (IsPackedName(path) ? packed->Look(missed, &seen) : Sample(files, &seen)) {
      all.push_back(std::move(seen));
    }
  }
  return all;
}

Comparison CompareFiles(const OpenFile& seen, std::uint64_t seen_size, const OpenFile& file,
                        const TailFile& known) {
  using Result = Comparison::Result;
  const auto size = file.Look();
  if (!size.ok() || size->bytes < known.offset) return {};
  Comparison compared{.result = seen_size <= size->bytes ? Result::kInside : Result::kLonger,
                      .equal = std::min(seen_size, size->bytes),
                      .size = size->bytes,
                      .linked = file.IsLinked()};
  const std::size_t wanted = std::min<std::uint64_t>(compared.equal, kCompareBytes);
  std::string one;
  std::string other;
  for (const std::uint64_t at : {std::uint64_t{0}, compared.equal - wanted}) {
    const bool read = seen.Read(at, wanted, &one).ok() && one.size() == wanted &&
                      file.Read(at, wanted, &other).ok() && other.size() == wanted;
    if (!read) return {};
    if (one != other) compared.result = Result::kDiffer;
  }
  // Last, so that a truncation before this is seen.
  if (CrcBeforeOf(file, known.offset) != known.before) return {};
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
