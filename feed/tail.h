#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_set>
#include <utility>
#include <vector>

#include "base/model/bucket_changes.h"
#include "base/model/chunk_info.h"
#include "base/model/epoch_set.h"
#include "base/model/shortfall.h"
#include "base/time/clock.h"
#include "feed/missed_seconds.h"
#include "feed/sent_seconds.h"
#include "feed/tail_marks.h"
#include "feed/tail_position.h"

namespace carillon {

struct TailLimits {
  std::size_t max_remembered = 1'000'000;  // chunks; about 100 bytes each
};

// What a reader of marks asks for.
struct MarkOptions {
  std::string dc = {};              // of the reader's filter; empty: all
  std::optional<Epoch> to = {};     // only the seconds from the first one up to here, exclusive
  bool waits_for_complete = false;  // no chunk is printed before its second is complete
  // With that, for a reader that remembers no keys: a second may come whole again (SentSeconds),
  // nothing before the first second comes, and a resumed tail repeats no chunk otherwise.
  bool replaces = false;
  std::uint32_t wait_seconds = kWriterWaitSeconds;  // for the caller's lists
};

// Decides which seconds a tail (a stream of the HTTP or gRPC API) lists, and which
// of their chunks it prints: first those already stored from the second `from` on, and then each
// chunk that a writer adds, of any age. No event is printed twice.
//
// The tail remembers every chunk of a *window* of recent seconds, so any other chunk there is new.
// In an older second a chunk is new only if the change log names it.
//
// After a gap in the log, the tail lists the newest seconds at once, and gives a notice about the
// seconds before the window. It *checks* the rest of the window while no new chunk waits: it
// compares the revisions of a few seconds at a time, and lists those seconds that have changed.
//
// With MarkOptions, the tail also gives marks (TailMarks). The window then keeps every second
// without a mark. While those fill the memory, the tail waits for complete seconds.
//
// A partial list gives a reader of whole seconds nothing, because it could lack sent chunks.
//
// The caller does what Next says, and reads the chunks that HandlePage returns before it calls Next
// again. After an error it just calls Next again. Pure. One caller at a time.
class Tail {
 public:
  static constexpr Duration kPollInterval = std::chrono::milliseconds(250);
  static constexpr std::uint64_t kWindowSeconds = 600;

  // If `from` is after `now`, nothing before `from` is printed.
  Tail(Epoch from, Epoch now, TailLimits limits, const std::optional<MarkOptions>& marks = {});
  // Continues another tail. It misses no chunk without a notice, but may print chunks again: those
  // around the position, and after a gap in the log those of the other tail's window. If
  // that tail gave marks, this one prints all chunks after the last mark again.
  Tail(const TailPosition& position, TailLimits limits,
       const std::optional<MarkOptions>& marks = {});
  // Requires: the chunks that HandlePage returned are printed. nullopt: there is none right now.
  // With MarkOptions::replaces, there is always one, of what HandleSent and TakeMark have covered.
  std::optional<TailPosition> Position() const;

  enum class Step : std::uint8_t {
    kPoll,  // call ListChanges with cursor(), then HandleChanges
    kList,  // call ListSeconds with NextRange(), then HandlePage
    kWait,  // until wake_at()
  };
  Step Next(Instant now);
  const std::string& cursor() const { return cursor_; }
  Instant wake_at() const;
  // Requires: Next said kList.
  EpochRange NextRange() const;
  // Whether that list is a check, whose page needs no chunks.
  bool is_checking() const { return is_checking_; }

  // Takes the result of ListChanges. `second`: the current second of the wall clock.
  void HandleChanges(const BucketChanges& changes, Instant now, Epoch second);

  struct Page {
    std::span<const Second> seconds;
    std::span<const ChunkKey> removed;
    std::optional<Epoch> next_from;
    bool partial;  // gives a notice, unless the page before was partial too
    // Marks need the rest.
    std::span<const std::pair<std::string, Epoch>> watermarks = {};
    std::span<const std::string> idle_dcs = {};
    std::span<const MissingWriter> without = {};
    Epoch waited_to = {};
    Instant answered_at = {};
    std::function<bool(const ChunkKey&)> wants = {};  // null: the list has applied the filter
  };
  // Takes the first page of the ListSeconds response for NextRange(). Returns the chunks to print,
  // sorted by time.
  std::vector<ChunkInfo> HandlePage(const Page& page);
  // Call it if a chunk that HandlePage returned was removed before it could be read. If a deletion
  // has put its other events into a new chunk, the tail prints that chunk.
  void HandleRemoved(const ChunkKey& chunk);
  // Call it if such a chunk was skipped, because it could not be read. The tail returns it, or
  // its remainder, again when its second changes, which a refill causes. It keeps track of a
  // quarter of TailLimits::max_remembered such chunks.
  void HandleUnreadable(const ChunkKey& chunk);
  // The same for a chunk that may have been read after all. Its mark is not partial for that.
  void RetryAtChange(const ChunkKey& chunk);

  // The next three are for MarkOptions::replaces. The seconds that have had their mark, and of
  // which the last HandlePage returned all chunks. Some may have none left.
  std::set<Epoch> TakeReplaced() { return std::exchange(replaced_, {}); }
  // Call one of these for each such second, and for each other one with returned chunks. If one of
  // its chunks was removed before it could be read, drop them all. They come again.
  void HandleSent(Epoch epoch, bool is_partial);
  void HandleDropped(Epoch epoch, std::span<const ChunkInfo> chunks);
  // Once after a gap that may have hidden late events: the second before which it may have.
  std::optional<Epoch> TakeGap() { return std::exchange(gap_before_, std::nullopt); }

