#include "collector/pipeline/stop_files.h"

#include "base/checksum.h"
#include "base/coding.h"

namespace carillon {
namespace {

constexpr char kOutboxEndName[] = "OUTBOX";
constexpr std::string_view kOutboxEndMagic = "CRLNOBX1";

Bytes EncodeOutboxEnd(std::uint64_t last_number) {
  Bytes bytes(kOutboxEndMagic);
  PutFixed(&bytes, last_number);
  PutFixed(&bytes, Crc32c(bytes));
  return bytes;
}

}  // namespace

Status SaveOutboxEnd(FileSystem* files, const std::string& directory, std::uint64_t last_number) {
  return ReplaceFile(files, directory, kOutboxEndName, EncodeOutboxEnd(last_number));
}

StatusOr<std::uint64_t> TakeOutboxEnd(FileSystem* files, const std::string& directory) {
  const std::string path = directory + "/" + kOutboxEndName;
  if (!files->Exists(path)) return std::uint64_t{0};
  ASSIGN_OR_RETURN(const Bytes bytes, ReadWholeFile(files, path, 1 << 16));
  RETURN_IF_ERROR(files->Remove(path));
  RETURN_IF_ERROR(files->SyncDirectory(directory));
  Decoder decoder(bytes);
  decoder.Take(kOutboxEndMagic.size());
  const auto last_number = decoder.Fixed<std::uint64_t>();
  return bytes == EncodeOutboxEnd(last_number) ? last_number : 0;
}

}  // namespace carillon
