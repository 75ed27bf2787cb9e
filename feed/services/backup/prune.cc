#include "feed/services/backup/prune.h"

#include <algorithm>

#include "feed/services/backup/gaps.h"
#include "feed/services/backup/packs.h"

namespace carillon::backup {
namespace {

class Pruner {
 public:
  Pruner(Repository* repository, const PruneOptions& options)
      : repository_(repository), options_(options), packs_(repository) {}

  Status Run() {
    RETURN_IF_ERROR(repository_->ReadIdentity().status());
    ASSIGN_OR_RETURN(const CheckedStates states, PruneStates());
    ASSIGN_OR_RETURN(const auto buckets, states.newest.BucketsWithEvents(options_.only_bucket));
    for (const SavedBucket& bucket : buckets) {
      const Epoch stored = states.EdgesOf(bucket.life, rules().now).stored;
      ASSIGN_OR_RETURN(const auto hours, repository_->ListHoursWithFiles(bucket.life));
      for (const std::uint64_t hour : hours) {
        RETURN_IF_ERROR(options_.progress(0));
        RETURN_IF_ERROR(IsHourExpired(bucket, stored, hour, rules())
                            ? RemoveHour({bucket.life, hour})
                            : PruneHour({bucket.life, hour}));
      }
      RETURN_IF_ERROR(PruneGaps(bucket, stored));
    }
    if (options_.is_dry_run) return OkStatus();
    return repository_->RemoveLeftovers(rules().now + 1 -
                                        std::min(rules().now, rules().keep_unfinished));
  }

  // Damage is given up only when a second read confirms it: a proxy may garble one answer.
  Status PruneHour(const BucketHour& which, bool is_second_read = false) {
    ASSIGN_OR_RETURN(LoadedHour hour, repository_->LoadHour(which));
    Catalog& catalog = hour.catalog;
    ASSIGN_OR_RETURN(const CheckedLines checked,
                     CheckLines(repository_, catalog, LinesWithValues(catalog),
                                options_.drops_damage, options_.progress));
    std::ranges::copy(checked.damage, std::back_inserter(hour.damage));
    const bool is_damaged = !hour.damage.empty();
    if (is_damaged && options_.drops_damage && !is_second_read) {
      hour = {};
      return PruneHour(which, /*is_second_read=*/true);
    }
    std::ranges::copy(hour.damage, std::back_inserter(pruned_.damage));
    if (is_damaged && !options_.drops_damage) return OkStatus();

    const DroppedValues dropped = DropValues(rules(), checked.lost, &catalog);
    std::set<std::uint32_t> wasteful = PacksWithWaste(catalog);
    for (std::uint32_t pack = 0; pack < catalog.packs.size(); ++pack) {
      const std::string name = PackName(which, catalog.packs[pack].id);
      if (std::ranges::count(checked.damage, name, &Damage::file) > 0) wasteful.insert(pack);
    }
    if (is_damaged || dropped.has_changed || !wasteful.empty() ||
        hour.named_packs.size() > catalog.packs.size() ||
        IsWorthMerging(which.hour, hour.files.files, rules())) {
      const Status status = Rewrite(&hour, wasteful, is_damaged ? Bytes() : hour.files.Token());
      if (status.code() == StatusCode::kDataLoss) return OkStatus();  // it is in `damage`
      RETURN_IF_ERROR(status);
      pruned_.dropped.deleted_chunks += dropped.deleted_chunks;
      pruned_.dropped.deleted_events += dropped.deleted_events;
      pruned_.dropped.lost_chunks += dropped.lost_chunks;
      pruned_.dropped.lost_events += dropped.lost_events;
      return OkStatus();
    }
    return RemoveUnneededPacks(hour);
  }

  // The receipts go last here, so that a half-removed hour is never taken for a whole one.
  Status RemoveHour(const BucketHour& hour) {
    const std::string catalogs = DirectoryOf(kCatalogsRoot, hour);
    std::vector<std::pair<std::string, std::uint64_t>> files;
    RETURN_IF_ERROR(repository_->ForEachFile(catalogs, [&](const ParsedName& name, std::uint64_t) {
      files.emplace_back(CatalogName(hour, name.id), 0);
    }));
    ASSIGN_OR_RETURN(const auto packs, repository_->ListPacks(hour));
    for (const auto& [id, bytes] : packs) files.emplace_back(PackName(hour, id), bytes);
    RETURN_IF_ERROR(repository_->ForEachFile(
        kReceiptsRoot + catalogs, [&](const ParsedName& name, std::uint64_t) {
          files.emplace_back(ReceiptName(CatalogName(hour, name.id), name.token), 0);
        }));
    for (const auto& [name, bytes] : files) RETURN_IF_ERROR(Remove(name, bytes));
    pruned_.expired_hours += files.empty() ? 0 : 1;
    return OkStatus();
  }

