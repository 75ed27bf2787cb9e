#include <algorithm>

#include "base/check.h"
#include "base/coding.h"
#include "base/process/log.h"
#include "storage/disk.h"

namespace carillon {
namespace {

constexpr char kSuspectsName[] = "SUSPECTS";
constexpr std::uint64_t kSuspectWindowSeconds = 24 * 3600;
constexpr std::size_t kMaxSuspectBytes = 1 << 16;

}  // namespace

Disk::Disk(const StoreOptions& options, DataDirectory directory, Random* random)
    : options_(options),
      directory_(std::move(directory)),
      segments_(
          [this](SegmentId id) {
            return SegmentReader::Open(options_.files, directory_.SegmentPath(id));
          },
          options.max_open_segments),
      synced_ends_(options.files, directory_.path),
      space_(options.files, directory_.path,
             {.min_free = options.min_free,
              .ballast_bytes = options.ballast_bytes,
              .index_bytes = options.index_bytes}),
      index_({.options = &options_,
              .directory = &directory_,
              .close_log = [this] { CloseLog(); },
              .replay_log =
                  [this] {
                    index_.mutex()->AssumeHeld();
                    return Recover();
                  },
              .on_failure = [this](const Status& status) { NoteTrouble(status); }}),
      damage_(&segments_, options.clock),
      puncher_({.options = &options_, .directory = &directory_, .segments = &segments_}),
      scrubber_({.options = &options_,
                 .directory = &directory_,
                 .segments = &segments_,
                 .index = &index_,
                 .damage = &damage_,
                 .puncher = &puncher_}),
      reclaimer_({.disk = this,
                  .options = &options_,
                  .directory = &directory_,
                  .segments = &segments_,
                  .space = &space_,
                  .synced_ends = &synced_ends_,
                  .index = &index_,
                  .damage = &damage_,
                  .puncher = &puncher_,
                  .scrubber = &scrubber_}),
      flushed_at_(options.clock->Now()) {
  log_.files = options_.files;
  log_.directory = &directory_;
  log_.segments = &segments_;
  log_.random = random;
  log_.segment_bytes = options_.segment_bytes;
  log_.allocate_bytes = options_.allocate_bytes;
}

StatusOr<std::unique_ptr<Disk>> Disk::Open(const StoreOptions& options, const std::string& path,
                                           Random* random) {
  Uuid name;
  for (std::uint8_t& byte : name.bytes) byte = static_cast<std::uint8_t>(random->Next());
  ASSIGN_OR_RETURN(DataDirectory directory,
                   OpenDataDirectory(options.files, path, options.identity, name));
  auto disk = std::unique_ptr<Disk>(new Disk(options, std::move(directory), random));
  RETURN_IF_ERROR(disk->ReadSuspects());
  RETURN_IF_ERROR(disk->index_.Open());
  {
    const SharedLock lock(disk->index_.mutex());
    disk->scrubber_.Load(*disk->index_.get());
  }
  disk->CheckSpace();
  return disk;
}

// Segments whose fsync failed before, and whether that happened too often.
Status Disk::ReadSuspects() {
  const std::string path = directory_.path + "/" + kSuspectsName;
  if (!options_.files->Exists(path)) return OkStatus();
  ASSIGN_OR_RETURN(const Bytes bytes, ReadWholeFile(options_.files, path, kMaxSuspectBytes));
  Decoder decoder(bytes);
  int recent = 0;
  while (decoder.remaining() >= 16) {
    suspects_.insert(SegmentId(decoder.Fixed<std::uint64_t>()));
    const auto failed_at = decoder.Fixed<std::uint64_t>();
    // Either way: the clock may have been ahead when it was written.
    const std::uint64_t now = NowSeconds();
    const std::uint64_t apart = std::max(now, failed_at) - std::min(now, failed_at);
    recent += apart < kSuspectWindowSeconds ? 1 : 0;
  }
  if (recent < 2) return OkStatus();
  failed_ = true;
  LogError(
      "{}: {} fsyncs failed within a day: the disk is read-only until a day has passed, or {} is "
      "removed",
      directory_.path, recent, path);
  return OkStatus();
}

// A file system that looks for space no earlier than at an fsync (NFS, some quotas) is full then,
// and not broken: what the disk holds is read from it when it is opened again.
void Disk::HandleSyncFailure(const Status& status, SegmentId segment) {
  if (status.code() == StatusCode::kResourceExhausted) {
    suspects_.insert(segment);
    NoteTrouble(status);
    return space_.HandleNoSpace(status);
  }
  failed_ = true;
  const std::string path = directory_.path + "/" + kSuspectsName;
  Bytes bytes = ReadWholeFile(options_.files, path, kMaxSuspectBytes).value_or(Bytes());
  PutFixed(&bytes, segment.value());
  PutFixed(&bytes, NowSeconds());
  // Best effort: the disk that holds this file has just failed.
  (void)ReplaceFile(options_.files, directory_.path, kSuspectsName, bytes);
  options_.on_sync_failure(Annotate(status, directory_.path));
}

// What the streams have written is then read from the disk, as after a crash.
void Disk::CloseLog() {
  {
    const CheckedLock lock(&mutex_);
    trouble_ = OkStatus();
  }
  streams_.clear();
  segments_.Clear();
  reclaimer_.ForgetFileless();
  puncher_.ForgetQueued();
  MakeRoomForIndex();
}

// What the index knows of the segments before their files are looked at.
struct Disk::KnownSegments {
  std::map<SegmentId, SegmentEntry> entries;
  std::map<std::uint32_t, CoveredPosition> positions;  // by ttl class

