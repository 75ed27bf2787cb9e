#pragma once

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
// These are no errors: a chunk that was removed meanwhile, has expired, or is lost; and a user who
// may not remove chunks, for whom removals and replacements are left out. UNAVAILABLE: the replicas
// disagree about a deletion. Other errors are those of CommitAll.
Status RepeatCommits(const std::vector<SideSecond>& listed, CopySide* target);

}  // namespace carillon