  // The first second without a mark, and the first that cannot have one yet. Require: the tail
  // gives marks.
  Epoch unmarked() const { return marks_->unmarked(); }
  Epoch markable() const { return marks_->listed(); }
  // Returns the next mark, if one is due. `unread`: the oldest second of the chunks that HandlePage
  // returned and that are not printed yet. Call it until it returns nullopt.
  std::optional<TailMark> TakeMark(std::optional<Epoch> unread);
  // Whether the tail has given the last mark before MarkOptions::to.
  bool has_ended() const { return marks_ && marks_->has_ended(); }

  // The oldest second whose events the tail may have yet to print. nullopt: it has not begun.
  std::optional<Epoch> OldestUnread() const;
  // Call it before HandleChanges. Gives a notice if that second has left the ttl of `bucket`.
  void CheckTtl(std::string_view bucket, std::uint64_t ttl_seconds, Epoch second);
  // The same for the losses of the bucket that the tail has yet to read through.
  void CheckLosses(std::string_view bucket, const BucketEdges& edges, Epoch second);

  // Whether the tail has listed all chunks that were already stored when it started.
  bool has_caught_up() const { return has_caught_up_; }
  // Warnings for the user about events that may be missing; one line each.
  std::vector<std::string> TakeNotices() { return std::exchange(notices_, {}); }
  // Why the events are not whole, once a loss lies ahead or expiry has overtaken the tail. A stream
  // of bare events, which cannot carry a notice, ends then.
  const std::optional<Shortfall>& shortfall() const { return shortfall_; }

 private:
  using Hashes = std::unordered_set<std::uint64_t>;  // ChunkKeyHash

  void BeginMarks(const std::optional<MarkOptions>& marks, TailPosition::Digests sent);
  void Settle();
  bool IsWindowFull() const { return window_.size() > limits_.max_remembered / 2; }
  Epoch Horizon() const;
  std::optional<EpochRange> PendingRange() const;
  bool IsCheckDue(Instant now, bool is_idle) const;
  Epoch FirstUnchecked() const;
  void HandleCheck(const Page& page, const EpochRange& checked);
  std::string_view CauseOfGap(const BucketChanges& changes) const;
  void AddChanges(const BucketChanges& changes);
  void AddFresh(const Page& page, std::span<const Second> dcs, std::vector<ChunkInfo>* fresh);
  void RetryUnreadable(const EpochRange& changed);
  bool IsNew(const ChunkKey& chunk, std::span<const ChunkKey> removed);
  bool TakeName(const ChunkKey& chunk);
  bool IsSeen(std::uint64_t hash) const;
  void MarkUnread(std::uint64_t hash);
  void Remember(Epoch epoch, std::uint64_t hash);
  void RememberOutside(std::uint64_t hash);
  void FitWindow(Epoch limit);
  void ShrinkWindow(Epoch first);

  const TailLimits limits_;
  const Epoch from_;
  const Epoch floor_;                  // nothing before it is wanted
  Epoch ceiling_ = kEveryEpoch.limit;  // nor anything from here on
  std::optional<TailMarks> marks_;
  bool waits_for_complete_ = false;
  std::string cursor_;
  Instant poll_at_;
  Instant asked_at_;                // of the last step
  std::optional<Epoch> polled_at_;  // nullopt: never
  bool has_listed_ = false;         // since the last poll
  bool has_caught_up_ = false;
  bool was_partial_ = false;  // the last page
  EpochSet pending_;          // to be listed
  EpochSet again_;            // to be listed after the next poll

  EpochSet unchecked_;  // seconds of the window that a gap may have hidden changes of
  Instant check_at_;
  bool is_checking_ = false;  // in the last step
  bool has_checked_ = false;  // since the last poll
  // Of the revisions in the last list of each recent second of the window.
  std::map<Epoch, std::uint64_t> digests_;

  // These are of MarkOptions::replaces.
  std::optional<SentSeconds> sent_;
  TailPosition settled_;  // as of the last time at which no change of a marked second waited
  std::set<Epoch> replaced_;
  std::optional<Epoch> gap_before_;

  bool is_resumed_ = false;
  Epoch window_first_;
  Epoch first_after_gap_;  // before `window_first_` only in a resumed tail
  std::map<Epoch, std::vector<std::uint64_t>> window_seconds_;
  Hashes window_;
  // The key hashes of the chunks already seen in seconds before `window_first_`. To bound the
  // memory, a full `outside_` is moved to `earlier_outside_`, whose older hashes are forgotten.
  Hashes outside_;
  Hashes earlier_outside_;
  AddedChunks named_;  // by the log, and not listed yet
  std::size_t named_count_ = 0;
  Hashes unread_;  // to be returned again, or their remainders
  std::multimap<Epoch, std::uint64_t> unreadable_;
  MissedSeconds missed_;
  MissedSeconds lost_;
  ExpiryWatch expiry_;
  std::optional<Shortfall> shortfall_;
  EpochSet short_seconds_;  // that may lack events, and have no mark yet
  std::vector<std::string> notices_;
};

}  // namespace carillon
