#include "base/model/bucket_edges.h"

#include <algorithm>
#include <cstddef>

#include "base/model/expiry.h"

namespace carillon {
namespace {

// A node accepts events of at most so far in the future, and gives them its present ttl.
constexpr std::uint64_t kLongestLeadSeconds = 86'400;

// The first second that a ttl has not expired by the time `until`.
Epoch FirstUnexpiredAt(std::uint64_t ttl_seconds, std::uint64_t until) {
  return Epoch(ttl_seconds == 0 || until < ttl_seconds ? 0 : until - ttl_seconds + 1);
}

// Whether the extension by `changes[i]` has ended, and no ttl as long has followed in time.
bool WasRevoked(std::span<const TtlChange> changes, std::size_t i, std::uint64_t now_seconds) {
  const std::uint64_t end = EndOfExtension(changes, i);
  return IsExpired(end, now_seconds) &&
         std::ranges::all_of(changes.subspan(i + 1), [&](const TtlChange& later) {
           return later.at >= end || IsLongerTtl(changes[i].ttl_seconds, later.ttl_seconds);
         });
}

bool HasLossAt(std::span<const BucketLoss> losses, Epoch epoch, bool is_closed) {
  return std::ranges::any_of(losses, [&](const BucketLoss& loss) {
    return loss.is_closed == is_closed && loss.seconds.first <= epoch && epoch < loss.seconds.limit;
  });
}

}  // namespace

Epoch BucketEdges::ShownFor(std::uint64_t seconds) const {
  return shown == Epoch() ? shown : Epoch(shown.value() + seconds);
}

std::uint64_t BucketEdges::HiddenAt(Epoch epoch) const {
  return ExpireAt(epoch, ttl_seconds);
}

std::vector<BucketLoss> BucketEdges::LossesIn(const EpochRange& range) const {
  std::vector<BucketLoss> found;
  if (WasRemovedEarly(range)) {
    found.push_back({.seconds = {.first = Epoch(), .limit = removed_before},
                     .cause = LossCause::kEarlyRemoval});
  }
  for (const BucketLoss& loss : losses) {
    const Epoch first = std::max({range.first, shown, loss.seconds.first});
    if (!loss.is_closed && first < std::min(range.limit, loss.seconds.limit)) found.push_back(loss);
  }
  return found;
}

bool BucketEdges::HasOpenLossAt(Epoch epoch) const {
  return HasLossAt(losses, epoch, /*is_closed=*/false);
}

bool BucketEdges::ExcusesMissingChunkAt(Epoch epoch) const {
  return epoch < disputed ||
         (HasLossAt(losses, epoch, /*is_closed=*/true) && !HasOpenLossAt(epoch));
}

bool BucketEdges::WasRemovedEarly(const EpochRange& range) const {
  return std::max(range.first, shown) < std::min(range.limit, removed_before);
}

BucketEdges EdgesOf(const TtlPast& past, std::uint64_t now_seconds) {
  const std::span<const TtlChange> changes = past.changes;
  const Epoch shown = FirstKept(past.ttl_seconds, now_seconds);
  BucketEdges edges{.shown = shown,
                    .stored = shown,
                    .whole = FirstUnexpiredAt(past.ttl_seconds, now_seconds),
                    .ttl_seconds = past.ttl_seconds,
                    .removed_before = past.removed_before,
                    .losses = {past.losses.begin(), past.losses.end()}};
  for (std::size_t i = 0; i + 1 < changes.size(); ++i) {
    const std::uint64_t replaced_at = changes[i + 1].at;
    edges.whole = std::max(edges.whole, FirstUnexpiredAt(changes[i].ttl_seconds, replaced_at));
    const Epoch kept = FirstKept(changes[i].ttl_seconds, now_seconds);
    if (kept.value() <= replaced_at + kLongestLeadSeconds) {
      edges.stored = std::min(edges.stored, kept);
    }
    if (WasRevoked(changes, i, now_seconds)) edges.disputed = Epoch(changes[i].at + 1);
  }
  edges.disputed = std::max(std::min(edges.disputed, edges.whole), past.removed_before);
  edges.whole = std::max(edges.whole, past.removed_before);
  for (const BucketLoss& loss : past.losses) {
    edges.whole = std::max(edges.whole, loss.IsDated() ? loss.seconds.limit : Epoch(now_seconds));
    if (loss.is_closed) edges.closed_before = std::max(edges.closed_before, loss.seconds.limit);
  }
  // A history that does not begin with the bucket's first ttl says nothing of the time before it.
  const std::uint64_t known_since =
      std::max(past.known_since, changes.empty() ? 0 : changes.front().at);
  if (known_since != 0) {
    edges.stored = Epoch();
    edges.whole = std::max(edges.whole, Epoch(std::min(known_since, now_seconds)));
  }
  return edges;
}

Epoch FirstTaken(std::uint64_t ttl_seconds, std::uint64_t now_seconds) {
  constexpr std::uint64_t kMarginSeconds = 60;
  return FirstKept(ttl_seconds - std::min(kMarginSeconds, ttl_seconds / 4), now_seconds);
}

}  // namespace carillon
