#include "collector/archive/window_records.h"

#include <array>
#include <optional>

#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "base/coding.h"
#include "base/model/chunk_key.h"

namespace carillon {
namespace {

constexpr std::string_view kMagic = "CRLNARW1";
constexpr std::size_t kCrcBytes = 4;
constexpr std::size_t kMostBytes = std::size_t{64} << 20;

std::string NameOf(const ArchiveWindow& window) {
  return fmt::format("{}-{}-{}-{}", window.bucket, window.first, window.length, window.part);
}

// nullopt: no record, such as the temporary file of one. Buckets may have dashes.
std::optional<ArchiveWindow> ParseName(std::string_view name) {
  std::array<std::uint64_t, 3> numbers{};
  for (std::size_t i = numbers.size(); i-- > 0;) {
    const std::size_t dash = name.rfind('-');
    if (dash == std::string_view::npos) return std::nullopt;
    const auto number = ParseDecimal("window", name.substr(dash + 1), kMaxEpoch);
    if (!number.ok()) return std::nullopt;
    numbers[i] = *number;
    name = name.substr(0, dash);
  }
  return ArchiveWindow{
      .bucket = std::string(name), .first = numbers[0], .length = numbers[1], .part = numbers[2]};
}

}  // namespace

StatusOr<std::vector<ArchiveWindow>> WindowRecords::List() const {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files_->List(directory_));
  std::vector<ArchiveWindow> windows;
  for (const std::string& name : names) {
    if (auto window = ParseName(name)) windows.push_back(*std::move(window));
  }
  return windows;
}

StatusOr<GroupWindow> WindowRecords::Read(const ArchiveWindow& window) const {
  const std::string path = directory_ + "/" + NameOf(window);
  ASSIGN_OR_RETURN(const Bytes bytes, ReadWholeFile(files_, path, kMostBytes));
  const ByteSpan all = bytes;
  if (!all.starts_with(kMagic) || all.size() < kMagic.size() + kCrcBytes) {
    return DataLoss(
        "{}: not a window record (the list of archive files of a time window): wrong header", path);
  }
  const ByteSpan covered = all.substr(0, all.size() - kCrcBytes);
  Decoder end(all.substr(covered.size()));
  if (end.Fixed<std::uint32_t>() != Crc32c(covered)) return DataLoss("{}: damaged", path);
  ASSIGN_OR_RETURN(const Bytes lines, DecodeChunkValue(covered.substr(kMagic.size())));
  return GroupWindow::Decode(lines);
}

Status WindowRecords::Write(const ArchiveWindow& window, const GroupWindow& record) {
  Bytes bytes = Bytes(kMagic) + EncodeChunkValue(record.Encode());
  PutFixed(&bytes, Crc32c(bytes));
  return ReplaceFile(files_, directory_, NameOf(window), bytes);
}

Status WindowRecords::Remove(const ArchiveWindow& window) {
  RETURN_IF_ERROR(files_->Remove(directory_ + "/" + NameOf(window)));
  return files_->SyncDirectory(directory_);
}

}  // namespace carillon
