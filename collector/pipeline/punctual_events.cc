#include "collector/pipeline/punctual_events.h"

#include <algorithm>
#include <chrono>
#include <string_view>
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
  std::map<std::string_view, std::shared_ptr<const std::string>> buckets;
  for (std::uint32_t place = 0; place < request.events.size(); ++place) {
    const PreparedEvent& event = request.events[place];
    const Epoch epoch(static_cast<std::uint64_t>(event.time_us) / 1'000'000);
    if (epoch <= closed || (!fates.empty() && fates[place] == EventFate::kCovered)) continue;
    if (!runs.empty() && runs.back().epoch == epoch && runs.back().limit == place &&
        *runs.back().bucket == event.bucket) {
      ++runs.back().limit;
      continue;
    }
    std::shared_ptr<const std::string>& bucket = buckets[event.bucket];
    if (bucket == nullptr) bucket = std::make_shared<const std::string>(event.bucket);
    runs.push_back({.bucket = bucket, .epoch = epoch, .first = place, .limit = place + 1});
  }
  return runs;
}

void PunctualEvents::Add(const Runs& runs) {
  for (const Run& run : runs) events_[*run.bucket][run.epoch] += run.limit - run.first;
}

void PunctualEvents::Remove(const Runs& runs) {
  for (const Run& run : runs) Subtract(run, run.limit - run.first);
}

void PunctualEvents::Subtract(const Run& run, std::uint64_t events) {
  const auto bucket = events_.find(*run.bucket);
  CHECK(bucket != events_.end());
  const auto second = bucket->second.find(run.epoch);
  CHECK(second != bucket->second.end() && second->second >= events);
  second->second -= events;
  if (second->second == 0) bucket->second.erase(second);
  if (bucket->second.empty()) events_.erase(bucket);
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
    Subtract(*run, 1);
    if (--request->second.left == 0) request = requests_.erase(request);
  }
}

std::map<std::string, Epoch> PunctualEvents::Oldest() const {
  std::map<std::string, Epoch> oldest;
  for (const auto& [bucket, seconds] : events_) oldest.emplace(bucket, seconds.begin()->first);
  return oldest;
}

}  // namespace carillon
