#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "carillon/v1/groups.pb.h"
#include "feed/follower.h"
#include "feed/groups/group.h"
#include "feed/groups/late_files.h"
#include "feed/groups/leases.h"
#include "feed/groups/retries.h"
#include "feed/groups/window.h"

namespace carillon {

// A consumer's request for batches, and the callback for its response.
struct GroupCall {
  v1::TakeBatchesRequest request;
  std::function<void(StatusOr<v1::TakeBatchesResponse>)> done;  // once, from any thread
};

// Divides the chunks of one consumer group into batches, and distributes those among the group's
// consumers. A batch is recorded in kGroupsBucket before its delivery. When a consumer finishes a
// batch, that is recorded too before the node acknowledges it.
//
// While enough batches wait for consumers, the chunks of the current window and late chunks gather
// until the window ends. So the batches of a slow consumer grow.
//
// No batch is made from a partial list. The group then waits, and reports that as its error.
//
// Memory: the state of the time windows that have unfinished batches, and of the newest windows.
// Design: docs/design/0019.
class GroupSink final : public Sink {
 public:
  // `store` and `feed` outlive it.
  GroupSink(BucketStore* store, SharedFeed* feed, Group group, const FeedMutations& mutations);

  static FollowerSpec SpecOf(const Group& group);
  // The chunk key whose placement on the ring decides which node runs the group.
  static ChunkKey OwnerKeyOf(const std::string& group);

  // Take queues a consumer's request for batches. Take and SetRanges may be called from any thread,
  // and take effect in the next call of Follow.
  void Take(GroupCall call);
  // Sets the time ranges that users have asked the consumer group to deliver. Each such request is
  // stored as a chunk, and `ranges` maps the key of that chunk to the requested range.
  void SetRanges(std::map<ChunkKey, EpochRange> ranges);

  StatusOr<std::uint64_t> Load(const Checkpoint& checkpoint) override;
  StatusOr<Duration> Follow(const Turn& turn) override;
  std::optional<std::uint64_t> NoteIfDone(std::uint64_t hour) const override;
  Backlog BacklogOf(const EpochSet& pending) const override;
  void Unload(const Status& why) override;

 private:
  struct Entry {  // of a manifest
    std::uint32_t value_bytes = 0;
    std::uint32_t value_crc = 0;
  };
  struct Held {
    GroupWindow window;
    std::vector<ChunkKey> stored;  // its record; usually one
    bool is_changed = false;
    // By chunk key. The record has only keys, so a window that was read from it needs ListEntries.
    std::unordered_map<std::string, Entry> entries = {};
    bool lacks_entries = false;

    void AddEntries(const std::vector<ChunkInfo>& chunks);
  };
  struct Listed {  // of a window
    std::vector<ChunkInfo> chunks;
    std::vector<ChunkKey> removed;
    std::vector<ChunkInfo> lost;
  };
  struct ListedWindows {
    std::map<std::uint64_t, Listed> windows;  // by their first second
    Epoch end;                                // whole windows are listed up to here
  };
  struct Waiting {
    GroupCall call;
    std::vector<std::string> lost;
    Instant until;
    std::optional<v1::Batch> shown = {};  // the batch that the request names
  };

  // In group_sink.cc: the functions that turn the bucket's changes into batches.
  ChunkKey RecordKey(std::uint64_t start) const;
  StatusOr<VersionsBySecond> ListRecords(const EpochRange& starts);
  StatusOr<Held*> WindowAt(std::uint64_t start);
  StatusOr<Held*> ReadWindow(std::uint64_t start, const VersionsBySecond& records);
  Status ReadOpenWindows(const EpochRange& range);
  Status ListEntries(std::uint64_t start);
  Status Save();
  void Evict();
  std::size_t OpenBatches() const;
  bool IsInDoubt(std::uint64_t window) const;
  bool IsFull() const;
  // The batches that a consumer can take and that are not postponed.
  std::size_t FreeBatches() const;
  bool LacksBatches();
  void DecideWhatGathers(std::uint64_t limit);
  Duration UntilNextWindow() const;
  EpochRange WithRestOfWindow(EpochRange range, const EpochSet& changed, std::uint64_t until) const;
  bool HasOpenIn(const EpochRange& range) const;
  Status FindDeletions(EpochSet* pending);
  // These make batches of the chunks that are in no batch yet. One call handles only some of those
  // chunks, and returns the delay after which the function should be called again.
  StatusOr<Duration> MakeBatches(const Turn& turn);
  StatusOr<Duration> CompareNextPostponed();
  StatusOr<Duration> CompareNextSeconds(EpochSet* pending, std::uint64_t limit);
  StatusOr<Duration> CompareNextWindows(EpochSet* pending, std::uint64_t limit);
  StatusOr<Duration> CompareNextRange();
  StatusOr<bool> IsComplete(const EpochRange& range);
  // Lists the chunks of `range`, grouped by the group's time windows. It may cover only the start
  // of the range, up to the result's `end`, but completes at least one window.
  StatusOr<ListedWindows> ListWindows(const EpochRange& range);
  // Lists the chunks of `range`, perhaps only those of its first seconds, and makes batches of the
  // chunks that are in no batch yet. Returns the first second that it has not handled.
  StatusOr<Epoch> Compare(const EpochRange& range);
  Status CompareWindow(Held* held, Epoch limit, const Listed& listed);
  // Returns the lost chunks that deletions have put in the place of chunks in batches.
  StatusOr<std::vector<ChunkInfo>> FindLostRemainders(const GroupWindow& window,
                                                      const Listed& listed);

  // In group_calls.cc: the functions that hand batches to the group's consumers.
  StatusOr<Duration> Serve();
  StatusOr<Held*> WindowOfBatch(const StatusOr<BatchId>& id);
  Status Finish(const v1::TakeBatchesRequest& request, const v1::DoneBatch& done,
                std::vector<std::string>* lost);
  Status ShowOrSkip(Waiting* waiting);
  Status ApplyRequest(Waiting* waiting);
  void NoteFailures();
  std::string DescribeFailures() const;
  bool Answer(const Waiting& waiting, bool is_over);
  void HandOut(const v1::TakeBatchesRequest& request, v1::TakeBatchesResponse* response);
  void FillBatch(const BatchId& id, v1::Reading reading, v1::Batch* batch) const;
  void FillStatus(v1::GroupStatus* status) const;

  BucketStore* const store_;
  SharedFeed* const feed_;
  const Group group_;
  const FeedMutations mutations_;
  VersionedDocument versions_;

  std::map<std::uint64_t, Held> windows_;  // by their first second
  bool knows_open_windows_ = false;
  EpochSet postponed_;  // changed seconds of open windows, without a new deletion
  std::map<ChunkKey, Epoch> ranges_done_;  // how far they were compared
  std::uint64_t end_ = 0;           // chunks that are added to seconds before this one are late
  std::uint64_t gathers_from_ = 0;  // new seconds from this one on get no batch yet
  bool gathers_late_ = false;       // nor do changes of seconds before end_
  LateFiles late_files_;
  BatchLeases leases_;
  BatchRetries retries_;
  std::string last_failure_;  // the error of the last consumer that gave a batch back
  std::vector<Waiting> waiting_;
  std::string trouble_;
  std::string loss_;  // of the last Turn

  std::mutex mutex_;  // guards what follows
  std::vector<GroupCall> calls_;
  std::map<ChunkKey, EpochRange> ranges_;
};

}  // namespace carillon
