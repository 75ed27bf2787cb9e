#include "collector/pipeline/stop_files.h"

#include "base/checksum.h"
#include "base/coding.h"

namespace carillon {
namespace {

// A magic, numbers of 64 bits, and the checksum of both.
struct StopFile {
  const char* name;
  std::string_view magic;
};
constexpr StopFile kOutboxEndFile{"OUTBOX", "CRLNOBX1"};
constexpr StopFile kEndedWritersFile{"SEALS", "CRLNSEA1"};

Status SaveStopFile(FileSystem* files, const std::string& directory, const StopFile& file,
                    const std::vector<std::uint64_t>& numbers) {
  Bytes bytes(file.magic);
  for (const std::uint64_t number : numbers) PutFixed(&bytes, number);
  PutFixed(&bytes, Crc32c(bytes));
  return ReplaceFile(files, directory, file.name, bytes);
}

std::vector<std::uint64_t> DecodeStopFile(ByteSpan bytes, const StopFile& file) {
  constexpr std::size_t kCrcBytes = sizeof(std::uint32_t);
  if (bytes.size() < file.magic.size() + kCrcBytes) return {};
  Decoder decoder(bytes);
  if (decoder.Take(file.magic.size()) != file.magic) return {};
  const std::size_t checked = bytes.size() - kCrcBytes;
  std::vector<std::uint64_t> numbers((checked - file.magic.size()) / sizeof(std::uint64_t));
  for (std::uint64_t& number : numbers) number = decoder.Fixed<std::uint64_t>();
  if (decoder.Fixed<std::uint32_t>() != Crc32c(bytes.substr(0, checked))) return {};
  return numbers;
}

StatusOr<std::vector<std::uint64_t>> TakeStopFile(FileSystem* files, const std::string& directory,
                                                  const StopFile& file) {
  const std::string path = directory + "/" + file.name;
  if (!files->Exists(path)) return std::vector<std::uint64_t>();
  ASSIGN_OR_RETURN(const Bytes bytes, ReadWholeFile(files, path, 1 << 16));
  RETURN_IF_ERROR(files->Remove(path));
  RETURN_IF_ERROR(files->SyncDirectory(directory));
  return DecodeStopFile(bytes, file);
}

}  // namespace

Status SaveOutboxEnd(FileSystem* files, const std::string& directory, std::uint64_t last_number) {
  return SaveStopFile(files, directory, kOutboxEndFile, {last_number});
}

StatusOr<std::uint64_t> TakeOutboxEnd(FileSystem* files, const std::string& directory) {
  ASSIGN_OR_RETURN(const auto numbers, TakeStopFile(files, directory, kOutboxEndFile));
  return numbers.size() == 1 ? numbers.front() : 0;
}

Status SaveEndedWriters(FileSystem* files, const std::string& directory,
                        const std::vector<std::uint64_t>& writers) {
  if (writers.empty()) return OkStatus();
  return SaveStopFile(files, directory, kEndedWritersFile, writers);
}

StatusOr<std::vector<std::uint64_t>> TakeEndedWriters(FileSystem* files,
                                                      const std::string& directory) {
  return TakeStopFile(files, directory, kEndedWritersFile);
}

}  // namespace carillon
