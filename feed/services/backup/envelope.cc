#include "feed/services/backup/envelope.h"

#include "base/checksum.h"
#include "base/coding.h"

namespace carillon::backup {

Bytes Wrap(std::string_view magic, ByteSpan content) {
  Bytes file(magic);
  file += content;
  PutFixed(&file, Crc32c(file));
  return file;
}

StatusOr<ByteSpan> Unwrap(std::string_view magic, ByteSpan file) {
  constexpr std::size_t kCrcBytes = sizeof(std::uint32_t);
  if (file.size() < magic.size() + kCrcBytes)
    return DataLoss("the backup file has only {} bytes, too few for its header and checksum",
                    file.size());
  const ByteSpan covered = file.substr(0, file.size() - kCrcBytes);
  const auto wanted = LoadFixed<std::uint32_t>(file.data() + covered.size());
  if (const std::uint32_t crc = Crc32c(covered); crc != wanted) {
    return DataLoss("the backup file fails its checksum: crc {:08x}, want {:08x}", crc, wanted);
  }
  if (covered.starts_with(magic)) return covered.substr(magic.size());
  if (!covered.starts_with(magic.substr(0, magic.size() - 1))) {
    return DataLoss("the file is not of the expected kind: it does not begin with {}", magic);
  }
  return FailedPrecondition("the backup file's format is not version {}: use a newer carillon",
                            magic.back());
}

}  // namespace carillon::backup
