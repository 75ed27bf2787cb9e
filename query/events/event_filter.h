#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/model/chunk_key.h"
#include "base/status.h"
#include "base/time/clock.h"
#include "query/events/division_check.h"
#include "query/events/field_check.h"
#include "query/plan/query.h"
#include "query/result/partial.h"

namespace carillon {

// Filters events by an SQL condition, as in a WHERE clause. Threads: one caller at a time.
class EventFilter {
 public:
  using Warn = std::function<void(const std::string& warning)>;

  // INVALID_ARGUMENT: the condition is invalid; the message has the position. Relative times count
  // from `now`. `warn` gets the warnings of the first chunk that has any; it may be null.
  static StatusOr<std::unique_ptr<EventFilter>> Make(const std::string& condition, WallTime now,
                                                     Warn warn = {});

  // For a reader that keeps running: now() and relative times count from each call of Choose,
  // unless the range of times begins at now(): `time > now()` means "from the start on". `clock`
  // outlives the filter, here and below.
  void FollowClock(const Clock* clock) { present_ = begins_now_ ? nullptr : clock; }
  // Selects the rule of an earlier release, by which a stored deletion keeps its meaning.
  // Requires: FollowClock is not used.
  void ReadQuotedNumbersBy(sql::QuotedNumbers rule);
  // For a thread that has other clients to serve: Choose fails when it has taken `limit`.
  void LimitTime(const Clock* clock, Duration limit) {
    timer_ = clock;
    time_limit_ = limit;
  }

  // The range of a read that names no start. It begins where the condition lets `time` begin, and
  // ends where the condition does, or else with `usual`. It is `usual` if the condition is not
  // about time. INVALID_ARGUMENT: the condition is about time, but gives no start.
  StatusOr<EpochRange> RangeOr(const EpochRange& usual) const;

  // Returns the chunk's lines that meet the condition, in order. INVALID_ARGUMENT: a field name is
  // ambiguous, or the condition needs too much work to be decided.
  StatusOr<Bytes> Choose(const ChunkKey& key, ByteSpan events) const;
  // Returns a warning for each field that no event so far had. Call it at the end of a range.
  // Requires: Make got a `warn`. `is_filtered`: the caller has skipped chunks because of their
  // keys.
  std::vector<std::string> UnknownFields(bool is_filtered) const;

 private:
  EventFilter(std::string text, std::shared_ptr<const sql::Query> query, Warn warn)
      : text_(std::move(text)),
        query_(std::move(query)),
        current_(query_),
        warn_(std::move(warn)),
        fields_(query_.get(), warn_ ? sql::FieldsOf(*query_) : std::vector<sql::FieldPath>()),
        divisions_(*query_) {}
  StatusOr<sql::Result> Run(const ChunkKey& key, ByteSpan events, const sql::Limits& limits) const;

  const std::string text_;  // of the query
  const std::shared_ptr<const sql::Query> query_;
  mutable std::shared_ptr<const sql::Query> current_;  // as parsed in the second `parsed_at_`
  mutable std::uint64_t parsed_at_ = 0;
  bool begins_now_ = false;
  const Clock* present_ = nullptr;
  const Clock* timer_ = nullptr;
  Duration time_limit_{};
  mutable Warn warn_;  // null once it has been called
  mutable sql::FieldCheck fields_;
  mutable sql::DivisionCheck divisions_;
};

// Whether the conditions of `query` are about the time of events: they read `time`, `epoch`, or the
// value of a field that gives events their time, such as `timestamp`.
bool HasConditionOnTime(const sql::Query& query);

// Returns a poll (sql::WorkScope) that fails with INVALID_ARGUMENT when `limit` has passed.
std::function<Status()> TimeLimitOfCondition(const Clock* clock, Duration limit);

inline constexpr char kWhereHelp[] =
    "only events that meet a condition in SQL: \"ms > 100 AND page = 'home'\"";

}  // namespace carillon
