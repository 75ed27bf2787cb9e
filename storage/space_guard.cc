#include "storage/space_guard.h"

#include <algorithm>
#include <utility>

#include "base/process/log.h"
#include "base/text/units.h"
#include "storage/retention.h"

namespace carillon {
namespace {

// The index and the log need several new files to go on.
constexpr std::uint64_t kMinFreeInodes = 16;
constexpr std::uint64_t kMaxProbeBytes = std::uint64_t{1} << 20;

bool LacksInodes(const DiskSpace& space) {
  return space.free_inodes.value_or(kMinFreeInodes) < kMinFreeInodes;
}

std::string BallastPath(const std::string& directory) {
  return directory + "/ballast";
}

std::uint64_t BallastBytes(const SpaceGuard::Rules& rules, const DiskSpace& space) {
  if (rules.ballast_bytes == 0) return 0;
  return std::max(std::min(rules.ballast_bytes, space.total_bytes / 100),
                  std::min(rules.index_bytes, space.total_bytes / 10));
}

}  // namespace

SpaceGuard::SpaceGuard(FileSystem* files, std::string directory, const Rules& rules)
    : files_(files), directory_(std::move(directory)), rules_(rules) {}

std::uint64_t SpaceGuard::KeptBytes(FileSystem* files, const std::string& directory,
                                    const Rules& rules, const DiskSpace& space) {
  return ShareOf(space, rules.min_free) +
         (files->Exists(BallastPath(directory)) ? 0 : BallastBytes(rules, space));
}

std::uint64_t SpaceGuard::Reserve(const DiskSpace& space) const {
  return files_->Exists(BallastPath(directory_)) ? BallastBytes(rules_, space) : 0;
}

StatusOr<std::uint64_t> SpaceGuard::Room() const {
  ASSIGN_OR_RETURN(const DiskSpace space, files_->Space(directory_));
  const auto kept = ShareOf(space, rules_.min_free);
  std::uint64_t usable = space.free_bytes;
  // Column files (docs/FORMATS.md) give way to events, so they must not stop a change of the ring.
  const std::string columns = directory_ + "/columns";
  for (const std::string& name : files_->List(columns).value_or(std::vector<std::string>())) {
    const auto file = files_->OpenReadable(fmt::format("{}/{}", columns, name));
    if (file.ok()) usable += (*file)->Size().value_or(0);
  }
  return usable - std::min(usable, kept);
}

// A quota must have room for a released ballast, too.
std::uint64_t SpaceGuard::ProbeBytes(const DiskSpace& space) const {
  return std::min(kMaxProbeBytes, space.total_bytes / 64) + BallastBytes(rules_, space) -
         Reserve(space);
}

Status SpaceGuard::Probe(const DiskSpace& space) {
  const std::string path = directory_ + "/probe";
  (void)files_->Remove(path);  // a crash may have left one
  ASSIGN_OR_RETURN(const auto file, files_->Create(path));
  Status status = file->Allocate(ProbeBytes(space));
  if (status.ok()) status = file->Sync();
  (void)files_->Remove(path);  // or the next probe does
  return status;
}

SpaceGuard::Diagnosis SpaceGuard::Diagnose(const DiskSpace& space, const Status& error) const {
  if (!error.ok() && LacksInodes(space)) {
    return {.shortage = DiskShortage::kInodes, .cause = "its file system has no free inodes"};
  }
  if (space.free_bytes < ShareOf(space, rules_.min_free)) {
    return {.shortage = DiskShortage::kBytes,
            .cause = fmt::format("less than {:g} % is free", rules_.min_free * 100)};
  }
  if (space.free_bytes < KeptBytes(space)) {
    return {.shortage = DiskShortage::kBytes,
            .cause = fmt::format("it must keep {:g} % free, and {} for maintenance (ballast_mib)",
                                 rules_.min_free * 100, FormatBytes(BallastBytes(rules_, space)))};
  }
  if (error.ok()) return {};
  if (space.free_bytes <= ProbeBytes(space)) {
    return {.shortage = DiskShortage::kBytes,
            .cause = fmt::format("only {} are free", FormatBytes(space.free_bytes))};
  }
  return {.shortage = DiskShortage::kQuota,
          .cause = fmt::format("its file system refuses writes although it reports free space, as "
                               "a quota does ({})",
                               Message(error))};
}

void SpaceGuard::Publish(Diagnosis diagnosis, const DiskSpace& space) {
  const CheckedLock lock(&mutex_);
  cause_ = std::move(diagnosis.cause);
  if (shortage_.exchange(diagnosis.shortage) == diagnosis.shortage) return;
  if (diagnosis.shortage == DiskShortage::kNone) {
    LogInfo("{}: there is space again: accepting new data", directory_);
  } else if (diagnosis.shortage == DiskShortage::kBytes) {
    LogError("{}: {} of {} bytes are free: new data is refused until space is freed", directory_,
             space.free_bytes, space.total_bytes);
  } else {
    LogError("{}: new data is refused: {}", directory_, cause_);
  }
}

std::string SpaceGuard::Cause() const {
  const CheckedLock lock(&mutex_);
  return cause_;
}

Status SpaceGuard::Explain(const Status& error) const {
  if (error.code() != StatusCode::kResourceExhausted || shortage() != DiskShortage::kInodes)
    return error;
  return Annotate(error, "the disk is full: " + Cause());
}

StatusOr<DiskSpace> SpaceGuard::Check() {
  ASSIGN_OR_RETURN(const DiskSpace space, files_->Space(directory_));
  const std::uint64_t kept = KeptBytes(space);
  const std::uint64_t reserve = ShareOf(space, rules_.min_free) / 2;
  DiskSpace after_merge = space;
  after_merge.free_bytes += std::min(copied_bytes_.load(), reserve);
  const bool is_low = after_merge.free_bytes < kept;
  Status error;
  if (has_failed_ && LacksInodes(space)) {
    error = ResourceExhausted("no inodes");
  } else if (has_failed_ && !is_low) {
    const Status probed = Probe(space);
    // The next write finds and reports a failure of another kind.
    if (probed.code() == StatusCode::kResourceExhausted) error = probed;
    has_failed_ = !error.ok();
  }
  Publish(Diagnose(error.ok() ? after_merge : space, error), space);
  const std::uint64_t limit = is_low ? kept - reserve : kept;
  const std::uint64_t usable = is_low ? space.free_bytes : after_merge.free_bytes;
  has_reserve_ = is_low && error.ok() && usable > limit;
  // The index grows too.
  bytes_until_check_ = (usable - std::min(usable, limit)) / 2;
  if (!full()) PutBallast(space);
  return space;
}

void SpaceGuard::NoteWritten(std::uint64_t bytes) {
  bytes_until_check_ -= std::min(bytes_until_check_, bytes);
}

void SpaceGuard::CheckIfDue() {
  if (bytes_until_check_ > 0 || (full() && !has_reserve())) return;
  (void)Check();  // the periodic check reports an error
}

void SpaceGuard::PutBallast(const DiskSpace& space) {
  const std::string path = BallastPath(directory_);
  const std::uint64_t bytes = BallastBytes(rules_, space);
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
  ReleaseBallast();
  return has_room();
}

void SpaceGuard::HandleNoSpace(const Status& error) {
  const DiskSpace space = files_->Space(directory_).value_or(DiskSpace());
  has_failed_ = true;
  has_reserve_ = false;
  Publish(Diagnose(space, error), space);
  ReleaseBallast();
}

void SpaceGuard::ReleaseBallast() {
  const std::string path = BallastPath(directory_);
  if (!files_->Exists(path)) return;
  const Status status = files_->Remove(path);
  LogError(
      "{}: the disk is full: {}", directory_,
      status.ok() ? "freed the reserved space, so that maintenance continues" : ToString(status));
}

}  // namespace carillon
