#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include "server/feed/group_sink.h"
#include "tests/sim/feed/feed_ledger.h"

namespace carillon {

// The members of one consumer group, and what they have made of its batches. Some die between their
// work and its acknowledgement.
class FeedMembers {
 public:
  enum class Kind : std::uint8_t {
    kEvents,    // as carillon consume
    kChunks,    // as carillon consume --with-key
    kSkipping,  // as a program written against version 0.2
    kFiles,     // as carillon export
  };
  using Call = std::function<StatusOr<v1::TakeBatchesResponse>(const v1::TakeBatchesRequest&)>;

  FeedMembers(ClusterShared* shared, Fibers* fibers, SimStore* client, Call call, Kind kind);

  const Group& group() const { return group_; }
  void Start();

  // The events in the newest revisions of an export's files.
  EventIds EventsOfFiles() const;
  // Empty if the members have what they should, given the events that are stored.
  std::string Check(const EventIds& stored) const;

 private:
  struct File {
    std::uint32_t revision = 0;
    std::map<ChunkKey, EventIds> chunks;
  };
  void Work(std::size_t member);
  Status Do(const v1::Batch& batch);
  Status ReadInto(const ChunkKey& key, std::map<std::string, EventIds>* chunks);

  ClusterShared* const shared_;
  Fibers* const fibers_;
  SimStore* const client_;
  const Call call_;
  const Kind kind_;
  Group group_;
  std::map<std::uint64_t, std::set<std::string>> batches_;  // in which each event came
  std::map<std::string, EventIds> chunks_;                  // by key
  std::set<std::string> removed_;
  std::map<BatchId, File> files_;  // without their revisions
};

}  // namespace carillon
