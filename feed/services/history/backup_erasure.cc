#include "feed/services/history/backup_erasure.h"

#include <algorithm>

#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "feed/alerts/erased_rows.h"
#include "feed/services/backup/check.h"
#include "feed/services/backup/prune.h"
#include "feed/services/backup/restore_source.h"
#include "feed/services/history/saved_derivations.h"

namespace carillon {
namespace {

using backup::Line;

// One run over one hour.
class HourErasure {
 public:
  HourErasure(backup::Repository* repository, const BackupErasure& erasure,
              const backup::SavedBucket& bucket, const Derivation& derived, Epoch first_whole,
              std::uint64_t hour, EventEraser* eraser, bool erases)
      : repository_(repository),
        erasure_(erasure),
        bucket_(bucket),
        derived_(derived),
        first_whole_(first_whole),
        hour_{bucket.life, hour},
        eraser_(eraser),
        erases_(erases),
        now_(repository->Now()),
        source_(repository, bucket.life),
        packs_(repository),
        replaced_(hour_) {}

  Status Run() {
    ASSIGN_OR_RETURN(const backup::LoadedHour* const loaded, source_.Open(hour_.hour));
    for (const backup::Damage& damage : loaded->damage) Fail(ToString(damage));
    RETURN_IF_ERROR(ExamineChunks(*loaded));
    RETURN_IF_ERROR(ExamineLeftovers(*loaded));
    if (!erases_) return OkStatus();
    if (replaced_.lines() > 0) {
      ASSIGN_OR_RETURN(const std::vector<backup::Pack> packs, packs_.Finish());
      for (const backup::Pack& pack : packs) replaced_.AddPack(pack);
      RETURN_IF_ERROR(eraser_->CheckTurn());
      RETURN_IF_ERROR(repository_->WriteCatalog(repository_->NewId(*loaded->files.files.rbegin()),
                                                std::move(replaced_).Finish(), ""));
    }
    source_.Close();
    packs_.FreeMemory();
    ASSIGN_OR_RETURN(const backup::Pruned pruned, PruneOneHour(repository_, hour_, Rules()));
    if (pruned.damage.empty()) return OkStatus();
    return DataLoss(
        "erased events remain in the backup's old pack files until carillon backup prune --damaged "
        "gives up the damaged file {}",
        pruned.damage.front().file);
  }

 private:
  // Deletions of other events can still be undone.
  backup::PruneRules Rules() const { return {.now = now_, .keep_deleted = now_}; }

  void Fail(const std::string& text) {
    std::vector<std::string>& failures = eraser_->tally()->failures;
    if (failures.empty() || failures.back() != text) failures.push_back(text);
  }

  Status ExamineChunks(const backup::LoadedHour& loaded) {
    const backup::Catalog& catalog = loaded.catalog;
    std::vector<const Line*> lines;
    std::vector<ChunkInfo> chunks;
    for (const Line& line : catalog.lines) {
      if (!line.has_value()) continue;
      const ChunkKey key = catalog.KeyOf(line);
      if (derived_.Has(key) && (line.removed_at != 0 || bucket_.removed_at != 0)) {
        eraser_->tally()->has_work = true;
        if (erases_) Drop(key, line);
      } else if (derived_.IsAlertRow(key) ||
                 (bucket_.life.name == erasure_.bucket && !backup::IsViewPiece(key))) {
        lines.push_back(&line);
        chunks.push_back(catalog.InfoOf(line));
      }
    }
    packs_.Start(hour_,
                 loaded.named_packs.empty() ? backup::FileId() : *loaded.named_packs.rbegin());
    RETURN_IF_ERROR(source_.ReadEvents(chunks, [&](std::size_t i, const StatusOr<Bytes>& events) {
      if (events.ok()) return ExamineChunk(chunks[i].key, *lines[i], *events);
      Fail(fmt::format("cannot read events of {}: {}", DirectoryOf(backup::kPacksRoot, hour_),
                       Message(events.status())));
      return OkStatus();
    }));
    if (keeps_dictionary_) eraser_->tally()->hours_with_dictionaries += 1;
    return OkStatus();
  }

  bool MayBeInCluster(const ChunkKey& key, const Line& line) const {
    return bucket_.removed_at == 0 && line.removed_at == 0 && key.epoch >= first_whole_;
  }

  void Drop(const ChunkKey& key, Line line) {
    line.removed_at = line.saved_at;  // so that a restore as of no time looks for it
    line.value_bytes = line.value_crc = 0;
    replaced_.Add(key, line, std::nullopt);
  }

  // A saved chunk can only lose lines, so a row goes also if only its sample must.
  StatusOr<std::vector<bool>> Match(const ChunkKey& key,
                                    const std::vector<std::string_view>& events) {
    if (!derived_.IsAlertRow(key)) return eraser_->Match(key, events);
    if (!alert_rows_) {
      alert_rows_.emplace(erasure_.where, erasure_.now, erasure_.range);
      for (const Alert& alert : derived_.alerts) alert_rows_->AddAlert(alert);
    }
    std::vector<bool> is_match;
    is_match.reserve(events.size());
    for (const std::string_view event : events) {
      is_match.push_back(alert_rows_->CleanHistoryEvent(key.subtype, event) != event);
    }
    return is_match;
  }

