#pragma once

#include <cstdint>
#include <optional>

#include "feed/alerts/alert_state.h"
#include "feed/bucket_store.h"

// The states of an alert in kAlertStateBucket (docs/FORMATS.md, "Alerts"). Each evaluation adds a
// record, and the bucket's ttl removes it. A record determines the key of its successor, so if two
// nodes continue from one state, only one succeeds. Threads: any that may block on the cluster.
namespace carillon {

struct AlertRecord {
  std::uint64_t second = 0;  // of its key
  AlertState state;

  // Returns the epoch in the chunk key under which the alert's next state record must be stored. It
  // depends only on this record, so two nodes that continue from it use the same key.
  std::uint64_t NextSecond() const;
};

// Returns the chunk key under which a state of the alert is stored in the epoch `second`, with the
// chunk number set to 0.
ChunkKey AlertRecordKey(const Alert& alert, std::uint64_t second);
// Returns the oldest second whose stored alert states are still used. Older states expire within an
// hour, and are ignored.
std::uint64_t OldestAlertRecord(std::uint64_t now);

// The newest record; nullopt: there is none. A record that is damaged has an empty state.
// Cost: a list of the last minutes, or of up to the ttl if the alert has not run for long.
StatusOr<std::optional<AlertRecord>> ReadAlertRecord(BucketStore* store, const Alert& alert);

}  // namespace carillon
