#include "feed/services/copy/hour_schedule.h"

#include <algorithm>
#include <utility>

#include "base/model/epoch_set.h"

namespace carillon {
namespace {

Bytes TokenOf(const SideTokens& tokens, std::uint64_t hour) {
  const auto found = tokens.find(hour);
  return found == tokens.end() ? Bytes() : found->second;
}

bool HasSameTokens(const HourSchedule::Task& a, const HourSchedule::Task& b) {
  return a.source_token == b.source_token && a.target_token == b.target_token;
}

}  // namespace

void HourSchedule::HandleTokens(const SideTokens& source, const SideHours& target) {
  std::erase_if(hours_, [&](const auto& one) { return !source.contains(one.first); });
  for (const auto& [number, token] : source) {
    Task seen{
        .hour = number, .source_token = token, .target_token = TokenOf(target.tokens, number)};
    Hour& hour = hours_[number];
    hour.is_busy = !HasSameTokens(hour.seen, seen);
    if (hour.is_busy) hour.is_finished = false;
    if (TokenOf(target.copied_from, number) == token) hour.is_finished = true;
    hour.seen = std::move(seen);
  }
}

void HourSchedule::HandleCompared(const Task& task, bool is_whole, Instant now) {
  const auto found = hours_.find(task.hour);
  if (found == hours_.end()) return;
  Hour& hour = found->second;
  hour.is_finished = is_whole && HasSameTokens(hour.seen, task);
  hour.is_incomplete = !is_whole;
  hour.awaits_refill = false;
  hour.compared_at = now;
}

void HourSchedule::HandlePassedLoss(std::uint64_t hour) {
  const auto found = hours_.find(hour);
  if (found != hours_.end()) found->second.awaits_refill = true;
}

Duration HourSchedule::RestOf(const Hour& hour, std::uint64_t now_seconds) const {
  Duration rest{};
  if (hour.is_busy) rest = options_.busy_rest;
  if (hour.is_finished) rest = std::chrono::minutes(1);  // it awaits a refill
  if (hour.is_incomplete) rest = std::max(rest, options_.retry_rest);
  if (EpochsOfHour(hour.seen.hour).limit.value() + options_.old_after_seconds < now_seconds) {
    rest = std::max(rest, options_.old_rest);
  }
  return rest;
}

std::vector<HourSchedule::Task> HourSchedule::DueTasks(Instant now,
                                                       std::uint64_t now_seconds) const {
  std::vector<Task> due;
  for (const auto& [number, hour] : hours_) {
    if (hour.is_finished && !hour.awaits_refill) continue;
    if (hour.compared_at && now - *hour.compared_at < RestOf(hour, now_seconds)) continue;
    due.push_back(hour.seen);
  }
  std::ranges::reverse(due);
  return due;
}

std::vector<std::uint64_t> HourSchedule::UnfinishedHours() const {
  std::vector<std::uint64_t> unfinished;
  for (const auto& [number, hour] : hours_) {
    if (!hour.is_finished) unfinished.push_back(number);
  }
  return unfinished;
}

std::size_t HourSchedule::CountIncomplete() const {
  return std::ranges::count_if(hours_, [](const auto& one) { return one.second.is_incomplete; });
}

}  // namespace carillon
