#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include <absl/container/flat_hash_set.h>

#include "feed/dictionaries.h"
#include "feed/jobs/job_host.h"

namespace carillon {

// Takes the values of deleted events out of the compression dictionaries.
//
// It compares *terms*: words, as CommonText defines them, and pairs of neighbouring words. A
// dictionary must go if it has a term of a changed chunk, or of the condition, that no remaining
// event of its dc, cell, and type has. The purge then recompresses the chunks that need the
// dictionary, and removes it. Any other dictionary shows nothing that the events do not show, and
// is only retired. Design: docs/design/0010-dictionaries.md.
//
// Threads: one caller at a time. Cost: reads the changed small chunks again, and further ones until
// it has found each term.
class DictionaryPurge {
 public:
  // `host` outlives it. `is_new`: no events have been deleted yet, so Note will see all changes.
  // Otherwise each word of each dictionary is sought.
  DictionaryPurge(JobHost* host, DeletionRequest request, bool is_new);

  // Call it before chunks of `seconds` are changed.
  Status Note(const std::vector<Second>& seconds);
  // Call it when the events are deleted, and until it returns true, also after an error.
  StatusOr<bool> Step();
  // For whom the last Step has waited. Empty: for nobody.
  const std::string& waits_for() const { return waits_for_; }

 private:
  using Terms = absl::flat_hash_set<std::uint64_t>;  // their hashes
  struct Suspect {
    Terms terms;   // of the dictionary
    Terms sought;  // those of them that may be of deleted events alone
  };
  // The dictionaries of one dc, cell, and type.
  struct Stream {
    std::map<ChunkKey, Suspect> suspects;
    Epoch first_changed = {};        // the search begins here, where it ends soonest
    std::optional<EpochSet> unread;  // nullopt: the search has not begun
  };

  StatusOr<Suspect*> SuspectOf(const ChunkKey& dictionary);
  Status NoteStream(const ChunkKey& name, std::span<const ChunkInfo> chunks);
  Status Retire();
  Status SearchPage(const ChunkKey& name, Stream* stream);
  Status ChooseDoomed();
  StatusOr<bool> IsBucketQuiet();
  StatusOr<bool> HaveWritersDropped();
  StatusOr<bool> RemoveDoomed();

  JobHost* const host_;
  BucketStore* const store_;
  const DeletionRequest request_;
  ChunkOpener opener_;
  // The dictionaries for which Note has seen all changes. nullopt: they are not listed yet.
  std::optional<std::set<ChunkKey>> watched_;
  std::map<ChunkKey, Stream> streams_;  // by the key of their dictionaries, with the number 0
  std::optional<DictionaryStatuses> retired_;
  std::optional<DictionaryStatuses> doomed_;
  bool are_dropped_ = false;  // by the writers
  Epoch recompressed_to_;
  std::string waits_for_;
};

}  // namespace carillon
