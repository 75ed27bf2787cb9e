#include "feed/services/history/erasure.h"

#include <algorithm>
#include <mutex>
#include <unordered_set>
#include <utility>

#include "base/chunk/chunk_codec.h"
#include "base/model/warning_kind.h"
#include "base/process/parallel.h"
#include "base/time/backoff.h"
#include "query/events/condition_check.h"
#include "query/parser/sql.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxErasureWarnings = 5;
constexpr std::uint64_t kMaxPartAttempts = 4;

// ABORTED: the turn is lost.
StatusOr<ErasureTally> RunPart(const ErasureCondition& condition, const ErasureRun& run,
                               const ErasurePart& part) {
  using std::chrono::milliseconds;
  for (std::uint64_t attempts = 1;; ++attempts) {
    ErasureTally tally;
    EventEraser eraser(condition, &tally, run.check_turn);
    Status status = part.run(&eraser, run.erases);
    eraser.NoteUnknownFields();
    const Status turn = run.check_turn();
    if (turn.code() == StatusCode::kAborted) return turn;
    status.Update(turn);
    if (status.code() == StatusCode::kUnavailable && attempts < kMaxPartAttempts) {
      run.environment->Sleep(BackoffAfter(attempts, milliseconds(250), milliseconds(2000)));
      continue;
    }
    if (!status.ok()) tally.failures.push_back(fmt::format("{}: {}", part.prefix, Message(status)));
    if (!status.ok() && run.erases) tally.by_type.clear();  // they may still be there
    return tally;
  }
}

}  // namespace

StatusOr<ErasureCondition> ParseErasureCondition(const std::string& where, WallTime now) {
  RETURN_IF_ERROR(CheckDeletionCondition(where, now));
  const auto now_us = std::chrono::floor<std::chrono::microseconds>(now.time_since_epoch()).count();
  ASSIGN_OR_RETURN(const auto query,
                   sql::ParseSql("SELECT 1 FROM events WHERE " + where, {now_us}));
  const bool has_bound = query->times.has_first() || query->times.limit != sql::TimeRange().limit;
  const bool has_key_column = std::ranges::any_of(query->columns, [](const sql::Column& column) {
    return column.source != sql::Column::Source::kField &&
           column.source != sql::Column::Source::kEvent;
  });
  return ErasureCondition{.where = where,
                          .now = now,
                          .range = sql::SecondsOf(query->times),
                          .needs_key = has_bound || has_key_column};
}

std::uint64_t ErasureTally::matches() const {
  std::uint64_t sum = 0;
  for (const auto& [type, matched] : by_type) sum += matched.events;
  return sum;
}

void ErasureTally::Add(const ErasureTally& other) {
  events += other.events;
  for (const auto& [type, more] : other.by_type) {
    Matches& sum = by_type[type];
    sum = {sum.events + more.events, std::min(sum.first, more.first),
           std::max(sum.last, more.last)};
  }
  has_work = has_work || other.has_work;
  hours_with_dictionaries += other.hours_with_dictionaries;
  unfinished_packs += other.unfinished_packs;
  for (const std::string& warning : other.warnings) {
    if (warnings.size() < kMaxErasureWarnings) warnings.insert(warning);
  }
  failures.insert(failures.end(), other.failures.begin(), other.failures.end());
  if (!other.unknown_fields) return;
  // A field is known if any part has it. A longer warning has a hint from its part's events.
  std::map<std::string, std::string> unknown;
  for (const auto& [field, warning] : unknown_fields ? *unknown_fields : *other.unknown_fields) {
    const auto theirs = other.unknown_fields->find(field);
    if (theirs == other.unknown_fields->end()) continue;
    unknown[field] = theirs->second.size() > warning.size() ? theirs->second : warning;
  }
  unknown_fields = std::move(unknown);
}

EventEraser::EventEraser(const ErasureCondition& condition, ErasureTally* tally,
                         CheckErasureTurn check_turn)
    : tally_(tally),
      check_turn_(std::move(check_turn)),
      filter_(*EventFilter::Make(condition.where, condition.now, [tally](const std::string& text) {
        tally->warnings.insert(text);
      })) {}

// Equal events under one key have the same fate, since a condition cannot use random().
StatusOr<std::vector<bool>> EventEraser::Match(const ChunkKey& key,
                                               const std::vector<std::string_view>& events) {
  constexpr std::size_t kMaxAtOnce = 10'000;  // far below the rows that a query may return
  std::vector<bool> is_match(events.size());
  for (std::size_t first = 0; first < events.size(); first += kMaxAtOnce) {
    const std::size_t limit = std::min(events.size(), first + kMaxAtOnce);
    Bytes lines;
    for (std::size_t i = first; i < limit; ++i) lines.append(events[i]).push_back('\n');
    ASSIGN_OR_RETURN(const Bytes chosen, filter_->Choose(key, lines));
    std::unordered_set<std::string_view> matches;
    const std::size_t count = ForEachEvent(chosen, [&](std::string_view event) {
      matches.insert(event);
      return true;
    });
    if (count == 0) continue;
    std::size_t found = 0;
    for (std::size_t i = first; i < limit; ++i) {
      is_match[i] = matches.contains(events[i]);
      if (is_match[i]) ++found;
    }
    if (found != count)
      return DataLoss(
          "the events of chunk {} are not single lines, so the condition cannot be applied",
          ToString(key));
    tally_->Add({.by_type = {{key.type, {count, key.epoch, key.epoch}}}, .has_work = true});
  }
  tally_->events += events.size();
  return is_match;
}

void EventEraser::NoteUnknownFields() {
  if (tally_->events == 0) return;
  std::map<std::string, std::string> unknown;
  for (const std::string& warning : filter_->UnknownFields(/*is_filtered=*/false)) {
    unknown[std::string(FieldOfWarning(warning))] = warning;
  }
  tally_->unknown_fields = std::move(unknown);
}

ErasureTally RunErasure(const ErasureCondition& condition, const ErasureRun& run,
                        std::vector<ErasurePart>* parts) {
  std::mutex mutex;
  ErasureTally sum;
  std::size_t done = 0;
  const auto work = [&](std::size_t index, std::size_t /*thread*/) -> Status {
    ErasurePart& part = (*parts)[index];
    ASSIGN_OR_RETURN(const ErasureTally tally, RunPart(condition, run, part));
    if (!tally.has_work) part.run = nullptr;
    const std::lock_guard lock(mutex);
    sum.Add(tally);
    run.progress(++done);
    return OkStatus();
  };
  const Status stopped = ForEachInParallel(run.environment, run.threads, parts->size(), work);
  if (!stopped.ok()) sum.failures.emplace_back(Message(stopped));
  std::erase_if(*parts, [](const ErasurePart& part) { return !part.run; });
  std::ranges::sort(sum.failures);
  return sum;
}

}  // namespace carillon
