#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/model/bucket_edges.h"
#include "base/model/epoch_set.h"
#include "feed/missed_seconds.h"

namespace carillon {

// Words the losses of a source for the status of its backup or replication. Every open loss counts.
// Early removal counts only if it has overtaken the copy, and then for a day. `now` is a second of
// the wall clock. Pure. One caller at a time.
class SourceLosses {
 public:
  // `oldest`: the first second that the copy had yet to get, before the source had these `edges`.
  void Observe(const BucketEdges& edges, Epoch oldest, std::uint64_t now) {
    const Epoch first = std::max(oldest, edges.shown);
    if (first < edges.removed_before) missed_.Add({first, edges.removed_before}, now);
    const Epoch reported = missed_.Recent(now) ? edges_.removed_before : Epoch();
    edges_ = edges;
    edges_.removed_before = missed_.TakeReport(now).value_or(EpochRange{.limit = reported}).limit;
  }

  // One sentence that fits into a report. Empty: there is no such loss. `who`: "this backup".
  std::string Describe(std::string_view who, std::string_view bucket) const {
    constexpr std::size_t kMaxBytes = 500;
    std::string text = DescribePassedLoss(who, bucket, edges_, kEveryEpoch);
    if (text.size() > kMaxBytes) text = text.substr(0, text.rfind("; ", kMaxBytes)) + "; and more";
    return text;
  }

 private:
  BucketEdges edges_;  // with the early removal that was last reported as missed
  MissedSeconds missed_;
};

}  // namespace carillon
