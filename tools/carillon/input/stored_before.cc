#include "tools/carillon/input/stored_before.h"

#include <algorithm>
#include <iterator>

#include "base/hash.h"
#include "base/removed_chunk.h"

namespace carillon {
namespace {

constexpr std::uint64_t kFirstLookBack = 60;
constexpr Epoch kEndOfTime{kMaxEpoch + 1};

std::uint64_t HashOfName(std::string_view type, std::string_view subtype) {
  return HashOfKey(type, subtype);
}

}  // namespace

Status StoredBefore::Add(std::uint64_t record, const EventPlace& place, std::string_view text) {
  RETURN_IF_ERROR(Look(place.epoch));
  return Pass(record, place, text);
}

Status StoredBefore::Flush() {
  while (!held_.empty()) RETURN_IF_ERROR(Release(held_.begin()));
  return OkStatus();
}

// Learns what the bucket has at `epoch`, and behind it as far as one list goes.
Status StoredBefore::Look(Epoch epoch) {
  auto next = looked_.upper_bound(epoch);
  if (next != looked_.begin() && epoch < std::prev(next)->second) return OkStatus();
  if (known_.size() > kMaxKnownChunks) {
    known_.clear();
    looked_.clear();
    next = looked_.end();
  }
  const Epoch begin = next == looked_.begin() ? Epoch() : std::prev(next)->second;
  const Epoch end = next == looked_.end() ? kEndOfTime : next->first;
  if (next != looked_.end()) look_back_ = std::max(kFirstLookBack, look_back_ * 2);
  const std::uint64_t back = std::min(look_back_, epoch.value() - begin.value());
  Epoch from{epoch.value() - back};
  const Epoch first = from;
  while (from <= epoch) {
    ASSIGN_OR_RETURN(const SecondsPage page, list_({from, end}));
    Learn(page);
    from = page.next_from.value_or(end);
    looked_[first] = from;
  }
  return OkStatus();
}

void StoredBefore::Learn(const SecondsPage& page) {
  for (const Second& second : page.seconds) {
    for (const ChunkInfo& info : second.chunks) {
      const Stream stream{second.epoch, HashOfName(info.key.type, info.key.subtype)};
      known_.emplace(
          std::pair(stream, PlaceOfNumber(info.key.number)),
          Known{.number = info.key.number, .raw_bytes = info.raw_bytes, .events = info.events});
    }
  }
}

Status StoredBefore::Pass(std::uint64_t record, const EventPlace& place, std::string_view text) {
  if (known_.empty() && held_.empty()) return sink_({source_, record, events_}, place, text);
  const Stream stream{place.epoch, HashOfName(place.type, place.subtype)};
  auto held = held_.find(stream);
  if (held == held_.end()) {
    const auto [begin, end] = known_.equal_range({stream, PlaceInNumber(record)});
    if (begin == end) return sink_({source_, record, events_}, place, text);
    held = held_
               .emplace(stream, Held{.type = std::string(place.type),
                                     .subtype = std::string(place.subtype)})
               .first;
    for (auto chunk = begin; chunk != end; ++chunk) held->second.chunks.push_back(chunk->second);
  }
  return Hold(held, record, text);
}

Status StoredBefore::Hold(HeldStreams::iterator held, std::uint64_t record, std::string_view text) {
  Held& stream = held->second;
  stream.lines.append(text).push_back('\n');
  stream.records.push_back({record, stream.lines.size()});
  held_bytes_ += text.size() + 1;
  const std::size_t size = stream.lines.size();
  for (const Known& chunk : stream.chunks) {
    if (chunk.raw_bytes != size) continue;
    if (!IsChunkNumberOf(chunk.number, {source_, stream.records[0].record}, stream.lines)) continue;
    if (chunk.events != stream.records.size()) {
      const Status restored =
          restore_({held->first.first, stream.type, stream.subtype}, chunk.number, stream.lines);
      if (SaysRemoved(restored)) return Release(held);
      RETURN_IF_ERROR(restored);
    }
    events_ += chunk.events;
    Take(held);
    return OkStatus();
  }
  std::erase_if(stream.chunks, [&](const Known& chunk) { return chunk.raw_bytes <= size; });
  if (stream.chunks.empty()) return Release(held);
  return held_bytes_ > kMaxHeldBytes ? Release(held_.begin()) : OkStatus();
}

StoredBefore::Held StoredBefore::Take(HeldStreams::iterator held) {
  Held stream = std::move(held->second);
  held_.erase(held);
  held_bytes_ -= stream.lines.size();
  return stream;
}

// No chunk holds all of these lines. One may begin behind the first.
Status StoredBefore::Release(HeldStreams::iterator held) {
  const Epoch epoch = held->first.first;
  const Held stream = Take(held);
  const EventPlace place{epoch, stream.type, stream.subtype};
  std::size_t begin = 0;
  for (const Line& line : stream.records) {
    const std::string_view text =
        std::string_view(stream.lines).substr(begin, line.end - 1 - begin);
    RETURN_IF_ERROR(begin == 0 ? sink_({source_, line.record, events_}, place, text)
                               : Pass(line.record, place, text));
    begin = line.end;
  }
  return OkStatus();
}

}  // namespace carillon
