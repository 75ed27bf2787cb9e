#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/chunk/chunk_rewrite.h"
#include "feed/bucket_store.h"

namespace carillon {

class EventFilter;
struct DictionaryFilter;

// Selects, by the fields of their keys, the chunks from which a deletion removes events. An absent
// field matches every chunk.
struct DeletionFilter {
  std::optional<std::string> dc = {};
  std::optional<std::string> cell = {};
  std::optional<std::string> type = {};     // or several, separated by commas
  std::optional<std::string> subtype = {};  // the same; the empty subtype can be asked for
  friend bool operator==(const DeletionFilter&, const DeletionFilter&) = default;
};

inline constexpr std::uint64_t kDeletionVersion = 2;

struct DeletionRequest {
  std::string bucket = {};
  EpochRange range = {};
  DeletionFilter filter = {};
  std::optional<std::string> where = {};  // a condition in SQL; absent: all events of the chunks
  WallTime now = {};                      // what `now()` means in `where`
  // The rules by which it was stored, and keeps its meaning (RemainingEventsOf). 1: those of
  // 0.10.0.
  std::uint64_t version = kDeletionVersion;

  // A release before 0.10.0 has stored it: see MatchesFilter and CheckKeepsMeaning.
  bool is_old() const { return version == 0; }
};

// Whether the filter of `request` selects `chunk`. In an old deletion, a type or subtype also
// matches by its FormerName: `caf__` takes `café` too.
bool MatchesFilter(const DeletionRequest& request, const ChunkKey& chunk);

// FAILED_PRECONDITION, with the remedy: the condition of the old deletion `job` needs a rule of SQL
// that no longer exists, so today's rules would delete other events.
Status CheckKeepsMeaning(const DeletionRequest& request, std::string_view job);
// The comment by which the condition of a later deletion takes the place of that of `job`.
std::string RepeatCommentOf(std::string_view job);

// Chooses the events of a chunk that stay. Numbers in quotes follow the rule of its version.
// INVALID_ARGUMENT: `where` is no condition.
StatusOr<std::unique_ptr<EventFilter>> RemainingEventsOf(const DeletionRequest& request);

// A condition in SQL that holds for exactly the events that RemainingEventsOf does not choose.
// Requires: the deletion has kDeletionVersion, or quoted numbers need not be exact.
std::string DeletedConditionOf(const DeletionRequest& request);

// The dictionaries that may contain values of the events that `request` deletes.
DictionaryFilter DictionariesOfDeletion(const DeletionRequest& request);

// Lists one page of the chunks that match the filter of `request`, from the second `from` to the
// end of the request's range. Seconds without such a chunk are left out. The list includes the
// chunks that a shortened ttl hides.
StatusOr<SecondsAnswer> ListForDeletion(BucketStore* store, const DeletionRequest& request,
                                        Epoch from);

// Deletes the events that a request names, oldest second first. Any number of deletions and loads
// may work on the same chunks at once. Events that are committed meanwhile may stay.
//
// A deletion may be abandoned at any call, and begun anew on any node. Only the counts are lost.
// Threads: one caller at a time. Memory: a page of the list, and 16 MiB of compressed events.
class Deletion {
 public:
  // `store` outlives it.
  Deletion(BucketStore* store, DeletionRequest request, DeletionMutations mutations = {});
  ~Deletion();
  Deletion(const Deletion&) = delete;
  Deletion& operator=(const Deletion&) = delete;

  // Skips all other seconds, in which the caller has found no event to delete.
  void LimitTo(std::set<Epoch> seconds) { only_seconds_ = std::move(seconds); }

  // Lists one page of chunks, or works on a few hundred of them. True: the deletion is complete.
  // After an error, call it again unless IsFinalJobError says that a retry cannot help.
  StatusOr<bool> Step();

  const DeletedCounts& progress() const { return counts_; }

 private:
  Status ListPage();
  Status PlanRewrite(std::uint32_t max_chunk_bytes);
  Status RemovePieces(bool is_closed);
  Status Advance();

  BucketStore* const store_;
  const DeletionRequest request_;
  const DeletionMutations mutations_;
  ChunkOpener opener_;
  std::unique_ptr<EventFilter> remaining_;  // chooses the events that stay
  std::optional<std::set<Epoch>> only_seconds_;
  std::optional<Epoch> next_page_;
  std::deque<Second> pieces_;            // listed, and not done; a large second has several
  std::optional<ChunkRewrite> rewrite_;  // of the first piece
  std::optional<Epoch> counted_;         // the last second in `counts_`
  DeletedCounts counts_;
};

// Whether repeating a step cannot help: the request is invalid, the bucket is gone, or a chunk
// cannot be read or replaced.
bool IsFinalJobError(const Status& status);

}  // namespace carillon
