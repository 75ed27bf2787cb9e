#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/status.h"
#include "collector/tail/tail_file.h"

namespace carillon {

// Whether it is a regular file, and what is known of it. `path` is looked for from `directory` on;
// `flags`: of statx.
struct FileLook {
  FileIdentity identity;
  std::uint64_t size = 0;
  bool linked = true;  // a name leads to it
};
bool LookAtFile(int directory, const char* path, int flags, FileLook* look);

// A file that is being read. Closed when destroyed.
class OpenFile {
 public:
  struct Size {
    std::uint64_t bytes = 0;
    std::int64_t changed_ns = 0;  // since 1970
    friend bool operator==(const Size&, const Size&) = default;
  };

  // NOT_FOUND: there is no such file any more, or another in its place.
  static StatusOr<OpenFile> Open(const std::string& path, const FileIdentity& identity);
  // A new one without a name, to be written; gone when it is closed.
  static StatusOr<OpenFile> MakeUnnamed(const std::string& directory);
  OpenFile(OpenFile&& other) noexcept;
  OpenFile& operator=(OpenFile&& other) noexcept;
  ~OpenFile();

  // UNAVAILABLE: the disk failed.
  StatusOr<Size> Look() const;
  bool IsLinked() const;
  // Up to `size` bytes at `offset`, fewer only at the end of the file.
  Status Read(std::uint64_t offset, std::size_t size, std::string* out) const;
  // RESOURCE_EXHAUSTED, UNAVAILABLE: not all was written.
  Status Write(std::uint64_t offset, std::string_view bytes);

 private:
  explicit OpenFile(int descriptor) : descriptor_(descriptor) {}
  int descriptor_;
};

// The CRC32C of the BytesBefore(offset) bytes before `offset`; nullopt: there are fewer.
std::optional<std::uint32_t> CrcBeforeOf(const OpenFile& file, std::uint64_t offset);

}  // namespace carillon
