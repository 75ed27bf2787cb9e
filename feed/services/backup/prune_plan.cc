#include "feed/services/backup/prune_plan.h"

#include <algorithm>

#include "base/chunk/dictionary.h"
#include "base/model/progress_key.h"

namespace carillon::backup {
namespace {

// A removal's time is rounded up, so it can be a second ahead of the clock.
bool IsDeletedLongAgo(std::uint64_t removed_at, const PruneRules& rules) {
  return removed_at != 0 &&
         (rules.keep_deleted == 0 || removed_at + rules.keep_deleted <= rules.now);
}

}  // namespace

bool IsHourExpired(const SavedBucket& bucket, Epoch first_stored, std::uint64_t hour,
                   const PruneRules& rules) {
  if (IsDeletedLongAgo(bucket.removed_at, rules)) return true;
  const Epoch limit = EpochsOfHour(hour).limit;
  return rules.keep != 0 && limit <= first_stored && limit.value() + rules.keep <= rules.now;
}

std::vector<FileId> ExpiredStates(const std::set<FileId>& states, const PruneRules& rules) {
  std::vector<FileId> old;
  for (const FileId& id : states) {
    if (rules.keep != 0 && id.time + rules.keep <= rules.now) old.push_back(id);
  }
  if (!old.empty()) old.pop_back();  // it was in force when the kept time began
  return old;
}

DroppedValues DropValues(const PruneRules& rules, const std::vector<const Line*>& lost,
                         Catalog* catalog) {
  const std::set<const Line*> is_lost(lost.begin(), lost.end());
  DroppedValues dropped;
  std::set<std::pair<std::uint32_t, std::uint32_t>> dictionaries;  // stream and id
  for (Line& line : catalog->lines) {
    if (!line.has_value()) continue;
    if (!is_lost.contains(&line) && !IsDeletedLongAgo(line.removed_at, rules)) {
      if (line.dictionary != 0) dictionaries.emplace(line.stream, line.dictionary);
      continue;
    }
    ++(line.removed_at != 0 ? dropped.deleted_chunks : dropped.lost_chunks);
    (line.removed_at != 0 ? dropped.deleted_events : dropped.lost_events) += line.events;
    line.pack = Line::kNoPack;
    line.offset = line.dictionary = line.value_bytes = line.value_crc = 0;
  }
  std::erase_if(catalog->lines,
                [](const Line& line) { return !line.has_value() && line.removed_at == 0; });
  // Other removals stay, since a restore and a later pass need them.
  const std::size_t forgotten = std::erase_if(catalog->lines, [&](const Line& line) {
    return IsDeletedLongAgo(line.removed_at, rules) && HoldsProgress(catalog->hour.bucket.name) &&
           IsProgressKey(catalog->hour.bucket.name, catalog->KeyOf(line));
  });
  std::set<ChunkKey> needed;
  for (const auto& [stream, id] : dictionaries) {
    const ChunkKey of_stream = catalog->KeyOf({.stream = stream});
    needed.insert(DictionaryKeyOf(of_stream, catalog->hour.bucket.name, id));
  }
  const std::size_t unneeded = std::erase_if(
      catalog->dictionaries, [&](const auto& one) { return !needed.contains(one.first); });
  dropped.has_changed = forgotten + unneeded + dropped.deleted_chunks + dropped.lost_chunks > 0;
  return dropped;
}

std::set<std::uint32_t> PacksWithWaste(const Catalog& catalog) {
  std::vector<std::uint64_t> used(catalog.packs.size(), kPackMagic.size());
  for (const Line& line : catalog.lines) {
    if (line.has_value()) used[line.pack] += line.value_bytes;
  }
  std::set<std::uint32_t> wasteful;
  for (std::uint32_t pack = 0; pack < used.size(); ++pack) {
    if (used[pack] != catalog.packs[pack].bytes) wasteful.insert(pack);
  }
  return wasteful;
}

bool IsWorthMerging(std::uint64_t hour, const std::set<FileId>& catalogs, const PruneRules& rules) {
  return catalogs.size() > 1 && EpochsOfHour(hour + 1).limit.value() <= rules.now;
}

std::vector<FileId> UnneededPacks(const Catalog& catalog, const std::set<FileId>& named,
                                  const std::map<FileId, std::uint64_t>& stored,
                                  const PruneRules& rules) {
  std::vector<FileId> unneeded;
  for (const auto& [id, bytes] : stored) {
    if (std::ranges::binary_search(catalog.packs, id, {}, &Pack::id)) continue;
    if (named.contains(id) || id.time + rules.keep_unfinished <= rules.now) unneeded.push_back(id);
  }
  return unneeded;
}

}  // namespace carillon::backup
