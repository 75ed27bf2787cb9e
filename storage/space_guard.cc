#include "storage/space_guard.h"

#include <algorithm>

#include "base/process/log.h"

namespace carillon {

SpaceGuard::SpaceGuard(FileSystem* files, std::string directory, const Rules& rules)
    : files_(files), directory_(std::move(directory)), rules_(rules) {}

std::uint64_t SpaceGuard::BallastBytes(const DiskSpace& space) const {
  if (rules_.ballast_bytes == 0) return 0;
  return std::max(std::min(rules_.ballast_bytes, space.total_bytes / 100),
                  std::min(rules_.index_bytes, space.total_bytes / 10));
}

// The free bytes below which new data is refused. The space of a released ballast is for upkeep, so
// new data waits until there is room for the ballast again.
std::uint64_t SpaceGuard::KeptBytes(const DiskSpace& space) const {
  const std::uint64_t ballast = files_->Exists(BallastPath()) ? 0 : BallastBytes(space);
  return static_cast<std::uint64_t>(static_cast<double>(space.total_bytes) * rules_.min_free) +
         ballast;
}

StatusOr<std::uint64_t> SpaceGuard::Room() const {
  ASSIGN_OR_RETURN(const DiskSpace space, files_->Space(directory_));
  const auto kept =
      static_cast<std::uint64_t>(static_cast<double>(space.total_bytes) * rules_.min_free);
  std::uint64_t usable = space.free_bytes;
  // Column files (docs/FORMATS.md) give way to events, so they must not stop a change of the ring.
  const std::string columns = directory_ + "/columns";
  for (const std::string& name : files_->List(columns).value_or(std::vector<std::string>())) {
    const auto file = files_->OpenReadable(fmt::format("{}/{}", columns, name));
    if (file.ok()) usable += (*file)->Size().value_or(0);
  }
  return usable - std::min(usable, kept);
}

StatusOr<DiskSpace> SpaceGuard::Check() {
  ASSIGN_OR_RETURN(const DiskSpace space, files_->Space(directory_));
  const std::uint64_t kept = KeptBytes(space);
  const bool full = space.free_bytes < kept;
  bytes_until_check_ = full ? 0 : (space.free_bytes - kept) / 2;  // the index grows too
  if (full != full_.exchange(full)) {
    if (full) {
      LogError("{}: {} of {} bytes are free: new data is refused until space is freed", directory_,
               space.free_bytes, space.total_bytes);
    } else {
      LogInfo("{}: there is space again: accepting new data", directory_);
    }
  }
  if (!full) PutBallast(space);
  return space;
}

void SpaceGuard::NoteWritten(std::uint64_t bytes) {
  bytes_until_check_ -= std::min(bytes_until_check_, bytes);
}

void SpaceGuard::CheckIfDue() {
  if (bytes_until_check_ == 0 && !full()) (void)Check();  // the periodic check reports an error
}

void SpaceGuard::PutBallast(const DiskSpace& space) {
  const std::string path = BallastPath();
  const std::uint64_t bytes = BallastBytes(space);
  if (bytes == 0 || files_->Exists(path) || space.free_bytes < 2 * bytes) return;
  const auto file = files_->Create(path);
  if (!file.ok()) return;
  if (const Status status = (*file)->Allocate(bytes); !status.ok()) {
    (void)files_->Remove(path);  // next Check tries again
  }
}

bool SpaceGuard::MakeRoomForIndex() {
  const auto has_room = [this] {
    const auto space = files_->Space(directory_);
    return !space.ok() || space->free_bytes > rules_.index_bytes;
  };
  if (has_room()) return true;
  HandleNoSpace();
  return has_room();
}

void SpaceGuard::HandleNoSpace() {
  full_.store(true);
  const std::string path = BallastPath();
  if (!files_->Exists(path)) return;
  const Status status = files_->Remove(path);
  LogError(
      "{}: the disk is full: {}", directory_,
      status.ok() ? "freed the reserved space, so that maintenance continues" : ToString(status));
}

}  // namespace carillon