  const Pruned& pruned() const { return pruned_; }

 private:
  const PruneRules& rules() const { return options_.rules; }

  Status Remove(const std::string& name, std::uint64_t bytes = 0) {
    const Status status = options_.is_dry_run ? OkStatus() : repository_->Remove(name);
    if (status.code() == StatusCode::kPermissionDenied ||
        status.code() == StatusCode::kFailedPrecondition) {
      pruned_.refusal = status;
    }
    RETURN_IF_ERROR(status);
    pruned_.keeps_versions = repository_->KeepsVersions();
    pruned_.removed_files += 1;
    pruned_.removed_bytes += bytes;
    return OkStatus();
  }

  // A gap goes with its hours. Only the newest intact file stays.
  Status PruneGaps(const SavedBucket& bucket, Epoch stored) {
    ASSIGN_OR_RETURN(FoundGaps found, ReadGaps(repository_, bucket.life));
    for (const auto& [id, damage] : found.damage) pruned_.damage.push_back(damage);
    if (!found.damage.empty() && !options_.drops_damage) return OkStatus();
    SavedGaps kept = found.gaps;
    for (const EpochSet* const set : {&found.gaps.missed, &found.gaps.lost}) {
      for (const EpochRange& gap : set->ranges()) {
        const std::uint64_t last_hour = (gap.limit.value() - 1) / kHourSeconds;
        if (options_.closes_gaps || IsHourExpired(bucket, stored, last_hour, rules())) {
          kept.Erase(gap);
        }
      }
    }
    if (kept != found.gaps || !found.damage.empty()) {
      if (!options_.is_dry_run) RETURN_IF_ERROR(WriteGaps(repository_, bucket.life, found, kept));
    } else if (!found.files.empty()) {
      found.files.pop_back();
    }
    for (const FileId& id : found.files) RETURN_IF_ERROR(Remove(GapsName(bucket.life, id)));
    return OkStatus();
  }

  // If the newest one is damaged, the others might have a shorter ttl: the result then has no ttls.
  StatusOr<CheckedStates> PruneStates() {
    ASSIGN_OR_RETURN(FileSet files, repository_->ListStates());
    ASSIGN_OR_RETURN(CheckedStates checked, CheckStates(repository_, files));
    if (!checked.damage.empty()) {
      ASSIGN_OR_RETURN(checked, CheckStates(repository_, files));  // as in PruneHour
    }
    std::set<FileId> intact = files.files;
    std::set<FileId> unneeded;
    for (const auto& [id, damage] : checked.damage) {
      pruned_.damage.push_back(damage);
      intact.erase(id);
      if (options_.drops_damage) unneeded.insert(id);
    }
    const bool lacks_newest = !checked.damage.empty() &&
                              (intact.empty() || *intact.rbegin() < checked.damage.rbegin()->first);
    for (const FileId& id : ExpiredStates(intact, rules())) unneeded.insert(id);
    // The states around a change of a ttl stay as long as the change moves an edge.
    for (const SavedBucket& bucket : checked.newest.buckets) {
      const BucketEdges edges = checked.EdgesOf(bucket.life, rules().now);
      const bool matters = edges.stored < edges.shown || edges.ShowsExpiredSeconds();
      if (bucket.removed_at != 0 || !matters) continue;
      for (const FileId& id : checked.ttls[bucket.life].witnesses) unneeded.erase(id);
    }
    if (lacks_newest) checked.ttls.clear();
    if (!options_.only_bucket.empty()) unneeded.clear();
    for (const FileId& id : unneeded) {
      RETURN_IF_ERROR(Remove(ReceiptName(StateName(id), "")));
      RETURN_IF_ERROR(Remove(StateName(id)));
    }
    return checked;
  }

