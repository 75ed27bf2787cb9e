#include "collector/pipeline/parked_chunks.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"

namespace carillon {
namespace {

void PutDifference(Bytes* out, std::uint64_t value, std::uint64_t before) {
  PutVarint(out, ZigZag(static_cast<std::int64_t>(value - before)));
}

std::uint64_t TakeDifference(Decoder* decoder, std::uint64_t before) {
  return before + static_cast<std::uint64_t>(UnZigZag(decoder->Varint()));
}

}  // namespace

void ParkedChunks::Block::Add(const ParkedChunk& chunk) {
  const RecordLocation& location = chunk.place.location;
  PutDifference(&encoded, chunk.place.number, last.place.number);
  PutDifference(&encoded, chunk.id, chunk.place.number);
  PutDifference(&encoded, location.segment.value(), last.place.location.segment.value());
  PutDifference(&encoded, location.offset,
                last.place.location.offset + last.place.location.record_bytes);
  PutVarint(&encoded, location.record_bytes);
  PutDifference(&encoded, chunk.epoch.value(), last.epoch.value());
  PutDifference(&encoded, chunk.created, last.created);
  const bool is_first = chunks++ == 0;
  earliest = is_first ? chunk.epoch : std::min(earliest, chunk.epoch);
  latest = is_first ? chunk.epoch : std::max(latest, chunk.epoch);
  oldest_created = is_first ? chunk.created : std::min(oldest_created, chunk.created);
  first_number = is_first ? chunk.place.number : std::min(first_number, chunk.place.number);
  record_bytes += location.record_bytes;
  last = chunk;
}

ParkedChunks::Chunks ParkedChunks::Block::Decode() const {
  Chunks all;
  all.reserve(chunks);
  Decoder decoder(encoded);
  ParkedChunk chunk;
  RecordLocation& location = chunk.place.location;
  while (all.size() < chunks) {
    chunk.place.number = TakeDifference(&decoder, chunk.place.number);
    chunk.id = TakeDifference(&decoder, chunk.place.number);
    location.segment = SegmentId(TakeDifference(&decoder, location.segment.value()));
    location.offset = TakeDifference(&decoder, location.offset + location.record_bytes);
    location.record_bytes = static_cast<std::uint32_t>(decoder.Varint());
    chunk.epoch = Epoch(TakeDifference(&decoder, chunk.epoch.value()));
    chunk.created = TakeDifference(&decoder, chunk.created);
    all.push_back(chunk);
  }
  return all;
}

void ParkedChunks::Push(const ParkedChunk& chunk) {
  if (blocks_.empty()) blocks_.emplace_back();
  Block& open = blocks_.back();
  if (open.chunks >= kBlockChunks || open.record_bytes >= kBlockRecordBytes) {
    open.encoded.shrink_to_fit();
    blocks_.emplace_back();
  }
  blocks_.back().Add(chunk);
  ++size_;
}

// May leave the block empty.
void ParkedChunks::Filter(Block* block, const std::function<bool(const ParkedChunk&)>& removes) {
  Block rest;
  for (const ParkedChunk& chunk : block->Decode()) {
    if (!removes(chunk)) rest.Add(chunk);
  }
  rest.encoded.shrink_to_fit();
  size_ -= block->chunks - rest.chunks;
  *block = std::move(rest);
}

void ParkedChunks::DropEmptyBlocks() {
  std::erase_if(blocks_, [](const Block& block) { return block.chunks == 0; });
}

ParkedChunks::Chunks ParkedChunks::TakeFrom(const std::deque<Block>::iterator& block,
                                            std::size_t most) {
  Chunks taken;
  Filter(&*block, [&](const ParkedChunk& chunk) {
    if (taken.size() == most) return false;
    taken.push_back(chunk);
    return true;
  });
  if (block->chunks == 0) blocks_.erase(block);
  return taken;
}

ParkedChunks::Chunks ParkedChunks::TakeBlockUpTo(std::uint64_t number) {
  const auto block = std::ranges::find_if(
      blocks_, [number](const Block& one) { return one.first_number <= number; });
  Chunks taken;
  if (block == blocks_.end()) return taken;
  Filter(&*block, [&](const ParkedChunk& chunk) {
    if (chunk.place.number <= number) taken.push_back(chunk);
    return chunk.place.number <= number;
  });
  if (block->chunks == 0) blocks_.erase(block);
  return taken;
}

ParkedChunks::Chunks ParkedChunks::TakeSeconds(const EpochRange& range) {
  Chunks taken;
  for (Block& block : blocks_) {
    if (block.latest < range.first || block.earliest >= range.limit) continue;
    Filter(&block, [&](const ParkedChunk& chunk) {
      if (chunk.epoch < range.first || chunk.epoch >= range.limit) return false;
      taken.push_back(chunk);
      return true;
    });
  }
  DropEmptyBlocks();
  return taken;
}

void ParkedChunks::RemoveIf(const std::function<bool(const ParkedChunk&)>& removes) {
  for (Block& block : blocks_) Filter(&block, removes);
  DropEmptyBlocks();
}

void ParkedChunks::FindFirstSecond(Epoch from, std::optional<Epoch>* first) const {
  for (const Block& block : blocks_) {
    if (*first == from) return;
    if (block.earliest >= from) {
      KeepLeast(block.earliest, first);
    } else if (block.latest >= from) {
      for (const ParkedChunk& chunk : block.Decode()) {
        if (chunk.epoch >= from) KeepLeast(chunk.epoch, first);
      }
    }
  }
}

void ParkedChunks::FindOldestCreated(std::optional<std::uint64_t>* oldest) const {
  for (const Block& block : blocks_) KeepLeast(block.oldest_created, oldest);
}

void ParkedChunks::FindFirstNumber(std::optional<std::uint64_t>* first) const {
  for (const Block& block : blocks_) KeepLeast(block.first_number, first);
}

}  // namespace carillon
