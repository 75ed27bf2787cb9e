#include "collector/pipeline/punctual_events.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/check.h"

namespace carillon {

Epoch PunctualEvents::LastClosed(std::int64_t wall_us, Duration lateness) {
  const std::int64_t passed_us = wall_us - lateness / std::chrono::microseconds(1) - 1;
  return Epoch(static_cast<std::uint64_t>(std::max<std::int64_t>(passed_us / 1'000'000 - 1, 0)));
}

PunctualEvents::Runs PunctualEvents::Find(const IntakeRequest& request, Epoch closed,
                                          std::span<const EventFate> fates) {
  Runs runs;
  for (std::uint32_t place = 0; place < request.events.size(); ++place) {
    const Epoch epoch(static_cast<std::uint64_t>(request.events[place].time_us) / 1'000'000);
    if (epoch <= closed || (!fates.empty() && fates[place] == EventFate::kCovered)) continue;
    if (!runs.empty() && runs.back().epoch == epoch && runs.back().limit == place) {
      ++runs.back().limit;
    } else {
      runs.push_back({.epoch = epoch, .first = place, .limit = place + 1});
    }
  }
  return runs;
}

void PunctualEvents::Add(const Runs& runs) {
  for (const Run& run : runs) events_[run.epoch] += run.limit - run.first;
}

void PunctualEvents::Remove(const Runs& runs) {
  for (const Run& run : runs) Subtract(run.epoch, run.limit - run.first);
}

void PunctualEvents::Subtract(Epoch epoch, std::uint64_t events) {
  const auto second = events_.find(epoch);
  CHECK(second != events_.end() && second->second >= events);
  second->second -= events;
  if (second->second == 0) events_.erase(second);
}

void PunctualEvents::HandleKept(Runs runs, std::uint64_t request) {
  std::size_t events = 0;
  for (const Run& run : runs) events += run.limit - run.first;
  if (events > 0) requests_.emplace(request, Request{.runs = std::move(runs), .left = events});
}

void PunctualEvents::HandleWritten(std::span<const CoveredEvent> events) {
  auto request = requests_.end();
  for (const CoveredEvent& event : events) {
    if (request == requests_.end() || request->first != event.request) {
      request = requests_.find(event.request);
      if (request == requests_.end()) continue;
    }
    const Runs& runs = request->second.runs;
    const auto run = std::ranges::upper_bound(runs, event.place, {}, &Run::limit);
    if (run == runs.end() || event.place < run->first) continue;
    Subtract(run->epoch, 1);
    if (--request->second.left == 0) request = requests_.erase(request);
  }
}

std::optional<Epoch> PunctualEvents::oldest() const {
  if (events_.empty()) return std::nullopt;
  return events_.begin()->first;
}

}  // namespace carillon
