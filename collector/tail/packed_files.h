#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "collector/tail/open_file.h"

namespace carillon {

// Receives the decompressed bytes of a file piece by piece. Returns false to stop.
using UnpackedBytes = std::function<bool(std::string_view bytes)>;

// Decompresses a gzip (.gz) or zstd (.zst) file. Also returns OK if `take` stops early. DATA_LOSS:
// the file is damaged or incomplete. UNAVAILABLE: it is unreadable. UNIMPLEMENTED: another suffix.
Status Unpack(const std::string& path, const UnpackedBytes& take);

// Recovers rotated files that were compressed before all of their lines were read. A compressed
// file that begins like a missed file (one that has vanished or was truncated; see tail_files.h) is
// decompressed into an unnamed temporary file, which is then read like any other. Bytes that were
// already read take no space in that file.
//
// Threads: one caller at a time.
class PackedFiles {
 public:
  static constexpr std::uint64_t kMaxUnpackedBytes = std::uint64_t{4} << 30;

  // `directory`: where the temporary files are created.
  explicit PackedFiles(std::string directory) : directory_(std::move(directory)) {}

  // Returns true if the compressed file `seen` may have unread lines of a file in `missed`, the log
  // files that have vanished or were truncated. The size, first bytes (`head`), and last bytes
  // (`end`) of `seen` then describe the decompressed content. Requires: `seen` has the compressed
  // file's path, identity, and size. Cost: decompressing the file, which is not repeated until its
  // size changes or another file is missed.
  bool Look(const std::vector<const TailFile*>& missed, SeenFile* seen);
  // The decompressed content of a file; nullptr: Look has not decompressed it.
  const OpenFile* Find(const FileIdentity& identity) const;
  // Like Find, but passes ownership to the caller. Requires: Find(identity) is not null.
  OpenFile Take(const FileIdentity& identity);
  // Closes the decompressed files that Take has not handed out. If one of them continues a file in
  // `missed` (log files that have vanished or were truncated), the next Look() decompresses it
  // again.
  void Clear(const std::vector<const TailFile*>& missed);

  // Returns the messages for the log that have accumulated since the last call.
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
