// What fails and may pass: a disk out of space or of descriptors, an index that RocksDB has closed
// to writes after one failure, a file that could not be opened. The disk takes no writes until
// index and log have been opened again, as at a start: the log has all that was acknowledged.
#include <algorithm>

#include "base/process/log.h"
#include "storage/disk.h"

namespace carillon {
namespace {

constexpr char kProbeName[] = "probe";
constexpr int kLongestWait = 32;       // calls of Maintain between two tries
constexpr std::size_t kMaxFreed = 32;  // segments that are asked for the space they reserved
constexpr std::size_t kFreedAtATime = 64 << 10;
constexpr int kCalmAfter = 60;  // calls of Maintain: then the next trouble is tried at once

}  // namespace

Status Disk::Trouble() const {
  const CheckedLock lock(&mutex_);
  return trouble_;
}

Status Disk::Writable() const {
  if (failed_) return Unavailable("the disk failed and is read-only");
  const Status trouble = Trouble();
  if (trouble.ok()) return OkStatus();
  return MakeStatus(trouble.code(), fmt::format("the disk is not accepting writes: {}",
                                                std::string(Message(space_.Explain(trouble)))));
}

void Disk::NoteTrouble(const Status& status) {
  if (!Trouble().ok()) return;
  const auto space = options_.files->Space(directory_.path);
  {
    const CheckedLock lock(&mutex_);
    if (!trouble_.ok()) return;
    if (space.ok()) free_then_ = space->free_bytes;
    const bool full = status.code() == StatusCode::kResourceExhausted;
    trouble_ = full ? status : Unavailable("{}", Message(status));
  }
  LogError("{}: writes are suspended until the disk is reopened: {}", directory_.path,
           ToString(status));
}

// Whether a file can be written. While not, what is open is left open: reads go on.
Status Disk::TryToWrite() {
  RETURN_IF_ERROR(CheckStillThere(options_.files, directory_));
  RETURN_IF_ERROR(ReplaceFile(options_.files, directory_.path, kProbeName, "probe"));
  RETURN_IF_ERROR(options_.files->Remove(directory_.path + "/" + kProbeName));
  ASSIGN_OR_RETURN(const DiskSpace space, options_.files->Space(directory_.path));
  if (space.free_bytes >= options_.index_bytes / 8) return OkStatus();
  return ResourceExhausted("only {} bytes are free", space.free_bytes);
}

// When not even the ballast makes room, the newest segments have some: what they reserved ahead.
void Disk::MakeRoomForIndex() {
  if (space_.MakeRoomForIndex()) return;
  const auto names = options_.files->List(directory_.segments());
  if (!names.ok()) return;
  std::size_t left = kMaxFreed;
  for (auto name = names->rbegin(); name != names->rend() && left > 0; ++name) {
    const auto id = ParseSegmentFileName(*name);
    if (!id.ok()) continue;
    FreeReservedSpace(*id);
    --left;
  }
}

// Gives the zeros at the end of a segment back to the disk. They still read as zeros. Best effort.
void Disk::FreeReservedSpace(SegmentId id) {
  const std::string path = directory_.SegmentPath(id);
  const auto file = options_.files->OpenReadable(path);
  if (!file.ok()) return;
  const std::uint64_t size = (*file)->Size().value_or(0);
  std::uint64_t from = size;  // only zeros from here on
  Bytes bytes(kFreedAtATime, '\0');
  while (from > 0) {
    const std::uint64_t at = from - std::min<std::uint64_t>(from, kFreedAtATime);
    const auto got = (*file)->ReadAt(at, from - at, bytes.data());
    if (!got.ok() || *got != from - at) return;
    const std::size_t last = ByteSpan(bytes.data(), *got).find_last_not_of('\0');
    from = at + (last == ByteSpan::npos ? 0 : last + 1);
    if (last != ByteSpan::npos) break;
  }
  if (size - from < kFreedAtATime) return;
  const auto writable = options_.files->OpenWritable(path);
  if (writable.ok()) (void)(*writable)->PunchHole(from, size - from);
}

void Disk::OpenAgainIfDue() {
  const Status trouble = Trouble();
  calm_ = trouble.ok() ? calm_ + 1 : 0;
  if (calm_ >= kCalmAfter) open_again_wait_ = 0;
  if (trouble.ok() || failed_ || index_.is_renumbering()) return;
  const auto space = options_.files->Space(directory_.path);
  const bool has_room = trouble.code() == StatusCode::kResourceExhausted && space.ok() &&
                        space->free_bytes > free_then_;
  if (space.ok()) free_then_ = space->free_bytes;
  if (!has_room && open_again_in_ > 0) {
    --open_again_in_;
    return;
  }
  open_again_in_ = open_again_wait_;
  open_again_wait_ = std::min(2 * open_again_wait_ + 1, kLongestWait);
  if (!TryToWrite().ok()) return;
  if (!index_.Open().ok()) return;  // it has been logged
  consecutive_write_failures_ = 0;
  if (Trouble().ok()) LogInfo("{}: disk reopened; accepting writes", directory_.path);
}

}  // namespace carillon
