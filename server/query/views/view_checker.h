#pragma once

#include <cstdint>
#include <mutex>
#include <vector>

#include <absl/container/flat_hash_set.h>

#include "feed/follower.h"
#include "server/query/hour_token_cache.h"
#include "server/query/views/view_pieces.h"

namespace carillon {

// Decides which of a view's stored hourly and daily results a query may use: those that are known
// to match the events, and those whose events have expired. It works without asking the node that
// maintains the view.
//
// A stored hour matches if it was verified earlier, by this node or according to the view's
// checkpoint (its stored progress), and the hour's token (a digest of its manifests) is unchanged
// since. Otherwise the hour's manifests are listed to verify it. Threads: any, at once.
class ViewChecker {
 public:
  // `store` and `tokens`, the cache of the digests of each hour's manifests, must outlive this
  // object.
  ViewChecker(BucketStore* store, HourTokenCache* tokens, const FeedMutations& mutations = {})
      : store_(store), tokens_(tokens), mutations_(mutations) {}

  struct Cover : StoredPieces::Cover {
    bool partial = false;  // too few nodes answer: it may be outdated
    // The first hour that has a gap mark, and whose events have begun to expire.
    std::optional<ViewPiece> gap = {};
  };
  // Splits `range` into the hours and days that have valid stored results of the view, and the
  // ranges whose events must be read. The start is rounded down to a minute; to an hour if that
  // hour has a stored result; or to a day if that day has one and `may_add_hours` is set. Cost: it
  // lists the bucket that holds the view's results, and the manifests of each hour whose events
  // changed in the last few seconds.
  StatusOr<Cover> CoverOf(const MaintainedView& view, EpochRange range, bool may_add_hours,
                          bool allow_partial);

 private:
  static constexpr std::size_t kMaxRemembered = 500'000;  // 10 bytes each

  // Removes from `stored` the hours whose stored results do not match the current events.
  Status Check(const MaintainedView& view, const HourTokens& tokens, bool allow_partial,
               StoredPieces* stored, bool* partial);
  bool Knows(std::uint64_t match);
  void Remember(std::uint64_t match);

  BucketStore* const store_;
  HourTokenCache* const tokens_;
  const FeedMutations mutations_;
  std::mutex mutex_;
  absl::flat_hash_set<std::uint64_t> matches_;  // hashes of an hour's token and a piece's digest
};

}  // namespace carillon
