#include "feed/services/backup/packs.h"

#include <algorithm>
#include <deque>

#include "base/checksum.h"

namespace carillon::backup {
namespace {

constexpr std::uint64_t kMaxReadBytes = std::uint64_t{4} << 20;
constexpr std::uint64_t kMaxSkippedBytes = std::uint64_t{32} << 10;
constexpr std::size_t kMaxReadsUnderWay = 8;

// One request, for the lines from `first` up to `limit`.
struct PackRead {
  std::size_t first = 0;
  std::size_t limit = 0;
  FileRange range;
  StatusOr<std::optional<Bytes>> bytes = std::optional<Bytes>();  // once `thread` has ended
  std::unique_ptr<Environment::Thread> thread = {};
};

PackRead NextRead(std::span<const Line* const> lines, std::size_t first) {
  const Line& begin = *lines[first];
  std::uint64_t end = std::uint64_t{begin.offset} + begin.value_bytes;
  std::size_t limit = first + 1;
  for (; limit < lines.size(); ++limit) {
    const Line& line = *lines[limit];
    const std::uint64_t next_end = std::uint64_t{line.offset} + line.value_bytes;
    if (line.pack != begin.pack || line.offset < end || line.offset - end > kMaxSkippedBytes) break;
    if (next_end - begin.offset > kMaxReadBytes) break;
    end = next_end;
  }
  return {first, limit, {.offset = begin.offset, .length = end - begin.offset}};
}

// `bytes` begin at `offset` of the pack.
StatusOr<SharedBytes> ValueIn(const SharedBytes& bytes, std::uint64_t offset, const Line& line) {
  const std::uint64_t at = line.offset - offset;
  if (at + line.value_bytes > bytes.size())
    return DataLoss(
        "damaged: the pack file is too short for the chunks that its catalog file lists");
  SharedBytes value = bytes.Slice(at, line.value_bytes);
  const std::uint32_t crc = Crc32c(value.view());
  if (crc == line.value_crc) return value;
  return DataLoss("damaged at byte {}: crc {:08x}, want {:08x}", line.offset, crc, line.value_crc);
}

}  // namespace

void PackWriter::Start(const BucketHour& hour, const FileId& after) {
  (void)Await();  // nothing names that pack
  hour_ = hour;
  last_id_ = after;
  packs_.clear();
  open_.clear();
  failure_ = OkStatus();
}

Status PackWriter::Await() {
  writing_.reset();
  failure_.Update(std::exchange(write_status_, OkStatus()));
  return failure_;
}

Status PackWriter::WriteOpenPack() {
  RETURN_IF_ERROR(Await());
  if (open_.empty()) return OkStatus();
  std::swap(open_, written_);
  open_.clear();
  writing_ = repository_->environment()->Start([this, name = PackName(hour_, packs_.back().id)] {
    write_status_ = repository_->Create(name, FileContent(SharedBytes(nullptr, written_)));
  });
  return OkStatus();
}

StatusOr<PackWriter::Position> PackWriter::Append(ByteSpan value) {
  RETURN_IF_ERROR(failure_);
  if (open_.size() + value.size() > max_bytes_) RETURN_IF_ERROR(WriteOpenPack());
  if (open_.empty()) {
    last_id_ = repository_->NewId(last_id_);
    packs_.push_back({.id = last_id_});
    open_.reserve(max_bytes_);  // pages count only once they are written to
    open_ = kPackMagic;
  }
  const Position position{.pack = last_id_, .offset = static_cast<std::uint32_t>(open_.size())};
  open_ += value;
  packs_.back().bytes = static_cast<std::uint32_t>(open_.size());
  return position;
}

StatusOr<std::vector<Pack>> PackWriter::Finish() {
  RETURN_IF_ERROR(WriteOpenPack());
  RETURN_IF_ERROR(Await());
  return std::exchange(packs_, {});
}

void PackWriter::FreeMemory() {
  Start(hour_, last_id_);
  Bytes().swap(open_);
  Bytes().swap(written_);
}

Status ReadPacked(Repository* repository, const Catalog& catalog,
                  std::span<const Line* const> lines, const TakePacked& take) {
  std::deque<PackRead> reads;
  for (std::size_t next = 0; next < lines.size() || !reads.empty(); reads.pop_front()) {
    while (next < lines.size() && reads.size() < kMaxReadsUnderWay) {
      PackRead& read = reads.emplace_back(NextRead(lines, next));
      const std::string name = PackName(catalog.hour, catalog.packs[lines[next]->pack].id);
      read.thread = repository->environment()->Start(
          [&read, repository, name] { read.bytes = repository->Get(name, read.range); });
      next = read.limit;
    }
    PackRead& read = reads.front();
    read.thread.reset();
    ASSIGN_OR_RETURN(std::optional<Bytes> got, std::move(read.bytes));
    const bool is_missing = !got;
    const SharedBytes bytes(std::move(got).value_or(Bytes()));
    for (std::size_t i = read.first; i < read.limit; ++i) {
      RETURN_IF_ERROR(
          take(i, is_missing ? DataLoss("missing") : ValueIn(bytes, read.range.offset, *lines[i])));
    }
  }
  return OkStatus();
}

}  // namespace carillon::backup
