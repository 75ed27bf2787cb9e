#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/model/chunk_info.h"
#include "collector/pipeline/outbox_log.h"

namespace carillon {

// The seal of each bucket of a collector: the last second whose lateness has passed, but at most
// the second before the bucket's oldest punctual event that is not committed. A seal never goes
// back.
//
// One caller at a time. Memory: an entry for each bucket that is behind.
class BucketSeals {
 public:
  explicit BucketSeals(Epoch all = Seal::kNothing) : newest_(all) {}

  // `closed`: no further punctual event comes up to this second. `unwritten`: for each bucket, the
  // oldest second with a punctual event that was not in `outbox` after `closed` was determined.
  // Cost: two calls of OutboxLog::FirstWaiting.
  void Advance(Epoch closed, const std::map<std::string, Epoch>& unwritten,
               const OutboxLog& outbox);

  Epoch Of(std::string_view bucket) const;
  // The least seal, which holds for all buckets.
  Epoch OfAll() const;
  // The seal of a bucket in which nothing waits.
  Epoch newest() const { return newest_; }

 private:
  // Every punctual event of a bucket up to `epoch` was in a chunk up to `last_chunk`.
  struct Barrier {
    Epoch epoch;
    OutboxId last_chunk;
  };
  struct Behind {
    Epoch sealed;
    Barrier barrier = {};
  };

  void AdvanceToBarriers(const OutboxLog& outbox);

  Epoch newest_;
  std::map<std::string, Behind, std::less<>> behind_;
};

// The lesser of `epoch` and the second before `open`.
Epoch StopBefore(Epoch open, Epoch epoch);

}  // namespace carillon
