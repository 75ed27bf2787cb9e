#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/process/environment.h"
#include "query/events/event_filter.h"

// Erases the events that meet a condition from backups and exports. The files of a destination are
// divided into parts: hours of a backup, or time windows of an export. A preview examines all
// parts, and the erasure then rewrites those with something to erase. Nothing records the progress:
// if the process is killed, the next preview finds what is left.
namespace carillon {

struct ErasureCondition {
  std::string where;
  WallTime now;            // what now() means
  EpochRange range;        // no event of another second matches
  bool needs_key = false;  // it names the time, dc, cell, type, or subtype of events
};
// Parses the SQL condition that chooses the events to erase. INVALID_ARGUMENT: it is malformed or
// implausible, for example true for all events or for none (CheckDeletionCondition).
StatusOr<ErasureCondition> ParseErasureCondition(const std::string& where, WallTime now);

// What an erasure or its preview has found in the files that it has examined.
struct ErasureTally {
  struct Matches {
    std::uint64_t events = 0;
    Epoch first = Epoch(kMaxEpoch);
    Epoch last;
  };
  std::uint64_t events = 0;                // that were examined
  std::map<std::string, Matches> by_type;  // files without keys have the type ""
  bool has_work = false;                   // matches, or files that an erasure removes
  std::uint64_t hours_with_dictionaries = 0;
  std::uint64_t unfinished_packs = 0;  // too young to be removed, and not examined
  std::set<std::string> warnings;      // of the condition
  std::vector<std::string> failures;   // what may still hold matches, and why
  // A warning for each field that the erasure's SQL condition names but no examined event has. The
  // map's key is the warning up to its first ';', which names the field. nullopt: no event was
  // examined.
  std::optional<std::map<std::string, std::string>> unknown_fields = {};

  std::uint64_t matches() const;
  void Add(const ErasureTally& other);
};

// Checks that this erasure may still rewrite files. ABORTED: a newer erasure has taken over.
using CheckErasureTurn = std::function<Status()>;

// Applies a condition to the events of one ErasurePart (an hour of a backup, or a time window of an
// export), and counts them. One caller at a time.
class EventEraser {
 public:
  // `tally` outlives it. Requires: `condition` is from ParseErasureCondition.
  EventEraser(const ErasureCondition& condition, ErasureTally* tally, CheckErasureTurn check_turn);

  // Whether each of `events`, which have no newlines, matches. Errors: as EventFilter::Choose.
  StatusOr<std::vector<bool>> Match(const ChunkKey& key,
                                    const std::vector<std::string_view>& events);
  // Sets the tally's `unknown_fields`. Call it after the last Match.
  void NoteUnknownFields();
  ErasureTally* tally() const { return tally_; }
  // Checks that this erasure still holds the destination's lock (ErasureTurn). Call it just before
  // the write that replaces events. ABORTED: a newer erasure has taken the lock.
  Status CheckTurn() const { return check_turn_(); }

 private:
  ErasureTally* const tally_;
  const CheckErasureTurn check_turn_;
  const std::unique_ptr<EventFilter> filter_;
};

struct ErasurePart {
  std::string prefix;  // of the names of the files with its events
  // Looks for events that match the erasure's condition in the files of one hour of a backup, or of
  // one time window of an export. With `erases`, it also rewrites the files without those events.
  std::function<Status(EventEraser* eraser, bool erases)> run;
};

struct ErasureRun {
  bool erases = false;
  Environment* environment = nullptr;
  std::size_t threads = 1;
  CheckErasureTurn check_turn = [] { return OkStatus(); };
  std::function<void(std::size_t done)> progress = [](std::size_t) {};  // one call at a time
};
// Runs `parts`, each of which examines or rewrites one hour of a backup or one time window of an
// export. Removes from the vector those that had nothing to erase. The error of a part goes to
// ErasureTally::failures, and the other parts go on, unless a newer erasure has taken over.
ErasureTally RunErasure(const ErasureCondition& condition, const ErasureRun& run,
                        std::vector<ErasurePart>* parts);

}  // namespace carillon
