#include "query/stages/row_stream.h"

#include <algorithm>

namespace carillon::sql {

PartSizes PartSizes::Of(const Limits& limits) {
  constexpr std::size_t kMib = 1 << 20;
  const std::size_t memory = limits.budget != nullptr ? limits.budget->limit() : limits.memory;
  return {.memory = memory,
          .whole = std::min(memory / 16, 24 * kMib),
          .ordered = std::min(memory / 4, 512 * kMib),
          .part = std::min(memory / 64, 2 * kMib),  // it stays in the processor's cache
          .slice = std::min(memory / 12, 64 * kMib),
          .few_events = 100'000};
}

// The rest is for the stages after the store, which may have a store of their own.
std::size_t PartRunner::RoomFor(std::size_t own) const {
  const std::size_t used = limits_->budget != nullptr ? limits_->budget->used() : own;
  const std::size_t others = std::min(used - std::min(used, own), sizes_.memory);
  return std::max((sizes_.memory - others) / 5 * 3, sizes_.memory / 16);
}

Status PartRunner::RunOnly(const Demand& demand, const Fill& fill) {
  const Part part{.number = 0, .is_only = true, .warnings = &warnings_};
  const std::unique_ptr<PartSink> sink = demand.open(part);
  RETURN_IF_ERROR(fill(0, part, sink.get()));
  return sink->Commit();
}

Status PartRunner::RunSome(const Demand& demand, std::span<const std::size_t> bytes,
                           std::uint64_t* parts, const Fill& fill) {
  constexpr std::size_t kMaxAtOnce = 64;
  for (std::size_t first = 0, count = 0; first < bytes.size(); first += count) {
    std::size_t held = bytes[first];
    for (count = 1; count < std::min(kMaxAtOnce, bytes.size() - first); ++count) {
      held += bytes[first + count];
      if (held > sizes_.memory / 16) break;
    }
    std::vector<Warnings> warnings(count);
    std::vector<Part> running;
    std::vector<std::unique_ptr<PartSink>> sinks;
    for (Warnings& own : warnings) {
      running.push_back({.number = (*parts)++, .is_only = false, .warnings = &own});
      sinks.push_back(demand.open(running.back()));
    }
    const auto work = [&](std::size_t i) { return fill(first + i, running[i], sinks[i].get()); };
    if (for_each_ && count > 1) {
      RETURN_IF_ERROR(for_each_(count, work));
    } else {
      for (std::size_t i = 0; i < count; ++i) RETURN_IF_ERROR(work(i));
    }
    for (std::size_t i = 0; i < count; ++i) {
      if (limits_->poll) RETURN_IF_ERROR(limits_->poll());
      RETURN_IF_ERROR(sinks[i]->Commit());
      sinks[i].reset();
      warnings_.Merge(warnings[i]);
    }
  }
  return OkStatus();
}

RowStream StreamOf(PartRunner* runner, std::shared_ptr<const Result> result) {
  const std::size_t width = result->names.size();
  const auto read = [runner, result = std::move(result)](const Demand& demand) {
    return runner->RunOnly(demand, [&](std::size_t, const Part&, PartSink* sink) {
      for (const std::vector<Value>& row : result->rows) RETURN_IF_ERROR(sink->Add(row, 1));
      return sink->End(result->estimated);
    });
  };
  return {.width = width, .read = read};
}

}  // namespace carillon::sql
