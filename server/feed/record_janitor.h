#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "feed/follower.h"

namespace carillon {

// Cleans up a system bucket in which followers (such as hooks or views) store their checkpoints and
// their records of delivered seconds. It removes those of followers that were removed or replaced,
// and those of seconds whose events have expired. It works a few seconds after Load, when the
// clock has settled, and then daily. Cost: one listing of the system bucket.
class RecordJanitor final : public Sink {
 public:
  // Returns a FollowerSpec, with the source bucket and the checkpoint key, for each definition
  // (such as a hook or a view) that this version can read. The map's key is the definition's chunk
  // key.
  using Specs = std::function<StatusOr<std::map<ChunkKey, FollowerSpec>>()>;
  struct Kind {
    std::string bucket;
    std::string definition_type;
    std::string record_type;   // empty: there are only checkpoints
    std::string request_type;  // of ranges and replays in second 0; empty: none
  };

  // `store` outlives it.
  RecordJanitor(BucketStore* store, Kind kind, Specs specs);

  static FollowerSpec SpecOf(const Kind& kind);

  StatusOr<std::uint64_t> Load(const Checkpoint& checkpoint) override;
  StatusOr<Duration> Follow(const Turn& turn) override;
  std::optional<std::uint64_t> NoteIfDone(std::uint64_t /*hour*/) const override { return {}; }
  void Unload(const Status& /*why*/) override {}

 private:
  Status Sweep(const SecondsAnswer& page);

  BucketStore* const store_;
  const Kind kind_;
  const Specs specs_;
  Instant due_at_{};
  bool awaits_clock_ = false;  // the last cleanup kept the records of expired seconds
  Epoch from_;                 // the second at which the running cleanup continues
};

}  // namespace carillon
