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

StoredBefore::Text StoredBefore::Held::TextAt(std::size_t index) const {
  const std::size_t begin = index == 0 ? 0 : records[index - 1].end;
  const Line& line = records[index];
  const std::string_view json = std::string_view(lines).substr(begin, line.end - 1 - begin);
  return {json, line.source.empty() ? json : line.source};
}

Status StoredBefore::Add(std::uint64_t record, const EventPlace& place, const Text& text) {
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

Status StoredBefore::Pass(std::uint64_t record, const EventPlace& place, const Text& text) {
  if (known_.empty() && held_.empty() && other_forms_.empty()) {
    return sink_({source_, record, events_}, place, text);
  }
  const Stream stream{place.epoch, HashOfName(place.type, place.subtype)};
  ASSIGN_OR_RETURN(const bool is_stored, SkipOtherForm(stream, record, place, text));
  if (is_stored) return OkStatus();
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

Status StoredBefore::Hold(HeldStreams::iterator held, std::uint64_t record, const Text& text) {
  Held& stream = held->second;
  stream.lines.append(text.json).push_back('\n');
  stream.records.push_back(
      {record, stream.lines.size(), std::string(text.source == text.json ? "" : text.source)});
  held_bytes_ += text.json.size() + 1;
  const std::size_t size = stream.lines.size();
  for (const Known& chunk : stream.chunks) {
    if (chunk.raw_bytes != size) continue;
    if (!IsChunkNumberOf(chunk.number, {source_, stream.records[0].record}, stream.lines)) continue;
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
    RETURN_IF_ERROR(sink_({source_, stream.records[0].record, events_}, place, stream.TextAt(0)));
  }
  for (std::size_t i = 1; i < stream.records.size(); ++i) {
    RETURN_IF_ERROR(Pass(stream.records[i].record, place, stream.TextAt(i)));
  }
  return OkStatus();
}

// Whether a chunk of this input begins with the first held record. The chunk's further events are
// then in `other_forms_`.
StatusOr<bool> StoredBefore::FindOtherForm(const Stream& stream, const Held& held) {
  const std::uint64_t record = held.records[0].record;
  const EventPlace place{stream.first, held.type, held.subtype};
  const auto [begin, end] = known_.equal_range({stream, PlaceInNumber(record)});
  // Earlier versions may have stored the first records twice. The longest chunk covers the most.
  std::vector<Known> chunks;
  for (auto known = begin; known != end; ++known) chunks.push_back(known->second);
  std::ranges::stable_sort(chunks, std::greater(), &Known::events);
  for (const Known& chunk : chunks) {
    if (!read_ || vain_reads_ >= kMaxVainReads) break;
    ++vain_reads_;
    ASSIGN_OR_RETURN(const Bytes lines, read_(place, chunk.number));
    std::deque<std::string> events;
    AppendEventsOf(lines, &events);
    if (IsChunkNumberOf(chunk.number, {source_, record}, lines)) {
      other_forms_[stream] = std::move(events);
      ASSIGN_OR_RETURN(const bool is_stored, SkipOtherForm(stream, record, place, held.TextAt(0)));
      if (!is_stored) continue;
      RETURN_IF_ERROR(Keep(place, chunk));
      return true;
    }
    // The number of a deletion's remainder does not show its input. Only its events do.
    for (std::size_t i = 0; lines.size() < chunk.raw_bytes && i < held.records.size(); ++i) {
      const Text text = held.TextAt(i);
      if (CountStoredForms(text.source, text.json, events) == 0) continue;
      if (events.front() != text.json) {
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
StatusOr<bool> StoredBefore::SkipOtherForm(const Stream& stream, std::uint64_t record,
                                           const EventPlace& place, const Text& text) {
  const auto found = other_forms_.find(stream);
  if (found == other_forms_.end()) return false;
  std::deque<std::string>& events = found->second;
  std::size_t count = CountStoredForms(text.source, text.json, events);
  // A log entry that was stored line by line may continue in further chunks.
  const auto more_lines = static_cast<std::size_t>(std::ranges::count(text.source, '\n'));
  for (std::size_t had = 0; count == 0 && had < events.size() && events.size() <= more_lines;) {
    had = events.size();
    const auto [begin, end] = known_.equal_range({stream, PlaceInNumber(record + had)});
    for (auto known = begin; known != end && events.size() == had; ++known) {
      const std::uint64_t number = known->second.number;
      ASSIGN_OR_RETURN(const Bytes lines, read_(place, number));
      if (!IsChunkNumberOf(number, {source_, record + had}, lines)) continue;
      RETURN_IF_ERROR(Keep(place, known->second));
      AppendEventsOf(lines, &events);
    }
    count = CountStoredForms(text.source, text.json, events);
  }
  events.erase(events.begin(), events.begin() + static_cast<std::ptrdiff_t>(count));
  if (count == 0 || events.empty()) other_forms_.erase(found);
  if (count == 0) return false;
  ++events_;
  vain_reads_ = 0;
  return true;
}

}  // namespace carillon
