#pragma once

#include <set>
#include <vector>

#include "feed/services/copy/side.h"

namespace carillon {

// Makes the manifest entries that `target` lists durable, by committing them again. A cluster's
// list also shows a commit that failed after it had reached one replica, so only an acknowledgement
// proves that `w` replicas have an entry. A load, a restore, or a replication that skips listed
// entries therefore repeats their commits before it succeeds.
//
// `listed`: seconds of `target`, or parts of them. A chunk that replaces others after a deletion
// must come with their removals, and is committed together with them.
//
// Returns the chunks whose commit is refused because no node has their bytes. They are lost,
// whether or not the cluster has recorded a loss. Those that `listed` names as lost are not tried.
//
// These are no errors: a chunk that was removed meanwhile, or has expired; and a user who may not
// remove chunks, for whom removals and replacements are left out. UNAVAILABLE: the replicas
// disagree about a deletion. Other errors are those of CommitAll.
StatusOr<std::set<ChunkKey>> RepeatCommits(const std::vector<SideSecond>& listed, CopySide* target);

// Whether a commit was refused because no node has the bytes of one of its chunks.
bool SaysNotStored(const Status& refusal);

// Adds to second->lost those of `lost` that are its chunks.
void MarkLost(const std::set<ChunkKey>& lost, SideSecond* second);

// Takes `chunk`, its restore mark, and the removals of its predecessors out of `commit`, and
// returns them as a commit of their own.
Commit TakeChain(const ChunkKey& chunk, Commit* commit);

}  // namespace carillon
