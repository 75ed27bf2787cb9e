#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/model/bucket_edges.h"

namespace carillon {

// Collects the seconds that expired or were lost before a follower handled them, and decides when
// to report them. The first miss is reported at once. While the follower keeps missing seconds, the
// pause between two reports doubles, up to an hour. `now` is a second of the wall clock.
// Pure. One caller at a time.
class MissedSeconds {
 public:
  // How long after the last miss Recent returns a range.
  static constexpr std::uint64_t kRememberedSeconds = 86'400;

  // `oldest` is the first second that the follower has yet to handle. If the bucket no longer shows
  // it, the seconds from there to the first one shown are missed.
  void Observe(Epoch oldest, std::uint64_t ttl_seconds, std::uint64_t now);
  // The same for the seconds from `oldest` on that lie in a loss of the bucket.
  void ObserveLosses(Epoch oldest, const BucketEdges& edges, std::uint64_t now);
  // Counts `range` as missed. Seconds before the end of an earlier miss are not counted again.
  void Add(EpochRange range, std::uint64_t now);

  // Returns the range of the misses since the last report, if a report is due.
  std::optional<EpochRange> TakeReport(std::uint64_t now);
  // The range of the latest misses, until kRememberedSeconds have passed without one.
  std::optional<EpochRange> Recent(std::uint64_t now) const;

 private:
  std::optional<EpochRange> recent_;
  std::optional<EpochRange> unreported_;
  std::uint64_t missed_at_ = 0;
  std::uint64_t report_at_ = 0;
  std::uint64_t pause_seconds_ = 0;
};

// "WHO fell behind the ttl of bucket B, and missed the events between FIRST and LIMIT".
std::string DescribeMissed(std::string_view who, std::string_view bucket, const EpochRange& range);

// "WHO has passed a loss: " and the bucket's open losses, cut to `range`. Empty: it has none.
std::string DescribePassedLoss(std::string_view who, std::string_view bucket,
                               const BucketEdges& edges, const EpochRange& range);

}  // namespace carillon
