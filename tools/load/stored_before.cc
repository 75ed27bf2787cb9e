#include "tools/load/stored_before.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <span>

#include "base/chunk/chunk_codec.h"
#include "base/hash.h"
#include "base/model/removed_chunk.h"
#include "base/model/restore_mark.h"
#include "tools/load/stored_form.h"

namespace carillon {
namespace {

constexpr std::uint64_t kFirstLookBack = 60;
constexpr Epoch kEndOfTime{kMaxEpoch + 1};

std::uint64_t HashOfName(std::string_view type, std::string_view subtype) {
  return HashOfKey(type, subtype);
}

void AppendEventsOf(ByteSpan lines, std::deque<std::string>* events) {
  ForEachEvent(lines, [events](std::string_view event) {
    events->emplace_back(event);
    return true;
  });
}

bool BeginsWithFormOf(const std::deque<std::string>& stored, std::string_view event) {
  return !stored.empty() && IsStoredForm(stored.front(), event);
}

// `removed`: the removals of the chunk's second.
std::vector<std::uint64_t> NumbersRemovedWith(const ChunkKey& chunk,
                                              std::span<const ChunkKey> removed) {
  std::vector<std::uint64_t> numbers;
  if (removed.empty()) return numbers;
  const ChunkKey mark = RestoreMarkOf(chunk);
  for (const ChunkKey& key : removed) {
    if (key == mark || IsRemainderOf(chunk, key)) numbers.push_back(key.number);
  }
  return numbers;
}

}  // namespace

std::string_view StoredBefore::Held::JsonAt(std::size_t index) const {
  const std::size_t begin = index == 0 ? 0 : records[index - 1].end;
  return std::string_view(lines).substr(begin, records[index].end - 1 - begin);
}

Status StoredBefore::Add(std::uint64_t record, const EventPlace& place, std::string_view json) {
  RETURN_IF_ERROR(Look(place.epoch));
  return Pass(record, place, json);
}

Status StoredBefore::Flush(EpochRange seconds) {
  while (OldestHeld(seconds)) RETURN_IF_ERROR(Release(held_.lower_bound({seconds.first, 0})));
  return OkStatus();
}

std::optional<Epoch> StoredBefore::OldestHeld(EpochRange seconds) const {
  const auto held = held_.lower_bound({seconds.first, 0});
  if (held == held_.end() || held->first.first >= seconds.limit) return std::nullopt;
  return held->first.first;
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
  const auto learn = [&](const ChunkInfo& info) {
    const auto removed =
        std::equal_range(page.removed.begin(), page.removed.end(), info.key,
                         [](const ChunkKey& a, const ChunkKey& b) { return a.epoch < b.epoch; });
    const Stream stream{info.key.epoch, HashOfName(info.key.type, info.key.subtype)};
    known_.emplace(std::pair(stream, PlaceOfNumber(info.key.number)),
                   Known{.number = info.key.number,
                         .raw_bytes = info.raw_bytes,
                         .events = info.events,
                         .value_bytes = info.value_bytes,
                         .value_crc = info.value_crc,
                         .removed = NumbersRemovedWith(info.key, {removed.first, removed.second})});
  };
  for (const Second& second : page.seconds) std::ranges::for_each(second.chunks, learn);
  std::ranges::for_each(page.lost, learn);
}

Status StoredBefore::Pass(std::uint64_t record, const EventPlace& place, std::string_view json) {
  if (known_.empty() && held_.empty() && other_forms_.empty()) {
    return sink_({source_, record, events_}, place, json);
  }
  const Stream stream{place.epoch, HashOfName(place.type, place.subtype)};
  if (SkipOtherForm(stream, json)) return OkStatus();
  auto held = held_.find(stream);
  if (held == held_.end()) {
    const auto [begin, end] = known_.equal_range({stream, PlaceInNumber(record)});
    if (begin == end) return sink_({source_, record, events_}, place, json);
    held = held_
               .emplace(stream, Held{.type = std::string(place.type),
                                     .subtype = std::string(place.subtype)})
               .first;
    for (auto chunk = begin; chunk != end; ++chunk) held->second.chunks.push_back(chunk->second);
  }
  return Hold(held, record, json);
}

bool StoredBefore::IsOfInput(const Known& chunk, std::uint64_t record, ByteSpan lines) const {
  const auto is_of = [&](std::uint64_t source) {
    return IsChunkNumberOf(chunk.number, {source, record}, lines);
  };
  return is_of(source_) || std::ranges::any_of(former_sources_, is_of);
}

Status StoredBefore::Hold(HeldStreams::iterator held, std::uint64_t record, std::string_view json) {
  Held& stream = held->second;
  stream.lines.append(json).push_back('\n');
  stream.records.push_back({record, stream.lines.size()});
  held_bytes_ += json.size() + 1;
  const std::size_t size = stream.lines.size();
  for (const Known& chunk : stream.chunks) {
    if (chunk.raw_bytes != size) continue;
    if (!IsOfInput(chunk, stream.records[0].record, stream.lines)) continue;
    if (chunk.events != stream.records.size()) {
      const Status restored =
          restore_({held->first.first, stream.type, stream.subtype}, chunk.number, stream.lines);
      if (SaysRemoved(restored)) return Release(held);
      RETURN_IF_ERROR(restored);
    } else {
      RETURN_IF_ERROR(Keep({held->first.first, stream.type, stream.subtype}, chunk, stream.lines));
    }
    events_ += chunk.events;
    vain_reads_ = 0;
    Take(held);
    return OkStatus();
  }
  std::erase_if(stream.chunks, [&](const Known& chunk) { return chunk.raw_bytes <= size; });
  if (stream.chunks.empty()) return Release(held);
  return held_bytes_ > kMaxHeldBytes ? Release(held_.begin()) : OkStatus();
}

Status StoredBefore::Keep(const EventPlace& place, const Known& chunk, ByteSpan lines) {
  return confirm_(place,
                  {.key = {.number = chunk.number},
                   .events = chunk.events,
                   .raw_bytes = chunk.raw_bytes,
                   .value_bytes = chunk.value_bytes,
                   .value_crc = chunk.value_crc},
                  chunk.removed, lines);
}

StoredBefore::Held StoredBefore::Take(HeldStreams::iterator held) {
  Held stream = std::move(held->second);
  held_.erase(held);
  held_bytes_ -= stream.lines.size();
  return stream;
}

// No chunk holds all of these lines. One may have them in another form, or begin behind the first.
Status StoredBefore::Release(HeldStreams::iterator held) {
  const Stream key = held->first;
  const Held stream = Take(held);
  const EventPlace place{key.first, stream.type, stream.subtype};
  ASSIGN_OR_RETURN(const bool is_stored, FindOtherForm(key, stream));
  if (!is_stored) {
    RETURN_IF_ERROR(sink_({source_, stream.records[0].record, events_}, place, stream.JsonAt(0)));
  }
  for (std::size_t i = 1; i < stream.records.size(); ++i) {
    RETURN_IF_ERROR(Pass(stream.records[i].record, place, stream.JsonAt(i)));
  }
  return OkStatus();
}

// Whether a chunk of this input begins with the first held record. The chunk's further events are
// then in `other_forms_`.
StatusOr<bool> StoredBefore::FindOtherForm(const Stream& stream, const Held& held) {
  const std::uint64_t record = held.records[0].record;
  const EventPlace place{stream.first, held.type, held.subtype};
  const auto [begin, end] = known_.equal_range({stream, PlaceInNumber(record)});
  // Several chunks can begin at one record, such as after an edit. The longest covers the most.
  std::vector<Known> chunks;
  for (auto known = begin; known != end; ++known) chunks.push_back(known->second);
  std::ranges::stable_sort(chunks, std::greater(), &Known::events);
  for (const Known& chunk : chunks) {
    if (!read_ || vain_reads_ >= kMaxVainReads) break;
    ++vain_reads_;
    ASSIGN_OR_RETURN(const Bytes lines, read_(place, chunk.number));
    std::deque<std::string> events;
    AppendEventsOf(lines, &events);
    if (IsOfInput(chunk, record, lines)) {
      other_forms_[stream] = std::move(events);
      if (!SkipOtherForm(stream, held.JsonAt(0))) continue;
      RETURN_IF_ERROR(Keep(place, chunk));
      return true;
    }
    // The number of a deletion's remainder does not show its input. Only its events do.
    for (std::size_t i = 0; lines.size() < chunk.raw_bytes && i < held.records.size(); ++i) {
      const std::string_view json = held.JsonAt(i);
      if (!BeginsWithFormOf(events, json)) continue;
      if (events.front() != json) {
        return FailedPrecondition(
            "an earlier load converted the lines of second {} to different JSON, and some of those "
            "events were deleted since, so this load cannot tell which lines are new: put the new "
            "lines into a file of their own",
            stream.first);
      }
      events.pop_front();
    }
  }
  return false;
}

// Whether the record is the next one in `other_forms_`. If not, the file was edited here.
bool StoredBefore::SkipOtherForm(const Stream& stream, std::string_view json) {
  const auto found = other_forms_.find(stream);
  if (found == other_forms_.end()) return false;
  std::deque<std::string>& events = found->second;
  const bool is_stored = BeginsWithFormOf(events, json);
  if (is_stored) events.pop_front();
  if (!is_stored || events.empty()) other_forms_.erase(found);
  if (!is_stored) return false;
  ++events_;
  vain_reads_ = 0;
  return true;
}

}  // namespace carillon
