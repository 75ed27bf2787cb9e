#pragma once

#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "carillon/v1/groups.pb.h"
#include "feed/documents.h"
#include "feed/groups/group.h"
#include "feed/groups/leases.h"
#include "feed/groups/window.h"
#include "server/query/query_service.h"

namespace carillon {

// A member's call, and whom to tell its answer.
struct GroupCall {
  v1::TakeBatchesRequest request;
  std::function<void(StatusOr<v1::TakeBatchesResponse>)> done;  // once, from any thread
};

// Shares one group's chunks among its members. One node does it for the ring, the first home of the
// group's own key that is up; another one goes on from what it wrote to kGroupsBucket. A batch is
// written down before a member has it, and that it is done before the member is told so.
//
// What two nodes write at the same time has the same key: one of them fails, and reads again.
//
// Threads: any. The work is done by one of its own.
class GroupRunner {
 public:
  // All of `parts` outlives it.
  GroupRunner(const NodeContext& parts, Group group);
  ~GroupRunner();  // answers what waits with UNAVAILABLE

  const Group& group() const { return group_; }

  void Take(GroupCall call);
  // Ranges that the group is to have, by the keys of their records.
  void SetRanges(std::map<ChunkKey, EpochRange> ranges);

 private:
  struct Held {
    std::vector<ChunkKey> stored;         // its record; usually one
    std::unique_ptr<GroupWindow> window;  // null: not in memory, and nothing in it is open
    std::optional<std::uint64_t> digest;  // of what was listed when it was compared last
    bool is_changed = false;
  };
  struct Listed {  // of a window
    std::vector<ChunkInfo> chunks;
    std::vector<ChunkKey> removed;
    std::uint64_t digest = 0;
  };
  struct Waiting {
    GroupCall call;
    std::vector<std::string> lost;
    Instant until;
  };

  void Loop();
  Status Prepare();
  Status Load();
  std::uint64_t OldestRecord(std::uint64_t now) const;
  std::uint64_t OldestNeeded(std::uint64_t now) const;
  std::optional<std::uint64_t> Ttl() const;
  Status ReadWindow(std::uint64_t start);
  Status Save();

  void Serve(std::vector<GroupCall> calls);
  StatusOr<BatchId> FindBatch(const std::string& text, Held** held);
  Waiting Hear(GroupCall call);
  bool Answer(const Waiting& waiting, bool is_over);
  void HandOut(const std::string& member, std::size_t most, v1::TakeBatchesResponse* response);
  void Tell(v1::GroupStatus* status) const;

  Status Look();
  Status LookForward(std::uint64_t now);
  Status LookBack(std::uint64_t now);
  Status LookAtRanges();
  Status Forget(std::uint64_t oldest);
  // Makes batches of what is new in `range`, as long as not too many are open. Returns how far it
  // came.
  StatusOr<std::uint64_t> Compare(const EpochRange& range, std::uint64_t on_time);
  // True: it has new batches.
  StatusOr<bool> CompareWindow(const EpochRange& range, std::uint64_t on_time,
                               const Listed& listed);
  void Evict(std::uint64_t start, Held* held) const;
  StatusOr<bool> IsComplete(const EpochRange& range);
  std::size_t OpenBatches() const;

  const NodeContext parts_;
  const Group group_;

  // Of its thread.
  VersionedDocument versions_;
  bool is_loaded_ = false;
  std::map<std::uint64_t, Held> windows_;              // by their first second
  std::map<std::uint64_t, std::uint64_t> look_again_;  // hours, and when
  std::map<ChunkKey, std::uint64_t> ranges_done_;      // how far they were compared
  std::uint64_t end_ = 0;                              // all before it is in batches
  BatchLeases leases_;
  std::vector<Waiting> waiting_;
  std::string trouble_;

  std::mutex mutex_;
  std::condition_variable wake_;
  std::vector<GroupCall> calls_;
  std::map<ChunkKey, EpochRange> ranges_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace carillon
