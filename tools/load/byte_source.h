#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/status.h"

// Bytes to be loaded, one after the other: a file, standard input, or what is packed inside.
namespace carillon {

struct ArchivedFile {
  std::string name;          // empty: not in an archive
  std::int64_t written = 0;  // seconds since 1970; 0: not known
};

// Threads: one caller at a time.
class ByteSource {
 public:
  virtual ~ByteSource() = default;
  // Up to `size` bytes into `to`; 0 is the end. UNAVAILABLE: the file cannot be read. DATA_LOSS:
  // damaged or cut compressed data. After an error the source is at its end.
  // Requires: size > 0.
  virtual StatusOr<std::size_t> Read(char* to, std::size_t size) = 0;
  // Bytes taken from the file itself (compressed, if it is) so far.
  virtual std::uint64_t position() const = 0;
  // False: Read would wait for a pipe, and longer than `wait`.
  virtual bool IsReady(std::chrono::milliseconds /*wait*/) { return true; }

  // An archive is a series of files, and Read ends with each. This goes on to the next one, also
  // after an error in a file. False: there is none. An error is about the file that was reached.
  virtual StatusOr<bool> NextFile() { return false; }
  // The file of an archive that is being read, from the first Read on.
  virtual ArchivedFile file() const { return {}; }
};

// Called about ten times a second while a read waits for bytes (`idle`), and then just before the
// read. An error ends the reading.
using ReadHook = std::function<Status(bool idle)>;

// Reads `descriptor` and closes it at the end.
std::unique_ptr<ByteSource> ReadDescriptor(int descriptor, ReadHook hook = {});

// NOT_FOUND, UNAVAILABLE: cannot be opened; the message names the path. A directory is
// INVALID_ARGUMENT.
StatusOr<std::unique_ptr<ByteSource>> ReadFile(const std::string& path, ReadHook hook = {});

// What is inside `packed`; several members or frames follow each other. Memory: 64 KB and the
// window (gzip 32 KB, zstd at most 128 MB).
std::unique_ptr<ByteSource> Gunzip(std::unique_ptr<ByteSource> packed);
std::unique_ptr<ByteSource> Unzstd(std::unique_ptr<ByteSource> packed);

// The files in `packed`, each as `open` reads it (NextFile):
// of bzip2, xz, lz4, and compress the one inside, of tar and zip all. Memory: what the packing
// needs, of xz -9 64 MB.
using EntryReader =
    std::function<StatusOr<std::unique_ptr<ByteSource>>(std::unique_ptr<ByteSource>)>;
std::unique_ptr<ByteSource> Unarchive(std::unique_ptr<ByteSource> packed, EntryReader open);

// What `source` says, by its first bytes and not its name: what is packed is unpacked, also several
// times; UTF-16 and UTF-32 with a mark become UTF-8, without it; anything else is as it is. Waits
// for four bytes. INVALID_ARGUMENT: packed in another way; the message names what unpacks it. Else
// the source's.
StatusOr<std::unique_ptr<ByteSource>> ReadText(std::unique_ptr<ByteSource> source);

}  // namespace carillon
