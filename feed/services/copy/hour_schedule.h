#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/time/clock.h"
#include "feed/services/copy/side.h"

namespace carillon {

// Decides which hours a copier compares. An hour is finished while both sides have the tokens
// (digests of the hour's commits) that they had before its last whole comparison. The copier's own
// commits change the target's token, so each hour that it has written to is compared once more.
//
// Pure. Threads: one caller at a time. Memory: 200 bytes an hour.
class HourSchedule {
 public:
  // How long a changed hour waits before it is compared again. By default it is due at once.
  struct Options {
    // How long to wait before an hour is compared again if it is still getting commits, as the
    // current hour is.
    Duration busy_rest = {};
    // How long to wait before an hour is compared again if one of its chunks could not be copied.
    Duration retry_rest = {};
    // The wait for an hour that ended more than `old_after_seconds` ago.
    Duration old_rest = {};
    std::uint64_t old_after_seconds = 86'400;
  };
  // An hour to compare, with the digests (tokens) of its commits in the source and in the target,
  // as they were before the comparison.
  struct Task {
    std::uint64_t hour = 0;
    Bytes source_token = {};
    Bytes target_token = {};  // empty: it has none
  };

  HourSchedule() = default;
  explicit HourSchedule(const Options& options) : options_(options) {}

  // Takes the current tokens (digests of commits) of all hours of both sides. An hour whose tokens
  // have changed must be compared again, unless the target records that it has copied the source's
  // current token (SideHours::copied_from). Hours that the source does not have are forgotten.
  void HandleTokens(const SideTokens& source, const SideHours& target);
  // The hour was compared, and the difference copied. `is_whole`: no chunk was left out.
  void HandleCompared(const Task& task, bool is_whole, Instant now);
  // After HandleCompared: the target lacks a chunk of the hour that the source has lost. The hour
  // counts as finished, but is due again every minute, because the refill of a damaged chunk
  // changes no token.
  void HandlePassedLoss(std::uint64_t hour);

  // The hours that must be compared and whose wait (Options) is over, newest first.
  std::vector<Task> DueTasks(Instant now, std::uint64_t now_seconds) const;
  // The hours that must still be compared, according to the digests last given to HandleTokens,
  // oldest first. Unlike DueTasks, it includes hours whose wait (Options) is not over.
  std::vector<std::uint64_t> UnfinishedHours() const;
  // Counts the hours in which a chunk could not be copied the last time that they were compared.
  std::size_t CountIncomplete() const;

 private:
  struct Hour {
    Task seen;  // the last tokens
    bool is_finished = false;
    bool is_busy = false;        // the last tokens differ from those before
    bool is_incomplete = false;  // its last comparison left out a chunk
    bool awaits_refill = false;  // its last comparison passed a lost chunk
    std::optional<Instant> compared_at = {};
  };
  Duration RestOf(const Hour& hour, std::uint64_t now_seconds) const;

  Options options_;
  std::map<std::uint64_t, Hour> hours_;
};

}  // namespace carillon
