#include "feed/services/backup/catalog.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/chunk/dictionary.h"
#include "base/model/epoch_set.h"

namespace carillon::backup {
namespace {

Stream StreamOf(const ChunkKey& key) {
  return {.dc = key.dc, .cell = key.cell, .type = key.type, .subtype = key.subtype};
}

// 0 is no time.
std::uint32_t EarlierTime(std::uint32_t a, std::uint32_t b) {
  return a == 0 || b == 0 ? a + b : std::min(a, b);
}

// Requires: the indexes of packs are in the order of their ids.
Line Unite(const Line& a, const Line& b) {
  const auto rank = [](const Line& line) {
    const bool is_pruned = line.saved_at != 0 && !line.has_value();
    // Only an erasure lowers the events of a key. A prune beside it must not bring them back.
    const std::uint64_t fewness = line.has_value() ? ~line.events : 0;
    return std::tuple(is_pruned, line.has_value(), fewness, line.pack, line.offset, line.events,
                      line.raw_bytes);
  };
  Line line = rank(a) < rank(b) ? b : a;
  line.saved_at = EarlierTime(a.saved_at, b.saved_at);
  line.removed_at = EarlierTime(a.removed_at, b.removed_at);
  return line;
}

// Keeps the items that a line names by `index`, in the order of `by_key`, and renumbers the lines.
template <typename Key, typename Item>
void Renumber(std::map<Key, std::uint32_t>* by_key, std::vector<Item>* items,
              std::uint32_t Line::*index, std::vector<Line>* lines) {
  std::vector<bool> is_used(items->size());
  for (const Line& line : *lines) {
    if (line.*index < is_used.size()) is_used[line.*index] = true;
  }
  std::erase_if(*by_key, [&](const auto& one) { return !is_used[one.second]; });
  std::vector<std::uint32_t> numbers(items->size());
  std::vector<Item> sorted;
  for (auto& [key, at] : *by_key) {
    numbers[at] = static_cast<std::uint32_t>(sorted.size());
    sorted.push_back(std::move((*items)[at]));
    at = numbers[at];
  }
  for (Line& line : *lines) {
    if (line.*index < numbers.size()) line.*index = numbers[line.*index];
  }
  *items = std::move(sorted);
}

}  // namespace

ChunkKey Catalog::KeyOf(const Line& line) const {
  const Stream& stream = streams[line.stream];
  return {.epoch = Epoch(hour.hour * kHourSeconds + line.second),
          .dc = stream.dc,
          .cell = stream.cell,
          .type = stream.type,
          .subtype = stream.subtype,
          .number = line.number};
}

ChunkInfo Catalog::InfoOf(const Line& line) const {
  return {.key = KeyOf(line),
          .events = line.events,
          .raw_bytes = line.raw_bytes,
          .value_bytes = line.value_bytes,
          .value_crc = line.value_crc};
}

const Bytes* Catalog::DictionaryOf(const Line& line) const {
  const auto found =
      dictionaries.find(DictionaryKeyOf(KeyOf(line), hour.bucket.name, line.dictionary));
  return found == dictionaries.end() ? nullptr : &found->second;
}

const Line* Catalog::Find(const ChunkKey& key) const {
  const Stream wanted = StreamOf(key);
  const auto stream = std::ranges::lower_bound(streams, wanted);
  if (key.epoch.value() / kHourSeconds != hour.hour) return nullptr;
  if (stream == streams.end() || *stream != wanted) return nullptr;
  const auto order = std::tuple(static_cast<std::uint32_t>(key.epoch.value() % kHourSeconds),
                                static_cast<std::uint32_t>(stream - streams.begin()), key.number);
  const auto line = std::ranges::lower_bound(lines, order, {}, &Line::order);
  return line != lines.end() && line->order() == order ? &*line : nullptr;
}

std::span<const Line> Catalog::LinesIn(const EpochRange& range) const {
  const auto from = [&](Epoch epoch) {
    return std::ranges::lower_bound(lines, epoch.value(), {}, [&](const Line& line) {
      return hour.hour * kHourSeconds + line.second;
    });
  };
  return {from(range.first), from(std::max(range.first, range.limit))};
}

std::uint64_t Catalog::LastChange() const {
  std::uint32_t last = 0;
  for (const Line& line : lines) last = std::max({last, line.saved_at, line.removed_at});
  return last;
}

std::uint32_t CatalogBuilder::IndexOf(Stream stream) {
  const auto [at, is_new] =
      streams_.try_emplace(std::move(stream), static_cast<std::uint32_t>(streams_.size()));
  if (is_new) catalog_.streams.push_back(at->first);
  return at->second;
}

std::uint32_t CatalogBuilder::IndexOf(const FileId& pack) {
  const auto [at, is_new] = packs_.try_emplace(pack, static_cast<std::uint32_t>(packs_.size()));
  if (is_new) catalog_.packs.push_back({.id = pack});
  return at->second;
}

void CatalogBuilder::Add(const ChunkKey& key, Line line, const std::optional<FileId>& pack) {
  CHECK(key.epoch.value() / kHourSeconds == catalog_.hour.hour);
  line.second = static_cast<std::uint32_t>(key.epoch.value() % kHourSeconds);
  line.stream = IndexOf(StreamOf(key));
  line.number = key.number;
  line.pack = pack ? IndexOf(*pack) : Line::kNoPack;
  if (!pack) line.offset = line.dictionary = 0;
  catalog_.lines.push_back(line);
}

void CatalogBuilder::AddPack(const Pack& pack) {
  catalog_.packs[IndexOf(pack.id)] = pack;
}

void CatalogBuilder::AddDictionary(const ChunkKey& key, ByteSpan bytes) {
  catalog_.dictionaries.try_emplace(key, bytes);
}

void CatalogBuilder::AddAll(Catalog other) {
  std::vector<std::uint32_t> streams;
  streams.reserve(other.streams.size());
  for (Stream& stream : other.streams) streams.push_back(IndexOf(std::move(stream)));
  std::vector<std::uint32_t> packs;
  for (const Pack& pack : other.packs) {
    AddPack(pack);
    packs.push_back(IndexOf(pack.id));
  }
  for (Line& line : other.lines) {
    line.stream = streams[line.stream];
    if (line.has_value()) line.pack = packs[line.pack];
  }
  if (catalog_.lines.empty()) {
    catalog_.lines = std::move(other.lines);
  } else {
    catalog_.lines.insert(catalog_.lines.end(), other.lines.begin(), other.lines.end());
  }
  catalog_.dictionaries.merge(other.dictionaries);
}

Catalog CatalogBuilder::Finish() && {
  std::vector<Line>& lines = catalog_.lines;
  Renumber(&streams_, &catalog_.streams, &Line::stream, &lines);
  Renumber(&packs_, &catalog_.packs, &Line::pack, &lines);
  if (!std::ranges::is_sorted(lines, {}, &Line::order)) std::ranges::sort(lines, {}, &Line::order);
  std::size_t kept = 0;
  for (const Line& line : lines) {
    if (kept > 0 && lines[kept - 1].order() == line.order()) {
      lines[kept - 1] = Unite(lines[kept - 1], line);
    } else {
      lines[kept++] = line;
    }
  }
  lines.resize(kept);
  Renumber(&packs_, &catalog_.packs, &Line::pack, &lines);  // some had only second copies
  return std::move(catalog_);
}

}  // namespace carillon::backup
