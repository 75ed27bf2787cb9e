#include "server/query/columns/column_plan.h"

#include <algorithm>

#include "base/model/epoch_set.h"
#include "query/columns/column_maker.h"

namespace carillon {
namespace {

constexpr std::uint64_t kRawBytesPerSecond = 8'000'000;  // for all fields
constexpr std::uint64_t kBusyRawBytesPerSecond = 2'000'000;
constexpr std::uint64_t kSearchedRawBytesPerSecond = 64'000'000;
constexpr std::uint64_t kLeastSeconds = 15;  // between two looks at an hour

std::uint64_t RawBytesOfChunks(std::span<const ChunkInfo> chunks) {
  std::uint64_t raw_bytes = 0;
  for (const ChunkInfo& chunk : chunks) raw_bytes += chunk.raw_bytes;
  return raw_bytes;
}

// Requires: there are chunks, ordered by key.
std::uint64_t SecondsSpannedBy(std::span<const ChunkInfo> chunks) {
  return chunks.back().key.epoch.value() - chunks.front().key.epoch.value() + 1;
}

bool IsSmall(const ColumnAmount& file) {
  return file.events < ColumnPlan::kSmallEvents;
}

// A few late events must not cost a copy of a large file each time.
bool MergePays(const std::vector<ColumnAmount>& files, const ColumnAmount& lacking) {
  constexpr std::uint64_t kCheapCopyBytes = 4 << 20;
  std::uint64_t largest = 0;
  std::uint64_t all = lacking.bytes;
  for (const ColumnAmount& file : files) {
    largest = std::max(largest, file.bytes);
    all += file.bytes;
  }
  return largest <= kCheapCopyBytes || all - largest >= largest / 4;
}

bool IsWorthAFile(bool has_files, const ColumnAmount& lacking, ColumnGoal goal,
                  const HourTraits& hour) {
  const bool is_enough =
      lacking.bytes >= ColumnPlan::kLeastBytes || hour.listed_chunks >= ColumnPlan::kLeastChunks;
  if (goal == ColumnGoal::kCheck || (!has_files && (!is_enough || lacking.chunks == 0))) {
    return false;
  }
  return goal != ColumnGoal::kExtend || lacking.events >= ColumnPlan::kLeastNewEvents ||
         lacking.chunks >= ColumnPlan::kLeastNewChunks;
}

}  // namespace

std::optional<ColumnPlan> PlanColumnFile(const std::vector<ColumnAmount>& files,
                                         const ColumnAmount& lacking, ColumnGoal goal,
                                         const HourTraits& hour) {
  using Use = ColumnPlan::Use;
  if (!IsWorthAFile(!files.empty(), lacking, goal, hour)) return std::nullopt;
  std::size_t small_parts = lacking.chunks > 0 ? 1 : 0;
  std::uint64_t small_events = lacking.events;
  for (const ColumnAmount& file : files) {
    if (!IsSmall(file) || file.chunks == 0) continue;
    ++small_parts;
    small_events += file.events;
  }
  const bool merges = goal == ColumnGoal::kClose && MergePays(files, lacking);
  const bool rebuilds = !hour.is_busy && small_parts > 1 &&
                        (merges || small_parts > ColumnPlan::kMaxSmallFiles ||
                         small_events >= ColumnPlan::kSmallEvents);
  const auto is_light = [](const ColumnAmount& file) {
    return file.bytes < ColumnPlan::kLightBytes;
  };
  const auto light_files = static_cast<std::size_t>(std::ranges::count_if(files, is_light));
  const bool merges_light = hour.is_busy && light_files >= ColumnPlan::kMaxLightFiles;
  ColumnPlan plan;
  for (const ColumnAmount& file : files) {
    const bool is_rebuilt = file.chunks == 0 || (rebuilds && IsSmall(file));
    const Use otherwise = merges || (merges_light && is_light(file)) ? Use::kCopied : Use::kStays;
    plan.uses.push_back(is_rebuilt ? Use::kRebuilt : otherwise);
  }
  constexpr std::uint64_t kFull = sql::ColumnMaker::kBlockEvents;
  const std::uint64_t events = rebuilds ? small_events : lacking.events;
  const std::uint64_t blocks = (events + kFull - 1) / kFull;
  plan.block_events = blocks <= 1 ? kFull : (events + blocks - 1) / blocks;
  return plan;
}

bool AffordsAllFields(std::span<const ChunkInfo> chunks, ColumnGoal goal) {
  if (chunks.empty()) return true;
  const std::uint64_t seconds =
      goal == ColumnGoal::kClose ? kHourSeconds : std::max(SecondsSpannedBy(chunks), kLeastSeconds);
  return RawBytesOfChunks(chunks) <= seconds * kRawBytesPerSecond;
}

bool AffordsAllFieldsOfHour(std::uint64_t raw_bytes) {
  return raw_bytes <= kHourSeconds * kRawBytesPerSecond;
}

bool AwaitsUse(ColumnDemand demand, std::uint64_t raw_bytes, std::uint64_t seconds) {
  if (demand == ColumnDemand::kOfHour) return false;
  if (demand == ColumnDemand::kOfBucket) return !AffordsAllFieldsOfHour(raw_bytes);
  return MayAwaitUse(demand, raw_bytes, std::max(seconds, kLeastSeconds));
}

bool MayAwaitUse(ColumnDemand demand, std::uint64_t raw_bytes, std::uint64_t seconds) {
  return demand == ColumnDemand::kNone && raw_bytes > seconds * kRawBytesPerSecond;
}

bool AffordsSearch(std::span<const ChunkInfo> chunks) {
  return chunks.empty() ||
         RawBytesOfChunks(chunks) <= SecondsSpannedBy(chunks) * kSearchedRawBytesPerSecond;
}

bool IsBusy(std::uint64_t raw_bytes, std::uint64_t seconds, bool was_busy) {
  const std::uint64_t least_seconds = was_busy ? 1 : 3;
  return seconds >= least_seconds && raw_bytes > seconds * kBusyRawBytesPerSecond;
}

std::vector<std::vector<ChunkInfo>> SliceByBlocks(std::vector<ChunkInfo> chunks,
                                                  const ColumnPlan& plan, std::size_t count) {
  std::vector<std::size_t> block_of;
  std::size_t block = 0;
  std::uint64_t events = 0;
  std::uint64_t raw_bytes = 0;
  for (const ChunkInfo& chunk : chunks) {
    if (events >= plan.block_events || raw_bytes >= sql::ColumnMaker::kBlockRawBytes) {
      ++block;
      events = raw_bytes = 0;
    }
    block_of.push_back(block);
    events += chunk.events;
    raw_bytes += chunk.raw_bytes;
  }
  const std::size_t blocks = block + 1;
  std::vector<std::vector<ChunkInfo>> slices(std::min(count, blocks));
  for (std::size_t i = 0; i < chunks.size(); ++i) {
    slices[block_of[i] * slices.size() / blocks].push_back(std::move(chunks[i]));
  }
  return slices;
}

}  // namespace carillon
