#include "server/query/compute/compute_pieces.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/hash.h"
#include "base/model/epoch_set.h"
#include "base/time/event_time.h"
#include "server/query/columns/column_upkeep.h"

namespace carillon {
namespace {

bool LiesWithin(const EpochRange& seconds, const sql::TimeRange& times) {
  return static_cast<std::int64_t>(seconds.first.value()) * kSecondUs >= times.first &&
         static_cast<std::int64_t>(seconds.limit.value()) * kSecondUs <= times.limit;
}

// A block has its chunks in the order in which they were added, which late events break.
void SortByBlock(ComputePiece* piece) {
  if (std::ranges::is_sorted(piece->in_block)) return;
  std::vector<std::pair<std::uint32_t, std::uint32_t>> both;
  both.reserve(piece->places.size());
  for (std::size_t i = 0; i < piece->places.size(); ++i) {
    both.emplace_back(piece->in_block[i], piece->places[i]);
  }
  std::ranges::sort(both);
  for (std::size_t i = 0; i < both.size(); ++i) {
    piece->in_block[i] = both[i].first;
    piece->places[i] = both[i].second;
  }
}

}  // namespace

std::uint64_t StartOfPiece(std::uint64_t epoch, const sql::TimeRange& times, std::int64_t now_us) {
  constexpr std::uint64_t kMinute = 60;
  const std::uint64_t minute = epoch / kMinute;
  const auto now = static_cast<std::uint64_t>(now_us / kSecondUs) / kMinute;
  const bool is_edge = minute == sql::SecondsOf(times).first.value() / kMinute || minute + 1 >= now;
  return is_edge ? epoch / kEdgeSeconds * kEdgeSeconds : minute * kMinute;
}

std::vector<ComputePiece> CutChunks(const std::vector<ChunkInfo>& chunks,
                                    const sql::TimeRange& times, std::int64_t now_us,
                                    const FindColumns& find) {
  // By the second that a piece begins with, then the block's number, from 1; 0: no columns.
  using Name = std::pair<std::uint64_t, std::uint32_t>;
  std::map<Name, ComputePiece> named;
  std::shared_ptr<const HourColumns> columns;
  for (std::uint32_t i = 0; i < chunks.size(); ++i) {
    const std::uint64_t epoch = chunks[i].key.epoch.value();
    const std::uint64_t hour = epoch / kHourSeconds;
    if (i == 0 || chunks[i - 1].key.epoch.value() / kHourSeconds != hour) columns = find(hour);
    const std::uint64_t key_hash = Hash64(ToString(chunks[i].key));
    const auto place = columns ? columns->Find(key_hash, chunks[i].value_crc) : std::nullopt;
    const HourColumns::Place at = place.value_or(HourColumns::Place());
    ComputePiece& piece = named[place ? Name(hour * kHourSeconds, at.block + 1)
                                      : Name(StartOfPiece(epoch, times, now_us), 0)];
    if (place && piece.block == nullptr) {
      piece.columns = columns;
      piece.block = columns->blocks()[at.block];
    }
    if (place) piece.in_block.push_back(at.chunk);
    piece.places.push_back(i);
    piece.chunks.Add(DigestOfChunk(key_hash, chunks[i].value_crc));
    piece.is_whole = piece.is_whole && LiesWithin(EpochsFrom(epoch, epoch + 1), times);
  }
  std::vector<ComputePiece> pieces;
  pieces.reserve(named.size());
  for (auto& [name, piece] : named) SortByBlock(&pieces.emplace_back(std::move(piece)));
  return pieces;
}

bool HasLateEvents(const std::vector<ComputePiece>& pieces, const std::vector<ChunkInfo>& chunks,
                   std::uint64_t now) {
  constexpr std::uint64_t kLateSeconds = ColumnUpkeep::kDelay + 2 * ColumnUpkeep::kRest;
  return std::ranges::any_of(pieces, [&](const ComputePiece& piece) {
    if (piece.block != nullptr) return false;
    const std::uint64_t epoch = chunks[piece.places.front()].key.epoch.value();
    return epoch / kHourSeconds == now / kHourSeconds && epoch + kLateSeconds < now;
  });
}

std::uint64_t CutHour(const std::shared_ptr<const HourColumns>& columns,
                      const sql::TimeRange& times, std::vector<ComputePiece>* pieces) {
  const EpochRange wanted = sql::SecondsOf(times);
  std::uint64_t events = 0;
  for (const OpenColumnFile::Block* block : columns->blocks()) {
    if (block->seconds.limit <= wanted.first || block->seconds.first >= wanted.limit) continue;
    ComputePiece& piece = pieces->emplace_back();
    piece.columns = columns;
    piece.block = block;
    piece.chunks = block->chunks;
    piece.is_whole = LiesWithin(block->seconds, times);
    if (piece.is_whole) {
      events += block->content->events();
      continue;
    }
    for (const sql::ColumnBlock::Chunk& chunk : block->content->chunks) {
      const Epoch epoch(chunk.epoch);
      events += epoch >= wanted.first && epoch < wanted.limit ? chunk.events : 0;
    }
  }
  return events;
}

std::uint64_t CutSpans(const std::shared_ptr<const HourColumns>& columns, const SpanDigests& asked,
                       const sql::TimeRange& times, std::set<std::uint64_t>* matched,
                       std::vector<ComputePiece>* pieces) {
  SpanDigests held;
  for (const OpenColumnFile::Block* block : columns->blocks()) {
    for (const auto& [span, digest] : block->spans) held[span].Add(digest);
  }
  for (const auto& [span, digest] : held) {
    const auto wanted = asked.find(span);
    if (wanted != asked.end() && wanted->second == digest) matched->insert(span);
  }
  std::uint64_t events = 0;
  for (const OpenColumnFile::Block* block : columns->blocks()) {
    ComputePiece piece{.places = {}, .columns = columns, .block = block};
    for (const auto& [span, digest] : block->spans) {
      if (!matched->contains(span)) continue;
      piece.chunks.Add(digest);
      piece.is_whole = piece.is_whole && LiesWithin(EpochsFrom(span, span + kSpanSeconds), times);
    }
    if (piece.chunks.count == 0) continue;
    const bool takes_all = piece.chunks == block->chunks;
    const std::vector<sql::ColumnBlock::Chunk>& chunks = block->content->chunks;
    events += takes_all ? block->content->events() : 0;
    for (std::uint32_t i = 0; i < chunks.size() && !takes_all; ++i) {
      if (!matched->contains(SpanOfEpoch(chunks[i].epoch))) continue;
      piece.in_block.push_back(i);
      events += chunks[i].events;
    }
    pieces->push_back(std::move(piece));
  }
  return events;
}

}  // namespace carillon
