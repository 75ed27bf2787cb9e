#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/time/clock.h"
#include "feed/groups/window.h"

namespace carillon {

// Tracks which consumer of a group (`member`) holds which batch. A consumer that is silent for
// kLease loses its batches. A batch of an export gets a new revision when chunks are removed from
// it. All its revisions share one lease, so the output of an old revision cannot overwrite that of
// a new one. Pure. One caller at a time.
class BatchLeases {
 public:
  static constexpr Duration kLease = std::chrono::seconds(30);

  // Leases a free batch to the consumer `member` for kLease. False: the batch is not free.
  bool Take(const BatchId& id, const std::string& member, Instant now);
  // Extends the consumer's lease, even an expired one. False: another consumer holds the batch.
  bool Renew(const BatchId& id, const std::string& member, Instant now);
  // Whether a consumer other than `member` holds the batch.
  bool IsOthers(const BatchId& id, const std::string& member, Instant now) const;
  bool IsFree(const BatchId& id, Instant now) const;
  // Frees the batch, unless a consumer other than `member` holds it.
  void GiveBack(const BatchId& id, const std::string& member);

  // The error that a consumer reports, and the second in which it began.
  struct Trouble {
    std::string text;  // empty: nothing is wrong
    std::uint64_t since = 0;
  };
  // Records a call from the consumer `member`. Forgets the consumers that were silent for kLease.
  void Hear(const std::string& member, Instant now, Trouble trouble);
  // Removes the consumer `member`, and frees its batches.
  void Leave(const std::string& member);

  struct MemberWork {
    std::string member;
    std::size_t batches = 0;
    Trouble trouble;
  };
  // The consumers that have called within kLease, by name.
  std::vector<MemberWork> Members(Instant now) const;

  struct Lease {
    std::string member;
    Instant since;  // renewals keep it
    Instant until;
  };
  // The running lease that began first.
  std::optional<Lease> Oldest(Instant now) const;

 private:
  using Key = std::pair<std::uint64_t, std::uint32_t>;  // window, number
  static Key KeyOf(const BatchId& id) { return {id.window, id.number}; }
  std::map<Key, Lease> leases_;
  struct Heard {
    Instant at;
    Trouble trouble;
  };
  std::map<std::string, Heard> heard_;
};

}  // namespace carillon
