#include "storage/segment_scanner.h"

#include <algorithm>

#include "base/checksum.h"

namespace carillon {
namespace {

constexpr std::size_t kWindowBytes = std::size_t{1} << 20;
// Without values, reads begin small and double until a value of kSkipBytes is stepped over.
constexpr std::size_t kLeastWindowBytes = 1024;
constexpr std::size_t kSkipBytes = 16 << 10;
constexpr std::size_t kHeadBytesMax = kRecordHeaderBytes + kMaxRecordKeyBytes;

}  // namespace

SegmentScanner::SegmentScanner(const ReadableFile* file, const SegmentHeader& segment,
                               std::uint64_t from, bool read_values)
    : file_(file),
      segment_(segment),
      read_values_(read_values),
      at_(from),
      ahead_(read_values ? kWindowBytes : kLeastWindowBytes) {}

SegmentScanner SegmentScanner::ForScrub(const ReadableFile* file, const SegmentHeader& segment,
                                        std::uint64_t from) {
  SegmentScanner scanner(file, segment, from, /*read_values=*/true);
  scanner.is_scrub_ = true;
  return scanner;
}

// Up to `size` bytes at `offset`, fewer only at the end of the file. Valid until the next call.
StatusOr<ByteSpan> SegmentScanner::Window(std::uint64_t offset, std::size_t size) {
  if (offset >= *file_bytes_) return ByteSpan();
  const std::uint64_t limit = std::min(offset + size, *file_bytes_);
  if (offset < window_at_ || limit > window_at_ + window_.size()) {
    const std::uint64_t unit = is_scrub_ ? kUncachedUnitBytes : 1;
    const std::uint64_t end = std::min(offset + std::max(size, ahead_), *file_bytes_);
    ahead_ = std::min(2 * ahead_, kWindowBytes);
    window_ = {};
    window_at_ = offset / unit * unit;
    const auto want = static_cast<std::size_t>((end - window_at_ + unit - 1) / unit * unit);
    if (want > buffer_.size()) buffer_ = AlignedBuffer(want + (2 * unit));
    ASSIGN_OR_RETURN(const std::size_t got, file_->ReadAt(window_at_, want, buffer_.data()));
    window_ = {buffer_.data(), got};
  }
  return window_.substr(std::min<std::uint64_t>(offset - window_at_, window_.size()), size);
}

StatusOr<std::optional<ScanItem>> SegmentScanner::ReadRecord(std::uint64_t offset) {
  ASSIGN_OR_RETURN(const ByteSpan head_bytes, Window(offset, kHeadBytesMax));
  const auto head = DecodeRecordHead(head_bytes, segment_.salt, offset);
  if (!head.ok()) {
    damage_ = Message(head.status());
    return std::optional<ScanItem>();
  }
  ScanItem item;
  item.kind = ScanItem::Kind::kRecord;
  item.offset = offset;
  item.limit = offset + head->RecordBytes();
  item.header = *head;
  item.key = Bytes(head_bytes.substr(kRecordHeaderBytes, head->key_bytes));
  if (!read_values_ && head->type == RecordType::kChunk) {
    if (head->value_bytes >= kSkipBytes) ahead_ = kLeastWindowBytes;
    if (item.limit > *file_bytes_)
      item.value_status = DataLoss("the record is truncated: value cut off");
    return std::optional(std::move(item));
  }
  const std::uint64_t value_at = offset + kRecordHeaderBytes + head->key_bytes;
  ASSIGN_OR_RETURN(const ByteSpan value, Window(value_at, head->value_bytes));
  item.is_zeros = value.find_first_not_of('\0') == ByteSpan::npos;
  if (value.size() < head->value_bytes) {
    item.value_status = DataLoss("the record is truncated: value cut off after {} of {} bytes",
                                 value.size(), head->value_bytes);
  } else if (const std::uint32_t crc = Crc32c(value); crc != head->value_crc) {
    item.value_status =
        DataLoss("damaged record: value crc {:08x}, want {:08x}", crc, head->value_crc);
    item.is_erased = item.is_zeros;
  } else if (!is_scrub_) {
    item.value = Bytes(value);
  }
  return std::optional(std::move(item));
}

StatusOr<bool> SegmentScanner::OnlyZerosFrom(std::uint64_t offset) {
  while (offset < *file_bytes_) {
    ASSIGN_OR_RETURN(const ByteSpan bytes, Window(offset, kWindowBytes));
    if (bytes.empty()) break;
    if (bytes.find_first_not_of('\0') != ByteSpan::npos) return false;
    offset += bytes.size();
  }
  return true;
}

// Nothing valid at `from`: the next valid record after it, or the end.
StatusOr<ScanItem> SegmentScanner::Resync(std::uint64_t from, const std::string& reason) {
  ScanItem item;
  item.offset = from;
  item.reason = reason;
  ASSIGN_OR_RETURN(item.clean, OnlyZerosFrom(from));
  for (std::uint64_t at = from + kRecordAlignment; !item.clean && at < *file_bytes_;
       at += kRecordAlignment) {
    ASSIGN_OR_RETURN(const ByteSpan head_bytes, Window(at, kHeadBytesMax));
    if (!BeginsLikeRecord(head_bytes)) continue;
    if (!DecodeRecordHead(head_bytes, segment_.salt, at).ok()) continue;
    item.kind = ScanItem::Kind::kDamage;
    item.limit = at;
    at_ = at;
    return item;
  }
  item.kind = ScanItem::Kind::kEnd;
  item.limit = *file_bytes_;
  return item;
}

StatusOr<ScanItem> SegmentScanner::Next() {
  if (!file_bytes_) {
    ASSIGN_OR_RETURN(file_bytes_, file_->Size());
  }
  ASSIGN_OR_RETURN(std::optional<ScanItem> record, ReadRecord(at_));
  if (!record) return Resync(at_, std::string(damage_));
  at_ = record->limit;
  return std::move(*record);
}

}  // namespace carillon
