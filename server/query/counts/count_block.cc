#include "server/query/counts/count_block.h"

#include <algorithm>

#include "base/coding.h"

namespace carillon {

void ChunkTotals::Add(const ChunkTotals& other) {
  events += other.events;
  raw_bytes += other.raw_bytes;
  value_bytes += other.value_bytes;
  if (other.first) first = std::min(first.value_or(*other.first), *other.first);
}

void ChunkTotals::Add(const ChunkInfo& chunk) {
  Add({.events = chunk.events,
       .raw_bytes = chunk.raw_bytes,
       .value_bytes = chunk.value_bytes,
       .first = chunk.key.epoch});
}

void CountBlockBuilder::Add(const Second& second) {
  const std::uint64_t place = (second.epoch.value() - first_) / step_;
  Step& step = steps_.at(place);
  for (const ChunkInfo& chunk : second.chunks) {
    const auto name = std::tie(chunk.key.dc, chunk.key.type, chunk.key.subtype);
    auto series = series_.find(name);
    if (series == series_.end()) {
      series = series_.emplace(name, static_cast<std::uint32_t>(series_.size())).first;
    }
    if (step.events.size() <= series->second) step.events.resize(series_.size());
    step.events[series->second] += chunk.events;
    step.totals.Add(chunk);
    if (LacksCount(chunk)) lacking_ |= std::uint64_t{1} << place;
  }
}

Bytes CountBlockBuilder::Finish() const {
  Bytes out;
  for (const std::uint64_t number : {first_, step_, lacking_, std::uint64_t{series_.size()}}) {
    PutVarint(&out, number);
  }
  std::vector<const Name*> names(series_.size());
  for (const auto& [name, number] : series_) names[number] = &name;
  for (std::size_t i = 0; i < names.size(); ++i) {
    std::apply([&](const auto&... parts) { (PutString(&out, parts), ...); }, *names[i]);
    std::uint64_t events = 0;
    for (const Step& step : steps_) events += i < step.events.size() ? step.events[i] : 0;
    PutVarint(&out, events);
  }
  for (const Step& step : steps_) {
    PutVarint(&out, step.totals.first ? step.totals.first->value() - first_ + 1 : 0);
    if (!step.totals.first) continue;
    PutVarint(&out, step.totals.events);
    PutVarint(&out, step.totals.raw_bytes);
    PutVarint(&out, step.totals.value_bytes);
    Bytes cells;
    for (std::size_t i = 0, next = 0; i < step.events.size(); ++i) {
      if (step.events[i] == 0) continue;
      PutVarint(&cells, i - next);
      PutVarint(&cells, step.events[i]);
      next = i + 1;
    }
    PutString(&out, cells);
  }
  return out;
}

StatusOr<CountBlock> CountBlock::Decode(ByteSpan bytes) {
  Decoder decoder(bytes);
  CountBlock block;
  block.first = decoder.Varint();
  block.step = decoder.Varint();
  const std::uint64_t lacking = decoder.Varint();
  block.series.resize(std::min<std::uint64_t>(decoder.Varint(), decoder.remaining()));
  for (Series& series : block.series) {
    series.dc = decoder.String();
    series.type = decoder.String();
    series.subtype = decoder.String();
    series.events = decoder.Varint();
  }
  std::size_t place = 0;
  for (Step& step : block.steps) {
    step.lacks_count = (lacking >> place++ & 1) != 0;
    const std::uint64_t first = decoder.Varint();
    if (first == 0) continue;
    step.totals.first = Epoch(block.first + first - 1);
    step.totals.events = decoder.Varint();
    step.totals.raw_bytes = decoder.Varint();
    step.totals.value_bytes = decoder.Varint();
    step.cells = decoder.String();
  }
  if (!decoder.Done() || block.step == 0) return DataLoss("malformed block of stored event counts");
  return block;
}

std::vector<std::uint64_t> CountBlock::EventsOf(std::size_t first_step,
                                                std::size_t limit_step) const {
  std::vector<std::uint64_t> events(series.size());
  if (limit_step - first_step == kBlockSteps) {
    std::ranges::transform(series, events.begin(), &Series::events);
    return events;
  }
  for (std::size_t at = first_step; at < limit_step; ++at) {
    Decoder cells(steps.at(at).cells);
    for (std::uint64_t i = 0; cells.remaining() > 0; ++i) {
      i += cells.Varint();
      const std::uint64_t count = cells.Varint();
      if (i < events.size()) events[i] += count;
    }
  }
  return events;
}

}  // namespace carillon
