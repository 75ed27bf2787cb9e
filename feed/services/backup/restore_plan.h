#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "feed/services/backup/catalog.h"
#include "feed/services/copy/side.h"

// Finds the state of each saved chunk in the cluster that a restore writes to. Pure.
//
// A removed key is never used again, and a deletion of single events stores the other events (the
// remainder) under the next key of a fixed sequence, the chunk's chain
// (docs/design/0015-removal.md). So a chunk's state follows from all keys of its chain.
namespace carillon::backup {

struct Fate {
  enum class Kind : std::uint8_t {
    kPresent,        // under its key, or with all its events under a later one
    kMissing,        // its key is free
    kOtherBytes,     // `chunk` is listed in its place with other bytes, which may hold its events
    kDeleted,        // nothing of it is listed; it can return under `chunk.key`
    kPartlyDeleted,  // `chunk` is its remainder
    kBlocked,        // it has several remainders, or its chain has no free key
    kLost,           // `chunk` is listed with its events, and on no node
    kLostRemainder,  // `chunk` is its remainder, and on no node
  };
  Kind kind = Kind::kPresent;
  ChunkInfo chunk = {};

  bool is_lost() const { return kind == Kind::kLost || kind == Kind::kLostRemainder; }
  friend bool operator==(const Fate&, const Fate&) = default;
};

// Returns, for each of saved.chunks, whether the bucket being restored has it, lacks it, or has
// deleted it. `target`: that bucket's list of the same second and dc, or empty. `has_documents`:
// the bucket holds definitions.
//
// A chunk with a definition or with the stored rows of a view is one version of a document. It
// counts as present if the target has a version that the backup does not know.
// Cost: O(n log n), and kMaxNextNumbers steps for each removed chunk.
std::vector<Fate> FatesOf(const SideSecond& saved, const SideSecond& target, bool has_documents);

// Returns the chunks of `target` that the backup (`saved`) records as deleted. A restore deletes
// them too.
std::vector<ChunkInfo> ListedAndRemoved(const SideSecond& saved, const SideSecond& target);

// Numbers of deleted events, by the time at which the backup recorded their deletion. Events whose
// deletion the backup has not recorded are under the key kLatest.
using EventsByDeletion = std::map<std::uint64_t, std::uint64_t>;
// Counts the deleted events that restoring the chunk of the catalog entry `line` would bring back,
// by the time of their deletion. `fate`: the chunk's state in the bucket being restored. Requires:
// it is not kPresent, kOtherBytes, or kBlocked.
EventsByDeletion DeletionsUndone(const Catalog& catalog, const Line& line, const Fate& fate);

}  // namespace carillon::backup
