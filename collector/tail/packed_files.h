#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "collector/tail/open_file.h"

namespace carillon {

// Takes the bytes of a packed file piece by piece; false: no more are wanted.
using UnpackedBytes = std::function<bool(std::string_view bytes)>;

// Unpacks gzip (.gz) or zstd (.zst). OK also when no more was wanted. DATA_LOSS: damaged, or not
// whole yet. UNAVAILABLE: it cannot be read. UNIMPLEMENTED: another ending.
Status Unpack(const std::string& path, const UnpackedBytes& take);

// Rotated files that were packed before all of their lines were read. One that begins like a missed
// file is unpacked into a file without a name, and then read like any other. Bytes that were read
// before it was packed take no space there.
//
// Threads: one caller at a time.
class PackedFiles {
 public:
  static constexpr std::uint64_t kMaxUnpackedBytes = std::uint64_t{4} << 30;

  // `directory`: where the files without a name are.
  explicit PackedFiles(std::string directory) : directory_(std::move(directory)) {}

  // Requires: path, identity, and size of `seen` are those of the packed file. If it may have the
  // lines that one of `missed` lacks: true, and size, head, and end are those of its content.
  // Each file is unpacked once for the same missed files. Cost: that of unpacking it.
  bool Look(const std::vector<const TailFile*>& missed, SeenFile* seen);
  // The content of one that was unpacked; nullptr: none.
  const OpenFile* Find(const FileIdentity& identity) const;
  // The same, for the caller to keep. Requires: Find(identity) is not null.
  OpenFile Take(const FileIdentity& identity);
  // Closes all that were not taken. Look tries again those in which one of `missed` goes on.
  void Clear(const std::vector<const TailFile*>& missed);

  // What people should know of, in words, since this was last asked.
  std::vector<std::string> TakeNotes() { return std::exchange(notes_, {}); }
  std::uint64_t unread() const { return unread_; }  // files that could not be unpacked

 private:
  struct Tried {
    std::uint64_t size = 0;
    std::uint64_t newest = 0;  // the number of the newest file that was missed then
  };
  void Fail(const std::string& path, const Status& status);

  const std::string directory_;
  std::map<FileIdentity, OpenFile> unpacked_;
  std::map<FileIdentity, Tried> tried_;
  std::vector<std::string> notes_;
  std::uint64_t unread_ = 0;
};

}  // namespace carillon
