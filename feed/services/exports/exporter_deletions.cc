// How an Exporter takes deleted events out of its files.
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/chunk/chunk_codec.h"
#include "base/model/epoch_set.h"
#include "feed/groups/window.h"
#include "feed/services/copy/time_text.h"
#include "feed/services/exports/expired_chunks.h"
#include "feed/services/exports/exporter.h"
#include "feed/services/exports/kept_event_set.h"

namespace carillon {
namespace {

// Each costs a request. A loss can reach back to 1970.
constexpr std::size_t kMaxSearchedWindows = 100'000;

std::set<ChunkKey> KeysOf(const TakenBatch& batch) {
  std::set<ChunkKey> keys;
  for (const ChunkInfo& chunk : batch.chunks) keys.insert(chunk.key);
  return keys;
}

// Consecutive events of a file with the same key.
struct EventRun {
  ChunkKey key;
  Bytes lines;
};

// `name`: from WindowFiles::FileName. 0: it has no number.
std::uint32_t NumberOfFile(std::string_view name) {
  name.remove_prefix(name.rfind('-') + 1);
  return static_cast<std::uint32_t>(
      ParseDecimal("file", name.substr(0, name.find('.')), UINT32_MAX).value_or(0));
}

std::string ReasonOfUndecided(const std::string& job) {
  return fmt::format(
      "deletion {} cannot be applied to events that the cluster no longer shows, which needs the "
      "permission admin, and Parquet or --with-key for a filter on the key",
      job);
}

}  // namespace

// The next version of a stored file.
struct Exporter::Rewrite {
  std::string path;
  ExportedFile entry;  // from the stored manifest file; empty: it cannot be read
  ExpiredChunks gone;
  KeptEventSet unerased;                  // of an erased file: the events that it still has
  KeptEventSet unmatched;                 // those of `candidates` that no chunk has
  std::vector<EventRun> candidates = {};  // the events that may come from `gone`
  bool is_read = false;                   // the stored file
  bool loses_events = false;
  bool keeps_deleted = false;

