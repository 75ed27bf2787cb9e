#include "collector/pipeline/chunk_encoder.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/checksum.h"
#include "base/chunk/dictionary.h"
#include "base/model/event_origin.h"
#include "base/process/log.h"

namespace carillon {
namespace {

// The half whose first event is the chunk's event number `first`. The upper bits of the numbers
// keep the events of a chunk in order, however often it is halved.
NewChunk HalfOf(const OutboxChunk& whole, std::uint64_t first, ByteSpan lines,
                const Dictionary* dictionary) {
  const std::uint64_t number = whole.info.key.number;
  const std::uint64_t place = std::max(PlaceOfNumber(number), PlaceInNumber(0)) - PlaceInNumber(0);
  NewChunk half{.chunk = whole, .value = SharedBytes(EncodeChunkValue(lines, dictionary))};
  half.chunk.replaces = 0;
  half.chunk.info = {.key = whole.info.key,
                     .events = ForEachEvent(lines, [](std::string_view) { return true; }),
                     .raw_bytes = lines.size(),
                     .value_bytes = static_cast<std::uint32_t>(half.value.size()),
                     .value_crc = Crc32c(half.value.view())};
  half.chunk.info.key.number =
      ChunkNumberOf({.source = number + first, .record = place + first}, lines);
  return half;
}

}  // namespace

ChunkEncoder::ChunkEncoder(ChunkEncoderOptions options) : options_(std::move(options)) {
  if (options_.dictionaries) {
    dictionaries_.emplace(*options_.dictionaries, DictionaryMakerOptions{.clock = options_.clock});
  }
}

std::shared_ptr<const Dictionary> ChunkEncoder::ChooseDictionary(const ChunkKey& key,
                                                                 const EventsOfChunk& events) {
  if (!dictionaries_ || events.lines.size() > kMaxRawBytesWithDictionary) return nullptr;
  std::shared_ptr<const Dictionary> chosen =
      dictionaries_->Choose(DictionaryKeyOf(key, events.stream->bucket, 0), events.lines);
  if (chosen && in_use_.insert_or_assign(chosen->id(), chosen).second) {
    std::erase_if(in_use_, [](const auto& one) { return one.second.expired(); });
  }
  return chosen;
}

// Null: the chunk needs none, or it cannot be found.
StatusOr<std::shared_ptr<const Dictionary>> ChunkEncoder::DictionaryOf(const OutboxChunk& chunk,
                                                                       ByteSpan value) {
  const std::uint32_t id = DictionaryIdOf(value);
  std::shared_ptr<const Dictionary> found;
  if (const auto used = in_use_.find(id); used != in_use_.end()) found = used->second.lock();
  if (id == 0 || found || !options_.dictionaries || !options_.dictionaries->find) return found;
  ASSIGN_OR_RETURN(const auto stored,
                   options_.dictionaries->find(DictionaryKeyOf(chunk.info.key, chunk.bucket, 0)));
  for (const auto& one : stored) {
    if (one->id() == id) found = one;
  }
  return found;
}

std::optional<Bytes> ChunkEncoder::WithoutDictionary(const OutboxChunk& chunk, ByteSpan value,
                                                     bool may_wait) {
  const auto used = in_use_.find(DictionaryIdOf(value));
  if (!may_wait && (used == in_use_.end() || used->second.expired())) return std::nullopt;
  const auto dictionary = DictionaryOf(chunk, value).value_or(nullptr);
  if (dictionary == nullptr) return std::nullopt;
  const StatusOr<Bytes> lines = DecodeChunkValue(value, dictionary.get());
  return lines.ok() ? std::optional(EncodeChunkValue(*lines)) : std::nullopt;
}

StatusOr<std::vector<NewChunk>> ChunkEncoder::Halve(const OutboxChunk& chunk, ByteSpan value) {
  ASSIGN_OR_RETURN(const auto dictionary, DictionaryOf(chunk, value));
  const StatusOr<Bytes> lines = DecodeChunkValue(value, dictionary.get());
  if (!lines.ok()) return InvalidArgument("{}", Message(lines.status()));
  const std::uint64_t first_events = chunk.info.events / 2;
  std::uint64_t seen = 0;
  std::size_t middle = 0;
  ForEachEvent(*lines, [&](std::string_view event) {
    if (seen++ == first_events) middle = static_cast<std::size_t>(event.data() - lines->data());
    return middle == 0;
  });
  if (middle == 0) return InvalidArgument("it has fewer events than its record states");
  const ByteSpan all = *lines;
  return std::vector{HalfOf(chunk, 0, all.substr(0, middle), dictionary.get()),
                     HalfOf(chunk, first_events, all.substr(middle), dictionary.get())};
}

std::vector<NewChunk> ChunkEncoder::Encode(const EventsOfChunk& events) {
  const StreamName& stream = *events.stream;
  const ChunkKey key{.epoch = events.epoch,
                     .dc = options_.dc,
                     .cell = options_.cell,
                     .type = stream.type,
                     .subtype = stream.subtype};
  const std::shared_ptr<const Dictionary> dictionary = ChooseDictionary(key, events);
  std::size_t limit_bytes = options_.max_chunk_bytes;
  if (options_.max_chunk_bytes_of) {
    limit_bytes = std::min(limit_bytes, options_.max_chunk_bytes_of(stream.bucket));
  }
  std::vector<EncodedChunk> encoded = EncodeLines(events.lines, limit_bytes, dictionary.get());
  if (dictionary) {
    dictionary_chunks_ += encoded.size();
    dictionary_events_ += events.covered.size();
  }

  std::vector<NewChunk> chunks;
  auto covered = events.covered.begin();
  for (EncodedChunk& one : encoded) {
    const auto limit = covered + static_cast<std::ptrdiff_t>(one.events);
    NewChunk& chunk = chunks.emplace_back();
    chunk.chunk = {.tenant = stream.tenant,
                   .bucket = stream.bucket,
                   .info = {.key = key,
                            .events = one.events,
                            .raw_bytes = one.raw_bytes,
                            .value_bytes = static_cast<std::uint32_t>(one.value.size()),
                            .value_crc = Crc32c(one.value)},
                   .created = WallSeconds(options_.clock->WallNow())};
    chunk.covered.assign(covered, limit);
    // Requests come in the order in which they were looked at, which is not always that of numbers.
    std::sort(chunk.covered.begin(), chunk.covered.end());
    covered = limit;
    chunk.value = SharedBytes(std::move(one.value));
  }
  CHECK(covered == events.covered.end());
  return chunks;
}

void ChunkEncoder::LogFailures() {
  if (!dictionaries_) return;
  const std::uint64_t failures = dictionaries_->failures();
  if (std::exchange(logged_failures_, failures) == failures) return;
  LogWarning("dictionaries: {}: small chunks may be compressed without a dictionary",
             ToString(dictionaries_->failure()));
}

DictionaryStats ChunkEncoder::stats() const {
  DictionaryStats stats{.chunks = dictionary_chunks_, .events = dictionary_events_};
  if (dictionaries_) {
    stats.dictionaries = dictionaries_->adopted();
    stats.failures = dictionaries_->failures();
  }
  return stats;
}

}  // namespace carillon
