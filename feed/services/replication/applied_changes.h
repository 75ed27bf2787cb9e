#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "base/model/bucket_changes.h"

namespace carillon {

// Tells until when a replication has applied the source's changes to seconds of any age. A deletion
// that it has not applied may never reach the target, if its seconds expire first.
//
// Either of these is a proof. The change feed has named every change, and all of them are copied.
// Or a *round* has ended: each hour that was unfinished at one reading of the tokens has been
// compared since. At the start, and after it has missed a change, the feed counts only once a round
// has made up for that.
//
// Times are seconds since 1970, taken before the request. Pure. Threads: one caller at a time.
class AppliedChanges {
 public:
  // The target has all changes from before this time. 0: none is known to be applied.
  std::uint64_t until() const { return until_; }

  void HandleChanges(const BucketChanges& changes, std::uint64_t asked_at);
  // All seconds that HandleChanges has named are compared and copied, or HandleMissed was called.
  void HandleNamedSecondsCopied();
  // A change may have been passed over, and the feed does not name it again.
  void HandleMissed();

  // `unfinished`: the hours that must be compared by these tokens, oldest first.
  void HandleTokens(const std::vector<std::uint64_t>& unfinished, std::uint64_t asked_at);
  // The comparison of a whole hour begins. It replaces one that has not ended.
  void HandleComparing(std::uint64_t hour);
  // That comparison has ended, and has left out nothing.
  void HandleCompared();

 private:
  struct Round {
    std::uint64_t began = 0;
    std::set<std::uint64_t> hours;                // to compare
    std::optional<std::uint64_t> comparing = {};  // since the round began
    bool covers_misses = true;                    // none has happened since
  };
  void EndRoundIfDone();

  std::uint64_t until_ = 0;
  std::uint64_t named_until_ = 0;  // when all nodes last answered for the feed
  bool has_missed_ = true;
  std::optional<Round> round_;
};

}  // namespace carillon