  // Copies the values of the packs `from` into new packs. DATA_LOSS names a damaged one.
  StatusOr<Catalog> MoveValues(Catalog catalog, const std::set<std::uint32_t>& from,
                               const FileId& newest_pack) {
    std::vector<const Line*> lines = LinesWithValues(catalog);
    std::erase_if(lines, [&](const Line* line) { return !from.contains(line->pack); });
    CatalogBuilder builder(catalog.hour);
    packs_.Start(catalog.hour, newest_pack);
    const auto move = [&](std::size_t i, const StatusOr<SharedBytes>& value) -> Status {
      Line line = *lines[i];
      if (!value.ok()) {
        const std::string name = PackName(catalog.hour, catalog.packs[line.pack].id);
        pruned_.damage.push_back({name, std::string(Message(value.status()))});
        return value.status();
      }
      ASSIGN_OR_RETURN(const PackWriter::Position position, packs_.Append(value->view()));
      line.offset = position.offset;
      builder.Add(catalog.KeyOf(line), line, position.pack);
      return options_.progress(line.value_bytes);
    };
    RETURN_IF_ERROR(ReadPacked(repository_, catalog, lines, move));
    ASSIGN_OR_RETURN(const std::vector<Pack> written, packs_.Finish());
    for (const Pack& pack : written) {
      builder.AddPack(pack);
      pruned_.written_bytes += pack.bytes;
    }
    builder.AddAll(std::move(catalog));  // of two copies, the one in the newer pack counts
    return std::move(builder).Finish();
  }

  Status RemoveUnneededPacks(const LoadedHour& hour) {
    const BucketHour& which = hour.catalog.hour;
    ASSIGN_OR_RETURN(const auto stored, repository_->ListPacks(which));
    for (const FileId& id : UnneededPacks(hour.catalog, hour.named_packs, stored, rules())) {
      RETURN_IF_ERROR(Remove(PackName(which, id), stored.at(id)));
    }
    return OkStatus();
  }

  // Replaces the hour's catalogs by one. Afterwards `hour->catalog` names none of `wasteful`.
  // The old packs go before the old catalogs: without those, they would pass for a running pass's.
  Status Rewrite(LoadedHour* hour, const std::set<std::uint32_t>& wasteful, ByteSpan token) {
    Catalog& catalog = hour->catalog;
    const FileSet& files = hour->files;
    if (options_.is_dry_run) {
      for (auto pack = wasteful.rbegin(); pack != wasteful.rend(); ++pack) {
        catalog.packs.erase(catalog.packs.begin() + *pack);
      }
    } else {
      const FileId newest = hour->named_packs.empty() ? FileId() : *hour->named_packs.rbegin();
      ASSIGN_OR_RETURN(catalog, MoveValues(std::move(catalog), wasteful, newest));
      if (!catalog.lines.empty()) {
        const FileId id = repository_->NewId(*files.files.rbegin());
        RETURN_IF_ERROR(repository_->WriteCatalog(id, catalog, token));
      }
    }
    RETURN_IF_ERROR(RemoveUnneededPacks(*hour));
    for (const auto& [id, old_token] : files.receipts) {
      RETURN_IF_ERROR(Remove(ReceiptName(CatalogName(catalog.hour, id), old_token)));
    }
    for (const FileId& id : files.files) RETURN_IF_ERROR(Remove(CatalogName(catalog.hour, id)));
    pruned_.rewritten_hours += 1;
    return options_.is_dry_run ? OkStatus() : RemoveLateReceipts(catalog.hour, files.files);
  }

  // The writer of a catalog may have added its receipt since the hour was listed.
  Status RemoveLateReceipts(const BucketHour& hour, const std::set<FileId>& removed) {
    std::vector<std::string> late;
    const auto visit = [&](const ParsedName& name, std::uint64_t /*bytes*/) {
      if (removed.contains(name.id))
        late.push_back(ReceiptName(CatalogName(hour, name.id), name.token));
    };
    RETURN_IF_ERROR(
        repository_->ForEachFile(kReceiptsRoot + DirectoryOf(kCatalogsRoot, hour), visit));
    for (const std::string& name : late) RETURN_IF_ERROR(Remove(name));
    return OkStatus();
  }

  Repository* const repository_;
  const PruneOptions& options_;
  PackWriter packs_;
  Pruned pruned_;
};

}  // namespace

StatusOr<Pruned> Prune(Repository* repository, const PruneOptions& options) {
  Pruner pruner(repository, options);
  const Status status = pruner.Run();
  if (status.ok() || !pruner.pruned().refusal.ok()) return pruner.pruned();
  return status;
}

StatusOr<Pruned> PruneOneHour(Repository* repository, const BucketHour& hour,
                              const PruneRules& rules) {
  const PruneOptions options{.rules = rules};
  Pruner pruner(repository, options);
  RETURN_IF_ERROR(pruner.PruneHour(hour));
  return pruner.pruned();
}

Status RemoveOneHour(Repository* repository, const BucketHour& hour) {
  const PruneOptions options{.rules = {}};
  return Pruner(repository, options).RemoveHour(hour);
}

}  // namespace carillon::backup