  // The log of its class went on behind it, and the index with it.
  bool IsPassed(SegmentId id, std::uint32_t ttl_class) const {
    const auto position = positions.find(ttl_class);
    return position != positions.end() && id < position->second.segment;
  }
};

// Looks at every segment file; half-made ones go.
Status Disk::LoadSegments() {
  ASSIGN_OR_RETURN(const auto entries, index_->Segments());
  KnownSegments known;
  ASSIGN_OR_RETURN(known.positions, index_->Positions());
  ASSIGN_OR_RETURN(const auto names, options_.files->List(directory_.segments()));
  for (const SegmentEntry& entry : entries) known.entries[entry.id] = entry;
  SegmentId last{0};
  for (const auto& [ttl_class, position] : known.positions) last = std::max(last, position.segment);
  if (!entries.empty()) last = std::max(last, known.entries.rbegin()->first);
  for (const std::string& name : names) {
    if (name.ends_with(".tmp")) {
      RETURN_IF_ERROR(options_.files->Remove(directory_.segments() + "/" + name));
      continue;
    }
    const auto id = ParseSegmentFileName(name);
    if (!id.ok()) continue;  // not ours: left alone
    last = std::max(last, *id);
    RETURN_IF_ERROR(LoadSegment(*id, known));
  }
  for (const auto& [id, entry] : known.entries) {
    if (!segments_.Find(id)) RETURN_IF_ERROR(LoadLost(entry));
  }
  log_.next_segment = SegmentId(last.value() + 1);
  return LoadUnlisted(known);
}

// Finds the newest segments that have neither a file nor an entry in the index.
Status Disk::LoadUnlisted(const KnownSegments& known) {
  const std::vector<SegmentEntry> present = segments_.Entries();
  IndexUpdate update(index_.get());
  for (const auto& [ttl_class, end] : synced_ends_.Load()) {
    const SegmentEntry entry{.id = end.segment, .ttl_class = ttl_class, .summary = {}};
    log_.next_segment = std::max(log_.next_segment, SegmentId(entry.id.value() + 1));
    if (known.entries.contains(entry.id) || segments_.Find(entry.id)) continue;
    // A release without SYNCED may have removed the segment on purpose.
    const auto position = known.positions.find(ttl_class);
    const bool is_stale =
        (position != known.positions.end() && position->second.segment >= entry.id) ||
        std::ranges::any_of(present, [&entry](const SegmentEntry& other) {
          return other.ttl_class == entry.ttl_class && other.id > entry.id;
        });
    if (is_stale) {
      synced_ends_.Forget(entry.id);
      continue;
    }
    RETURN_IF_ERROR(LoadLost(entry));
    update.PutSegment(entry);
  }
  if (update.empty()) return OkStatus();
  RETURN_IF_ERROR(index_->Apply(&update));
  return index_->Flush();  // the next write replaces the evidence in SYNCED
}

// A file that cannot be opened now is neither missing nor damaged. What the index covers can wait
// until it is read; the rest of the log cannot be replayed in order without it.
Status Disk::LoadSegment(SegmentId id, const KnownSegments& known) {
  const auto found = known.entries.find(id);
  SegmentEntry entry;
  if (found != known.entries.end()) entry = found->second;
  entry.id = id;
  auto reader = SegmentReader::Open(options_.files, directory_.SegmentPath(id));
  if (!reader.ok() && IsNoSegment(reader.status())) {
    LogError("segment {} cannot be used: {}", id, ToString(reader.status()));
    segments_.AddMissing(entry);
    return OkStatus();
  }
  if (!reader.ok()) {
    const bool covered = entry.sealed && known.IsPassed(id, entry.ttl_class);
    if (!covered) return reader.status();
    LogError("segment {} cannot be opened now: {}", id, ToString(reader.status()));
    segments_.AddUnopened(entry, std::string(Message(reader.status())));
    return OkStatus();
  }
  entry.ttl_class = (*reader)->header().ttl_class;
  entry.created = (*reader)->header().created;
  const bool passed = known.IsPassed(id, entry.ttl_class);
  if (passed && found == known.entries.end()) return LoadForgotten(*reader);
  if (passed && !entry.sealed)
    return DataLoss("the index does not record segment {} as finished", id);
  segments_.Add(entry, *std::move(reader));
  return OkStatus();
}

// The index does not know a segment that it has passed. If its data have expired, the index forgot
// it on purpose and a crash came before the file was removed: retention does that. If not, the
// index never had it: no file is removed for that.
Status Disk::LoadForgotten(const std::shared_ptr<SegmentReader>& reader) {
  SegmentEntry entry;
  entry.id = reader->header().id;
  entry.ttl_class = reader->header().ttl_class;
  entry.created = reader->header().created;
  entry.sealed = true;
  SegmentScanner scanner(&reader->file(), reader->header(), kSegmentHeaderBytes, false);
  while (true) {
    ASSIGN_OR_RETURN(const ScanItem item, scanner.Next());
    if (item.kind == ScanItem::Kind::kEnd) break;
    if (item.kind == ScanItem::Kind::kDamage) continue;
    entry.summary.Add(item.header);
    entry.has_drops = entry.has_drops || item.header.Kills();
  }
  if (!HasExpired(entry.summary, NowSeconds())) {
    return DataLoss("the index does not list segment {}, which holds unexpired records", entry.id);
  }
  ASSIGN_OR_RETURN(entry.bytes, reader->file().Size());
  segments_.Add(entry, reader);
  return OkStatus();
}

// The index knows it, and there is no file. One whose data have expired was removed for its space
// before the index could say so: Expire takes its entries out.
Status Disk::LoadLost(const SegmentEntry& entry) {
  if (!entry.sealed || !HasExpired(entry.summary, NowSeconds())) {
    LogError("{}: segment {} is missing", directory_.path, entry.id);
    segments_.AddMissing(entry);
    return OkStatus();
  }
  if (!IsEmptied(entry)) {
    reclaimer_.NoteFileless(entry);
    return OkStatus();
  }
  IndexUpdate update(index_.get());
  update.DeleteSegment(entry.id);
  return index_->Apply(&update);
}

namespace {

// Only when all is replayed: a record of deleted events has a hole, which a later record explains.
void LogDamage(const std::vector<QuarantineEntry>& damage) {
  constexpr std::size_t kMostLines = 100;
  for (std::size_t i = 0; i < std::min(damage.size(), kMostLines); ++i) {
    const QuarantineEntry& entry = damage[i];
    LogWarning("segment {} at {}: {} bytes are damaged: {}", entry.segment, entry.offset,
               entry.limit - entry.offset, entry.reason);
  }
  if (damage.size() > kMostLines)
    LogWarning("{} more places are damaged in the segments, and are not logged individually",
               damage.size() - kMostLines);
}

}  // namespace

Status Disk::Recover() {
  RETURN_IF_ERROR(LoadSegments());
  ASSIGN_OR_RETURN(const auto positions, index_->Positions());
  std::map<std::uint32_t, std::vector<SegmentEntry>> by_class;
  for (const SegmentEntry& entry : segments_.Entries()) {
    by_class[entry.ttl_class].push_back(entry);
  }
  if (positions.empty() && !by_class.empty()) {
    LogInfo("{}: the index is empty: it is built from all segments", directory_.path);
  }
  for (const auto& [ttl_class, position] : positions) {
    log_.next_sequence = std::max(log_.next_sequence, position.next_sequence);
  }
  // A line that was dropped from one class may have been committed again in an earlier class. The
  // old entry must be gone before that commit is replayed, or the drop would take the only one.
  std::map<std::uint32_t, Replayer> replayers;
  for (const auto& [ttl_class, segments] : by_class) {
    replayers.try_emplace(ttl_class, index_.get(), index_.partition_bits(), &segments_,
                          NowSeconds());
    if (replayers.size() == 1 || !positions.contains(ttl_class)) continue;
    RETURN_IF_ERROR(ReplayDrops(segments, positions.at(ttl_class), &replayers.at(ttl_class)));
  }
  for (const auto& [ttl_class, segments] : by_class) {
    const auto position = positions.find(ttl_class);
    RETURN_IF_ERROR(
        RecoverStream(ttl_class, segments,
                      position == positions.end() ? std::nullopt : std::optional(position->second),
                      &replayers.at(ttl_class)));
  }
  ASSIGN_OR_RETURN(auto damage, index_->Quarantine());
  damage_.Load(damage);
  std::erase_if(damage, [](const QuarantineEntry& one) { return one.reason.starts_with(kEnded); });
  LogDamage(damage);
  return OkStatus();
}

Status Disk::ReplayDrops(const std::vector<SegmentEntry>& segments, const CoveredPosition& covered,
                         Replayer* replayer) {
  for (const SegmentEntry& entry : segments) {
    if (entry.id < covered.segment) continue;
    ASSIGN_OR_RETURN(const auto reader, segments_.Open(entry.id));
    if (entry.id == segments.back().id || suspects_.contains(entry.id)) reader->file().DropCache();
    RETURN_IF_ERROR(replayer->ReplayDrops(
        *reader, entry.id == covered.segment ? covered.offset : kSegmentHeaderBytes));
  }
  return OkStatus();
}

Status Disk::RecoverStream(std::uint32_t ttl_class, const std::vector<SegmentEntry>& segments,
                           const std::optional<CoveredPosition>& covered, Replayer* replayer) {
  for (const SegmentEntry& entry : segments) {
    if (covered && entry.id < covered->segment) continue;
    const bool last = entry.id == segments.back().id;
    RETURN_IF_ERROR(ReplaySegment(entry, last, covered, replayer));
  }
  LogStream* stream = StreamOf(ttl_class);
  IndexUpdate update(index_.get());
  RegisterSegments(&update);
  if (const auto position = stream->position()) update.PutPosition(ttl_class, *position);
  RETURN_IF_ERROR(index_->Apply(&update));
  // What a crash kept a drop from. The drops are on disk for good: ResumeStream has synced them.
  if (Writable().ok()) puncher_.Punch(replayer->TakeDropped());
  return OkStatus();
}

Status Disk::ReplaySegment(const SegmentEntry& entry, bool last,
                           const std::optional<CoveredPosition>& covered, Replayer* replayer) {
  ASSIGN_OR_RETURN(const auto reader, segments_.Open(entry.id));
  const bool begun = covered && covered->segment == entry.id;
  const std::uint64_t from = begun ? covered->offset : kSegmentHeaderBytes;
  if (entry.sealed && begun && from >= entry.bytes) return OkStatus();
  // What memory holds of it may not be what the disk holds: read the disk.
  if (last || suspects_.contains(entry.id)) reader->file().DropCache();
  ASSIGN_OR_RETURN(SegmentReplay replay,
                   replayer->Replay(*reader, from, begun ? from : 0, /*read_values=*/last));
  RETURN_IF_ERROR(QuarantineLost(entry, &replay));
  RETURN_IF_ERROR(QuarantineCut(entry, &replay));
  recovered_ += replay.records;
  log_.next_sequence = std::max(log_.next_sequence, replay.next_sequence);
  SegmentEntry updated = entry;
  updated.summary = replay.summary;
  if (begun) updated.summary.Merge(entry.summary);  // of what is before `from`
  ASSIGN_OR_RETURN(updated.bytes, reader->file().Size());
  // Given up once, given up for good: a quarantined stretch may lie where an append would go.
  updated.sealed = entry.sealed || replay.sealed || !last;
  updated.has_drops = replay.has_drops || (begun && entry.has_drops);
  if (replay.torn) {
    ++torn_;
    LogWarning("segment {}: a torn tail of {} bytes after {} is cut off", entry.id,
               updated.bytes - replay.valid_bytes, replay.valid_bytes);
  }
  if (replay.sealed) {
    segments_.Update(updated);
    IndexUpdate update(index_.get());
    update.PutSegment(updated);
    return index_->Apply(&update);
  }
  return ResumeStream(std::move(updated), replay);
}

// With `sync = os | interval` the index may know records that a crash of the machine took from the
// log. Their entries stay, as damage: so a read says DATA_LOSS, and the same chunk can be put
// again.
Status Disk::QuarantineLost(const SegmentEntry& known, SegmentReplay* replay) {
  if (known.sealed || known.bytes <= replay->valid_bytes) return OkStatus();
  replay->damaged = true;
  replay->torn = false;
  QuarantineEntry lost;
  lost.segment = known.id;
  lost.offset = replay->valid_bytes;
  lost.limit = known.bytes;
  lost.reason = "never synced, and taken by a crash";
  LogWarning("segment {} at {}: {} bytes that were never synced were lost in a crash", lost.segment,
             lost.offset, lost.limit - lost.offset);
  IndexUpdate update(index_.get());
  update.PutQuarantine(lost);
  return index_->Apply(&update);
}

// Records that were synced, and that neither the file nor the index has, are no torn tail.
Status Disk::QuarantineCut(const SegmentEntry& known, SegmentReplay* replay) {
  QuarantineEntry cut;
  cut.segment = known.id;
  cut.offset = std::max(known.bytes, replay->valid_bytes);
  cut.limit = synced_ends_.BytesOf(known.id);
  if (known.sealed || cut.limit <= cut.offset) return OkStatus();
  cut.reason = fmt::format("{}{}", kNotIndexed, kCutOff);
  replay->damaged = true;
  replay->torn = false;
  IndexUpdate update(index_.get());
  update.PutQuarantine(cut);
  RETURN_IF_ERROR(index_->Apply(&update));
  return index_->Flush();  // the next write replaces the evidence in SYNCED
}

// Makes what was found durable, cuts off what is torn, and goes on with the segment if it is the
// last of its stream and whole. A disk that takes no writes is only read: to try it at every start
// would be to fail at every start. A later one, of a disk that does, does all that.
Status Disk::ResumeStream(SegmentEntry entry, const SegmentReplay& replay) {
  if (!Writable().ok()) {
    segments_.Update(entry);
    return OkStatus();
  }
  auto file = PrepareToAppend(entry, replay);
  if (!file.ok()) {
    if (!failed_) NoteTrouble(file.status());
    segments_.Update(entry);
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const auto reader, segments_.Open(entry.id));
  ASSIGN_OR_RETURN(entry.bytes, reader->file().Size());
  const bool whole = !replay.damaged && !entry.sealed && !suspects_.contains(entry.id);
  entry.sealed = !whole;
  segments_.Update(entry);
  IndexUpdate update(index_.get());
  update.PutSegment(entry);
  RETURN_IF_ERROR(index_->Apply(&update));
  if (whole) {
    StreamOf(entry.ttl_class)
        ->Resume(entry, *std::move(file), reader->header().salt, replay.valid_bytes);
  }
  return OkStatus();
}

StatusOr<std::unique_ptr<WritableFile>> Disk::PrepareToAppend(const SegmentEntry& entry,
                                                              const SegmentReplay& replay) {
  ASSIGN_OR_RETURN(auto file, options_.files->OpenWritable(directory_.SegmentPath(entry.id)));
  // A torn tail goes also behind damage or holes: the scrub would take it for damage.
  if (!replay.damaged || replay.torn) RETURN_IF_ERROR(file->Truncate(replay.valid_bytes));
  if (const Status status = file->Sync(); !status.ok()) {
    HandleSyncFailure(status, entry.id);
    return status;
  }
  return file;
}

Status Disk::SetPartitionBits(std::uint32_t bits) {
  const std::lock_guard writing(write_mutex_);
  return index_.SetPartitionBits(bits, /*has_failed=*/!Trouble().ok());
}

}  // namespace carillon
