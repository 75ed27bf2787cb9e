#include "storage/index_handle.h"

#include "base/process/log.h"

namespace carillon {
namespace {

void LogSplit(const std::string& path, std::uint32_t from_bits, std::uint32_t to_bits) {
  LogInfo("{}: splitting the stored partitions: 2^{} partitions become 2^{}", path, from_bits,
          to_bits);
}

void LogRebuild(const std::string& path, const Status& damage) {
  LogWarning("{}: index: {}: it is rebuilt from the segments", path, Message(damage));
}

}  // namespace

IndexHandle::IndexHandle(Parts parts)
    : parts_(std::move(parts)), partition_bits_(parts_.options->partition_bits) {}

Status IndexHandle::Open() {
  const ExclusiveLock lock(&mutex_);
  return Replace(/*rebuilds=*/false);
}

Status IndexHandle::Rebuild(std::uint64_t generation) {
  const ExclusiveLock lock(&mutex_);
  if (generation != generation_ || !health_.ok()) return health_;
  LogWarning("{}: the index is damaged: it is rebuilt from the segments", parts_.directory->path);
  return Replace(/*rebuilds=*/true);
}

Status IndexHandle::SetPartitionBits(std::uint32_t bits, bool has_failed) {
  const ExclusiveLock lock(&mutex_);
  if (bits == partition_bits_ && health_.ok()) return OkStatus();
  LogSplit(parts_.directory->path, partition_bits_, bits);
  const bool is_usable = health_.ok() && !has_failed;
  partition_bits_ = bits;
  is_renumbering_ = true;
  // Opening the index finishes the split too.
  Status done = is_usable ? index_->SplitPartitions(bits, parts_.options->split_batch_entries)
                          : Replace(/*rebuilds=*/false);
  if (done.code() == StatusCode::kDataLoss && is_usable) {
    LogRebuild(parts_.directory->path, done);
    done = Replace(/*rebuilds=*/true);
  }
  is_renumbering_ = !done.ok();
  if (done.ok()) return OkStatus();
  health_ = Unavailable("the partitions are being renumbered");
  return Annotate(done, parts_.directory->path);
}

Status IndexHandle::Replace(bool rebuilds) {
  ++generation_;
  is_open_ = false;
  if (rebuilds) ++rebuilds_;
  index_.reset();
  parts_.close_log();
  health_ = rebuilds ? parts_.options->indexes->Destroy(parts_.directory->index()) : OkStatus();
  if (health_.ok()) health_ = OpenFiles();
  if (health_.ok()) health_ = parts_.replay_log();
  is_open_ = health_.ok();
  if (health_.ok()) return OkStatus();
  if (health_.code() == StatusCode::kDataLoss && !rebuilds) {
    LogRebuild(parts_.directory->path, health_);
    return Replace(/*rebuilds=*/true);
  }
  Status failure = Annotate(health_, parts_.directory->path);
  parts_.on_failure(health_);
  health_ = Unavailable("{}", Message(failure));
  return failure;
}

// Also splits the partitions, if there are more of them now.
// DATA_LOSS: the index is damaged, or was made for more partitions than there are.
Status IndexHandle::OpenFiles() {
  ASSIGN_OR_RETURN(auto opened, parts_.options->indexes->Open(parts_.directory->index()));
  index_ = std::make_unique<Index>(std::move(opened));
  const IndexNumbering wanted{.bits = partition_bits_, .split = {}};
  ASSIGN_OR_RETURN(const std::optional<IndexNumbering> stored, index_->Numbering());
  if (stored) {
    if (*stored != wanted) LogSplit(parts_.directory->path, stored->bits, wanted.bits);
    return index_->SplitPartitions(wanted.bits, parts_.options->split_batch_entries);
  }
  IndexUpdate update(index_.get());
  update.PutNumbering(wanted);
  RETURN_IF_ERROR(index_->Apply(&update));
  return index_->Flush();  // so that an offline check knows how to read what a crash leaves
}

std::optional<ChunkEntry> IndexHandle::FindChunkAtOnce(const ChunkRef& ref) const {
  if (!mutex_.TryLockShared()) return std::nullopt;
  const std::optional<ChunkEntry> entry =
      health_.ok() ? index_->FindChunkAtOnce(KeyOf(ref)) : std::nullopt;
  mutex_.UnlockShared();
  return entry;
}

void IndexHandle::WhileAt(const IndexVersion& version, const std::function<void()>& work) const {
  const SharedLock lock(&mutex_);
  if (version == this->version()) work();
}

}  // namespace carillon
