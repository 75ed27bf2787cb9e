#include "feed/services/backup/check.h"

#include <algorithm>
#include <map>

#include "feed/services/backup/gaps.h"
#include "feed/services/backup/packs.h"

namespace carillon::backup {
namespace {

// Empty: nothing is wrong with its size and its magic.
StatusOr<std::string> FaultOfPack(Repository* repository, const BucketHour& hour, const Pack& pack,
                                  const std::map<FileId, std::uint64_t>& sizes, bool reads) {
  const auto found = sizes.find(pack.id);
  if (found == sizes.end()) return "missing";
  if (found->second != pack.bytes) {
    return fmt::format("damaged: {} bytes, but the catalog file expects {}", found->second,
                       pack.bytes);
  }
  if (!reads) return "";
  ASSIGN_OR_RETURN(const auto magic,
                   repository->Get(PackName(hour, pack.id), {.length = kPackMagic.size()}));
  return magic == kPackMagic
             ? ""
             : fmt::format("damaged: the pack file does not begin with {}", kPackMagic);
}

// A prune may replace the packs of an hour while they are checked. The hour then has new catalogs.
Status VerifyHour(Repository* repository, const SavedBucket& bucket, std::uint64_t number,
                  bool reads, const Progress& progress, Verified* verified) {
  const BucketHour which{bucket.life, number};
  ASSIGN_OR_RETURN(LoadedHour hour, repository->LoadHour(which));
  ASSIGN_OR_RETURN(
      CheckedLines checked,
      CheckLines(repository, hour.catalog, LinesWithValues(hour.catalog), reads, progress));
  if (!checked.damage.empty()) {
    const std::set<FileId> before = hour.files.files;
    ASSIGN_OR_RETURN(hour, repository->LoadHour(which, std::move(hour)));
    if (!std::ranges::includes(hour.files.files, before)) {
      ASSIGN_OR_RETURN(checked, CheckLines(repository, hour.catalog, LinesWithValues(hour.catalog),
                                           reads, progress));
    }
  }
  std::ranges::move(hour.damage, std::back_inserter(verified->damage));
  std::ranges::move(checked.damage, std::back_inserter(verified->damage));
  verified->hours += 1;
  verified->packs += hour.catalog.packs.size();
  for (const Line* line : LinesWithValues(hour.catalog)) {
    verified->chunks += 1;
    const bool has_events = !bucket.is_system() && !IsViewPiece(hour.catalog.KeyOf(*line));
    if (has_events) verified->events += line->events;
    verified->value_bytes += line->value_bytes;
  }
  return OkStatus();
}

std::string FirstPassName(const BucketLife& bucket) {
  return DirectoryOf(kPassesRoot, bucket) + "first";
}

}  // namespace

Status NoteWholePass(Repository* repository, const BucketLife& bucket) {
  ASSIGN_OR_RETURN(const std::optional<Bytes> file, repository->Get(FirstPassName(bucket)));
  if (file) return OkStatus();
  return repository->Create(FirstPassName(bucket), FileContent(std::to_string(repository->Now())));
}

StatusOr<std::string> DescribeUnfinishedPass(Repository* repository, const BucketLife& bucket,
                                             std::uint64_t time) {
  ASSIGN_OR_RETURN(const std::optional<Bytes> file, repository->Get(FirstPassName(bucket)));
  if (!file) {
    return fmt::format("no backup pass has finished bucket {}: the backup may lack its older hours",
                       bucket.name);
  }
  const std::uint64_t end = ParseDecimal("time", *file, kMaxEpoch).value_or(0);
  if (end <= time) return "";
  return fmt::format(
      "the first pass of bucket {} ended at {}: a restore as of an earlier time has only a part of "
      "the bucket",
      bucket.name, TimeText(end));
}

std::vector<const Line*> LinesWithValues(const Catalog& catalog) {
  std::vector<const Line*> lines;
  for (const Line& line : catalog.lines) {
    if (line.has_value()) lines.push_back(&line);
  }
  return lines;
}

StatusOr<CheckedLines> CheckLines(Repository* repository, const Catalog& catalog,
                                  std::span<const Line* const> lines, bool reads,
                                  const Progress& progress) {
  CheckedLines checked;
  if (lines.empty()) return checked;
  ASSIGN_OR_RETURN(const auto sizes, repository->ListPacks(catalog.hour));
  std::map<std::uint32_t, std::string> faults;  // by pack
  std::set<std::uint32_t> lost_dictionaries;
  std::vector<const Line*> to_read;
  for (const Line* line : lines) {
    const Pack& pack = catalog.packs[line->pack];
    if (!faults.contains(line->pack)) {
      ASSIGN_OR_RETURN(faults[line->pack],
                       FaultOfPack(repository, catalog.hour, pack, sizes, reads));
    }
    const auto size = sizes.find(pack.id);
    if (line->dictionary != 0 && catalog.DictionaryOf(*line) == nullptr) {
      lost_dictionaries.insert(line->dictionary);
      checked.lost.push_back(line);
    } else if (size == sizes.end() || size->second < line->offset + line->value_bytes) {
      checked.lost.push_back(line);
    } else if (reads) {
      to_read.push_back(line);
    }
  }
  std::ranges::sort(to_read, {}, [](const Line* one) { return std::pair(one->pack, one->offset); });
  RETURN_IF_ERROR(ReadPacked(repository, catalog, to_read,
                             [&](std::size_t i, const StatusOr<SharedBytes>& value) {
                               if (!value.ok()) {
                                 checked.lost.push_back(to_read[i]);
                                 std::string& fault = faults[to_read[i]->pack];
                                 if (fault.empty()) fault = Message(value.status());
                               }
                               return progress(to_read[i]->value_bytes);
                             }));
  for (const auto& [pack, fault] : faults) {
    if (fault.empty()) continue;
    checked.damage.push_back({PackName(catalog.hour, catalog.packs[pack].id), fault});
  }
  for (const std::uint32_t id : lost_dictionaries) {
    checked.damage.push_back(
        {DirectoryOf(kCatalogsRoot, catalog.hour), fmt::format("dictionary {} is missing", id)});
  }
  return checked;
}

BucketEdges CheckedStates::EdgesOf(const BucketLife& bucket, std::uint64_t now) const {
  const auto found = ttls.find(bucket);
  if (found == ttls.end()) return {};
  const std::vector<TtlChange>& changes = found->second.changes;
  return carillon::EdgesOf({.ttl_seconds = changes.back().ttl_seconds, .changes = changes}, now);
}

StatusOr<CheckedStates> CheckStates(Repository* repository) {
  ASSIGN_OR_RETURN(const FileSet files, repository->ListStates());
  return CheckStates(repository, files);
}

StatusOr<CheckedStates> CheckStates(Repository* repository, const FileSet& files) {
  CheckedStates checked;
  FileId previous;
  for (const FileId& id : files.Missing()) checked.damage[id] = {StateName(id), "missing"};
  for (const FileId& id : files.files) {
    ASSIGN_OR_RETURN(const std::optional<Bytes> file, repository->Get(StateName(id)));
    if (!file) continue;  // pruned since the list
    StatusOr<SavedState> state = DecodeState(*file);
    if (state.status().code() == StatusCode::kDataLoss) {
      checked.damage[id] = {StateName(id), fmt::format("damaged: {}", Message(state.status()))};
      continue;
    }
    RETURN_IF_ERROR(Annotate(state.status(), StateName(id)));
    checked.newest = *std::move(state);
    for (const SavedBucket& bucket : checked.newest.buckets) {
      auto& [changes, witnesses] = checked.ttls[bucket.life];
      const std::uint64_t ttl = bucket.properties.ttl_seconds;
      if (changes.empty()) changes.push_back({.ttl_seconds = ttl});
      if (changes.back().ttl_seconds == ttl) continue;
      changes.push_back({.at = id.time, .ttl_seconds = ttl});
      witnesses.insert({previous, id});
    }
    previous = id;
  }
  return checked;
}

StatusOr<Verified> Verify(Repository* repository, const std::string& only_bucket, bool reads,
                          const Progress& progress) {
  RETURN_IF_ERROR(repository->ReadIdentity().status());
  Verified verified;
  ASSIGN_OR_RETURN(const CheckedStates states, CheckStates(repository));
  for (const auto& [id, damage] : states.damage) verified.damage.push_back(damage);
  ASSIGN_OR_RETURN(verified.buckets, states.newest.BucketsWithEvents(only_bucket));
  for (const SavedBucket& bucket : verified.buckets) {
    ASSIGN_OR_RETURN(const FoundGaps found, ReadGaps(repository, bucket.life));
    for (const auto& [id, damage] : found.damage) verified.damage.push_back(damage);
    ASSIGN_OR_RETURN(const auto hours, repository->ListHours(bucket.life));
    for (const auto& [hour, unused] : hours) {
      RETURN_IF_ERROR(progress(0));
      RETURN_IF_ERROR(VerifyHour(repository, bucket, hour, reads, progress, &verified));
    }
  }
  return verified;
}

}  // namespace carillon::backup