  bool is_erased() const { return !entry.erased_from.empty(); }
};

StatusOr<bool> Exporter::ReadStored(const std::string& path,
                                    const std::function<Status(const KeyedEvent&)>& visit) {
  const StatusOr<std::optional<Bytes>> file = destination_->Get(path, {});
  if (file.status().code() == StatusCode::kPermissionDenied) return false;
  RETURN_IF_ERROR(file.status());
  if (!file->has_value()) return false;
  const auto visit_lines = [&](ByteSpan lines) {
    Status status;
    ForEachEvent(lines, [&](std::string_view event) {
      status =
          visit({.key = {.epoch = SecondOfPlainLine(event).value_or(Epoch())}, .event = event});
      return status.ok();
    });
    return status;
  };
  const auto packing = settings_.parquet ? std::nullopt : std::optional(settings_.packing);
  const Status read = has_keys() ? ForEachExportedEvent(**file, packing, visit)
                                 : ReadEventFile(**file, settings_.packing, visit_lines);
  if (read.code() == StatusCode::kDataLoss) return false;
  RETURN_IF_ERROR(read);
  return true;
}

// Seconds that are not whole can still have all their chunks, as those that were loaded after a
// raise of the ttl. A deletion there must reach the file.
StatusOr<std::set<ChunkKey>> Exporter::FindGoneChunks(TakenBatch batch, Examine examine) {
  if (examine == Examine::kOldChunks) {
    ASSIGN_OR_RETURN(const Epoch first_whole, settings_.first_whole());
    std::erase_if(batch.chunks, [&](const ChunkInfo& one) { return one.key.epoch >= first_whole; });
  }
  std::set<ChunkKey> unread = KeysOf(batch);
  const auto note = [&](const ChunkKey& key, const Bytes& /*lines*/) {
    unread.erase(key);
    return OkStatus();
  };
  SkippedChunks skipped;
  RETURN_IF_ERROR(source_->reader()(batch, note, &skipped));
  return unread;
}

Status Exporter::ReadOldFile(Rewrite* rewrite) {
  const auto take = [&](const KeyedEvent& one) {
    if (rewrite->is_erased()) rewrite->unerased.Add(one);
    if (!has_keys() && one.key.epoch == Epoch()) rewrite->loses_events = true;
    if (!rewrite->gone.Covers(one.key)) return OkStatus();
    rewrite->unmatched.Add(one);
    std::vector<EventRun>& runs = rewrite->candidates;
    if (runs.empty() || runs.back().key != one.key) runs.push_back({.key = one.key, .lines = {}});
    runs.back().lines.append(one.event).push_back('\n');
    return OkStatus();
  };
  ASSIGN_OR_RETURN(rewrite->is_read, ReadStored(rewrite->path, take));
  if (!rewrite->is_read) {
    rewrite->candidates.clear();
    rewrite->loses_events = true;
  }
  return OkStatus();
}

// Only --with-key tells the chunk of an event. In other files, an event that no chunk of `live` has
// is from a chunk that is gone, or else is deleted.
Status Exporter::KeepOldEvents(const TakenBatch& live, Rewrite* rewrite,
                               const ExportMember::Visitor& each) {
  TakenBatch siblings = live;
  // A plain event may bring a `_second` of its own.
  std::erase_if(siblings.chunks,
                [&](const ChunkInfo& one) { return has_keys() && !rewrite->gone.Covers(one.key); });
  std::set<Epoch> mixed;  // seconds with events of both kinds
  const auto match = [&](const ChunkKey& key, const Bytes& lines) {
    if (!rewrite->unmatched.Take(key, lines).empty()) mixed.insert(key.epoch);
    return OkStatus();
  };
  SkippedChunks skipped;
  RETURN_IF_ERROR(source_->reader()(siblings, match, &skipped));
  ASSIGN_OR_RETURN(const std::vector<ListedDeletion> deletions, settings_.deletions());
  const RowDeleter deleter(deletions, rewrite->entry.read_at, has_keys());
  // Without a job, as after a Riak client's deletion, nothing tells the deleted events.
  const bool is_explained = std::ranges::any_of(
      rewrite->candidates, [&](const EventRun& run) { return deleter.Covers(run.key.epoch); });
  const bool has_job = is_explained || std::ranges::any_of(live.chunks, [&](const ChunkInfo& one) {
                         return deleter.Covers(one.key.epoch);
                       });
  for (const EventRun& run : rewrite->candidates) {
    Bytes own;
    ForEachEvent(run.lines, [&](std::string_view event) {
      if (!rewrite->unmatched.Remove({run.key, event})) return true;
      rewrite->unerased.Remove({run.key, event});
      own.append(event).push_back('\n');
      return true;
    });
    RowDeleter::Rest rest = deleter.Apply(run.key, std::move(own));
    if (rest.lines.empty()) continue;
    const bool is_in_doubt = !has_job || !rest.undecided.empty();
    if (is_in_doubt && !has_keys()) {
      rewrite->loses_events = true;
      continue;
    }
    if (is_in_doubt && mixed.contains(run.key.epoch)) {
      WarnOfKeptEvents(rewrite->path, has_job ? ReasonOfUndecided(rest.undecided)
                                              : "no job tells them from lost or expired events");
    }
    rewrite->keeps_deleted = rewrite->keeps_deleted || !rest.undecided.empty();
    RETURN_IF_ERROR(each(run.key, std::move(rest.lines)));
  }
  return OkStatus();
}

Status Exporter::ReadEvents(const TakenBatch& batch, Examine examine,
                            const ExportMember::Visitor& each, ExportedFile* file) {
  ASSIGN_OR_RETURN(const BatchId id, ParseBatchId(batch.id));
  const auto read = [&](const TakenBatch& part, const ExportMember::Visitor& visit) {
    SkippedChunks skipped;
    const Status status = source_->reader()(part, visit, &skipped);
    file->damaged = skipped.damaged;
    file->lost = std::move(skipped.lost);
    return status;
  };
  if (id.revision == 0) return read(batch, each);
  const WindowFiles names = NamesOf(batch.window.first.value());
  const std::string path = names.FileName(id.number);
  ASSIGN_OR_RETURN(const std::optional<ExportedFile> entry, files_.ReadEntry(names, path));
  ASSIGN_OR_RETURN(const std::set<ChunkKey> gone, FindGoneChunks(batch, examine));
  const KeptEventSet no_events(
      {.is_parquet = settings_.parquet.has_value(), .with_key = settings_.with_key});
  Rewrite rewrite{.path = path,
                  .entry = entry.value_or(ExportedFile()),
                  .gone = ExpiredChunks(gone, !settings_.parquet && settings_.with_key),
                  .unerased = no_events,
                  .unmatched = no_events};
  file->erased_from = rewrite.entry.erased_from;
  if (rewrite.is_erased() || !gone.empty()) RETURN_IF_ERROR(ReadOldFile(&rewrite));
  TakenBatch live = batch;
  std::erase_if(live.chunks, [&](const ChunkInfo& one) { return gone.contains(one.key); });
  if (!rewrite.candidates.empty()) RETURN_IF_ERROR(KeepOldEvents(live, &rewrite, each));
  if (rewrite.keeps_deleted) file->read_at = rewrite.entry.read_at;
  const bool loses_events = rewrite.loses_events && !gone.empty();
  if (loses_events) {
    const std::lock_guard lock(mutex_);
    warn_(fmt::format(
        "warning: {} is rewritten for a deletion, and loses its events before {}, which have "
        "expired or are lost. Readable files in Parquet or --with-key always keep them",
        path, TimeText(rewrite.gone.last_second().value() + 1)));
  }
  std::set<ChunkKey> unread = KeysOf(live);
  const auto take_live = [&](const ChunkKey& key, Bytes lines) {
    unread.erase(key);
    return each(key, rewrite.is_erased() ? rewrite.unerased.Take(key, lines) : std::move(lines));
  };
  // The group must learn of lost chunks whose events no file has, so that a refill brings them.
  RETURN_IF_ERROR(read(loses_events && rewrite.candidates.empty() ? batch : live, take_live));
  if (unread.size() > file->damaged) {
    return Unavailable("chunks of the file {} have gone while it was rewritten", path);
  }
  if (rewrite.is_erased() && !rewrite.is_read) {
    ++file->damaged;
    const std::lock_guard lock(mutex_);
    warn_(
        fmt::format("warning: {} is rewritten for a deletion, and loses its events: the old file "
                    "cannot be read, and nothing else records which events were erased",
                    path));
  }
  return OkStatus();
}

void Exporter::WarnOfKeptEvents(const std::string& path, std::string_view reason) {
  counts_.may_keep_deleted = true;
  const std::lock_guard lock(mutex_);
  if (std::exchange(last_kept_, path) == path) return;
  warn_(fmt::format("warning: {} may keep deleted events: {}. Run carillon erase on {}", path,
                    reason, destination_->place()));
}

StatusOr<bool> Exporter::HasDeletedEvents(const std::string& path, const RowDeleter& deleter,
                                          const EpochSet& seconds) {
  constexpr std::size_t kMaxRunBytes = 1 << 20;
  bool has_deleted = false;
  std::string undecided;
  EventRun run;
  const auto examine = [&] {
    if (run.lines.empty()) return;
    const auto count = std::ranges::count(run.lines, '\n');
    RowDeleter::Rest rest = deleter.Apply(run.key, std::exchange(run.lines, {}));
    has_deleted = has_deleted || std::ranges::count(rest.lines, '\n') < count;
    if (!rest.undecided.empty()) undecided = std::move(rest.undecided);
  };
  const auto take = [&](const KeyedEvent& one) {
    const std::uint64_t second = one.key.epoch.value();
    if (!seconds.Overlaps(EpochsFrom(second, second + 1))) return OkStatus();
    if (run.key != one.key || run.lines.size() > kMaxRunBytes) examine();
    run.key = one.key;
    run.lines.append(one.event).push_back('\n');
    return OkStatus();
  };
  ASSIGN_OR_RETURN(const bool is_read, ReadStored(path, take));
  examine();
  if (!undecided.empty()) WarnOfKeptEvents(path, ReasonOfUndecided(undecided));
  // A plain file would lose the events that cannot be judged.
  return is_read && has_deleted && (has_keys() || undecided.empty());
}

StatusOr<bool> Exporter::RequestRevisions(std::uint64_t window,
                                          const std::vector<ListedDeletion>& deletions,
                                          const EpochSet& unshown) {
  const WindowFiles names = NamesOf(window);
  ASSIGN_OR_RETURN(const std::vector<ExportedFile> stored, files_.StoredFiles(names));
  bool has_requested = false;
  for (const ExportedFile& file : stored) {
    const RowDeleter deleter(deletions, file.read_at, has_keys());
    if (deleter.empty()) continue;
    const std::string path = names.PathOf(file.name);
    ASSIGN_OR_RETURN(const bool has_deleted, HasDeletedEvents(path, deleter, unshown));
    if (!has_deleted) continue;
    const std::uint32_t number = NumberOfFile(file.name);
    ASSIGN_OR_RETURN(const bool is_known, number == 0 ? StatusOr<bool>(false)
                                                      : source_->RequestRevision(window, number));
    if (!is_known) WarnOfKeptEvents(path, "the export's group does not know the file");
    has_requested = has_requested || is_known;
  }
  return has_requested;
}

StatusOr<bool> Exporter::FollowDeletions(const EpochRange& range) {
  ASSIGN_OR_RETURN(const EpochSet unshown, settings_.unshown());
  if (!unshown.Overlaps(range)) return true;
  ASSIGN_OR_RETURN(std::vector<ListedDeletion> deletions, settings_.deletions());
  std::erase_if(deletions, [](const ListedDeletion& one) { return one.finished_at == 0; });
  std::set<std::string> jobs;
  std::set<std::uint64_t> windows = awaited_windows_;
  for (const ListedDeletion& one : deletions) {
    jobs.insert(one.job);
    if (followed_jobs_.contains(one.job)) continue;
    for (const EpochRange& gap : unshown.ranges()) {
      const Epoch first = std::max({gap.first, range.first, one.request.range.first});
      Epoch limit = std::min({gap.limit, range.limit, one.request.range.limit});
      for (; first < limit && windows.size() < kMaxSearchedWindows;
           limit = Epoch(settings_.group.WindowOf(limit.value() - 1))) {
        windows.insert(settings_.group.WindowOf(limit.value() - 1));
      }
      if (first < limit) WarnOfKeptEvents("an old file", "the range has too many windows");
    }
  }
  std::set<std::uint64_t> awaited;
  for (const std::uint64_t window : windows) {
    ASSIGN_OR_RETURN(const bool is_awaited, RequestRevisions(window, deletions, unshown));
    if (is_awaited) awaited.insert(window);
  }
  followed_jobs_ = std::move(jobs);
  awaited_windows_ = std::move(awaited);
  return awaited_windows_.empty();
}

}  // namespace carillon