  Status ExamineChunk(const ChunkKey& key, Line line, ByteSpan lines) {
    std::vector<std::string_view> events;
    ForEachEvent(lines, [&](std::string_view event) {
      events.push_back(event);
      return true;
    });
    ASSIGN_OR_RETURN(const std::vector<bool> is_match, Match(key, events));
    const auto matches =
        static_cast<std::uint64_t>(std::count(is_match.begin(), is_match.end(), true));
    if (matches == 0 && line.dictionary == 0) return OkStatus();
    if (matches == 0 && (!erasure_.drops_dictionaries || MayBeInCluster(key, line))) {
      keeps_dictionary_ = true;
      return OkStatus();
    }
    eraser_->tally()->has_work = true;
    if (!erases_) return OkStatus();
    if (matches == events.size()) {
      Drop(key, line);
      return OkStatus();
    }
    Bytes kept;
    for (std::size_t i = 0; i < events.size(); ++i) {
      if (!is_match[i]) kept.append(events[i]).push_back('\n');
    }
    const Bytes value = EncodeChunkValue(kept);
    ASSIGN_OR_RETURN(const backup::PackWriter::Position position, packs_.Append(value));
    // raw_bytes stays, as that of a remainder does: a restore finds a chunk's successors by it.
    line.events -= std::min(line.events, matches);
    line.value_bytes = static_cast<std::uint32_t>(value.size());
    line.value_crc = Crc32c(value);
    line.dictionary = 0;
    line.offset = position.offset;
    replaced_.Add(key, line, position.pack);
    return OkStatus();
  }

  // Bytes that no line names cannot be examined. A killed erasure, prune, or pass leaves them.
  Status ExamineLeftovers(const backup::LoadedHour& loaded) {
    ASSIGN_OR_RETURN(const auto stored, repository_->ListPacks(hour_));
    backup::Catalog catalog = loaded.catalog;
    const std::size_t unneeded = UnneededPacks(catalog, loaded.named_packs, stored, Rules()).size();
    ErasureTally* const tally = eraser_->tally();
    tally->has_work = tally->has_work || unneeded > 0 || !PacksWithWaste(catalog).empty() ||
                      loaded.named_packs.size() > catalog.packs.size() ||
                      DropValues(Rules(), {}, &catalog).has_changed;
    tally->unfinished_packs +=
        stored.size() - std::min(stored.size(), unneeded + catalog.packs.size());
    return OkStatus();
  }

  backup::Repository* const repository_;
  const BackupErasure& erasure_;
  const backup::SavedBucket& bucket_;
  const Derivation& derived_;
  const Epoch first_whole_;  // of the bucket in its cluster
  const backup::BucketHour hour_;
  EventEraser* const eraser_;
  const bool erases_;
  const std::uint64_t now_;
  backup::RestoreSource source_;
  backup::PackWriter packs_;
  backup::CatalogBuilder replaced_;
  std::optional<ErasedRows> alert_rows_;
  bool keeps_dictionary_ = false;
};

}  // namespace

StatusOr<std::vector<ErasurePart>> PartsOfBackup(backup::Repository* repository,
                                                 const BackupErasure& erasure) {
  ASSIGN_OR_RETURN(const auto found, repository->FindState());
  const backup::SavedState state = found ? found->second : backup::SavedState();
  ASSIGN_OR_RETURN(const auto buckets, state.BucketsWithEvents(erasure.bucket));
  ASSIGN_OR_RETURN(const backup::CheckedStates states, backup::CheckStates(repository));
  if (std::ranges::any_of(buckets, &backup::SavedBucket::is_system)) {
    return InvalidArgument("bucket {} holds no events: it is a system bucket", erasure.bucket);
  }
  std::vector<ErasurePart> parts;
  auto found_derived = FindSavedDerivations(repository, state, erasure.bucket);
  if (!found_derived.ok()) {  // the events are erased all the same
    const Status error = Annotate(found_derived.status(), "rows of views and results of hooks");
    parts.push_back({"", [error](EventEraser* /*eraser*/, bool /*erases*/) { return error; }});
    found_derived.emplace();
  }
  found_derived->try_emplace(erasure.bucket);
  for (const backup::SavedBucket& bucket : state.buckets) {
    if (!bucket.has_events || !found_derived->contains(bucket.life.name)) continue;
    const Derivation derived = found_derived->at(bucket.life.name);
    const Epoch whole = states.EdgesOf(bucket.life, repository->Now()).whole;
    // A view stores the rows of a day in its first hour.
    const std::uint64_t first = erasure.range.first.value();
    const Epoch from(derived.is_view ? first / kDaySeconds * kDaySeconds : first);
    ASSIGN_OR_RETURN(const auto hours, repository->ListHoursWithFiles(bucket.life));
    for (const std::uint64_t hour : hours) {
      const EpochRange seconds = EpochsOfHour(hour);
      if (seconds.limit <= from || seconds.first >= erasure.range.limit) continue;
      const auto run = [=](EventEraser* eraser, bool erases) {
        return HourErasure(repository, erasure, bucket, derived, whole, hour, eraser, erases).Run();
      };
      parts.push_back(
          {DirectoryOf(backup::kPacksRoot, backup::BucketHour{bucket.life, hour}), run});
    }
  }
  return parts;
}

}  // namespace carillon
