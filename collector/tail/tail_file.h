#pragma once

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

// What is known of a file that is followed. Plain data.
namespace carillon {

struct FileIdentity {
  std::uint64_t device = 0;
  std::uint64_t inode = 0;
  std::int64_t born_ns = 0;  // since 1970; 0: the file system does not tell
  friend auto operator<=>(const FileIdentity&, const FileIdentity&) = default;
};

// How many of a file's first bytes are remembered; and of how many before the offset a checksum.
inline constexpr std::size_t kTailHeadBytes = 256;
inline constexpr std::size_t kTailBeforeBytes = 64;
inline std::size_t BytesBefore(std::uint64_t offset) {
  return static_cast<std::size_t>(std::min<std::uint64_t>(offset, kTailBeforeBytes));
}

// One content, from its first byte: a file that is truncated and written anew is another.
struct TailFile {
  std::uint64_t number = 0;  // never used twice in a spool
  std::string tail;          // TailOptions::name
  std::string path;          // where it was last seen
  FileIdentity identity;
  std::uint64_t offset = 0;  // all before it is kept
  bool in_cut_line = false;  // at `offset` is the rest of a line that was cut off
  std::string head;          // the file's first bytes, as far as they are known; maybe not read yet
  std::uint32_t before = 0;  // CRC32C of the BytesBefore(offset) bytes there
  // Its first `offset` bytes are those of another file, and are read there.
  bool copy = false;
  // Of a copy: the number of that file, until it is read up to `offset`; then 0.
  std::uint32_t original = 0;
  friend bool operator==(const TailFile&, const TailFile&) = default;
};

// A file as it looks now.
struct SeenFile {
  std::string path;
  std::string tail;      // whose pattern it matches; of a sibling: empty
  bool sibling = false;  // matches none, but its name begins like that of a file that is missed
  FileIdentity identity;
  std::uint64_t size = 0;
  // Its first kTailHeadBytes, and its last kTailBeforeBytes. Not needed if TailFiles::IsOpen.
  std::string head;
  std::string end;
};

// How a file that is seen compares with one that is known.
struct Comparison {
  enum class Result : std::uint8_t {
    kUnknown,  // the known file was truncated, or cannot be read
    kInside,   // the seen file is the beginning of the known one, or all of it
    kLonger,   // the known file is the beginning of the seen one
    kDiffer,
  };
  Result result = Result::kUnknown;
  std::uint64_t equal = 0;  // unless they differ: so many bytes are the same
  std::uint64_t size = 0;   // of the known file, looked at after that of the seen one
  // Of kLonger: the seen file lacks so many first bytes of the known one. Looked for only when no
  // name leads to the known one.
  std::uint64_t trimmed = 0;
  bool linked = true;  // a name leads to the known file
  bool read = false;   // no line ends in the known file behind its position
};

// What the contents of files are asked for.
struct TailContents {
  // The CRC32C of the BytesBefore(offset) bytes before `offset`; nullopt: the file is shorter, or
  // cannot be read. What tells a file from another that begins like it.
  std::function<std::optional<std::uint32_t>(const SeenFile& seen, std::uint64_t offset)>
      crc_before;
  std::function<Comparison(const SeenFile& seen, const TailFile& known)> compare;
};

// A file of a number is read up to `offset`.
struct TailAdvance {
  std::uint64_t number = 0;
  std::uint64_t offset = 0;
  bool in_cut_line = false;
  std::uint32_t before = 0;
};

}  // namespace carillon
