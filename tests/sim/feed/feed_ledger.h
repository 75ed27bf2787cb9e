#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "feed/jobs/deletion.h"
#include "tests/sim/feed/sim_store.h"
#include "tests/sim/feed/ttl_history.h"

namespace carillon {

// The ids of events, as often as they are there.
using EventIds = std::multiset<std::uint64_t>;
EventIds IdsOfLines(ByteSpan lines);
// Empty if they are equal; else the first id that differs.
std::string DifferenceOf(const EventIds& found, const EventIds& wanted);

// Writers and deleters of the bucket kSimBucketOfFeed, and the ledger of what they were told.
//
// Writers send chunks of now and of up to 500 days ago, and repeat some after they were
// acknowledged, as a collector does after a crash. Two deleters work on the same hours: some
// visitor's events, or all of a few seconds. If the bucket has a ttl, they work on the seconds that
// are about to expire instead of the old hours, and after a pause also on those from before it.
class FeedLedger {
 public:
  FeedLedger(ClusterShared* shared, Fibers* fibers, SimStore* client)
      : shared_(shared), fibers_(fibers), client_(client), ttls_(shared->settings.feed_ttl) {}

  // Runs a deletion as a job, on a fiber, and returns the job's outcome.
  using RunJob = std::function<Status(const DeletionRequest&)>;
  // Without `run_job`, the deleters run each Deletion themselves, with the world's mutations.
  void Start(RunJob run_job = {});
  // What is under way ends by itself.
  void Stop() { is_stopped_ = true; }
  bool is_idle() const { return working_ == 0; }

  // On a fiber: writes one chunk of `epoch`.
  void Write(Epoch epoch);

  // The hours that late events go to.
  static std::vector<std::uint64_t> OldHours();
  // Changes with every write or deletion in the hour; odd while one is under way.
  std::uint64_t StampOf(std::uint64_t hour) const;

  // I25: a deleted event never returns. I26: every other one is there exactly once. Empty if so.
  std::string Check(const EventIds& stored) const;
  // I31 and I32 of a copy that may be behind, and is complete up to `mark` but for the seconds
  // `excused`. Empty if they hold.
  std::string CheckCopy(const EventIds& stored, Epoch mark, const std::set<Epoch>& excused) const;

  // The caller that changes the bucket's ttl records the changes here.
  TtlHistory& ttls() { return ttls_; }
  // What a copy or an export has received of a bucket with a ttl.
  struct Expected {
    std::set<std::size_t> written;
    std::set<std::size_t> deleted;
  };
  // Adds what a reader must have found between the second `since` and now: the writes and deletions
  // that were acknowledged before, of events that were certainly within their ttl all that time.
  void Expect(std::uint64_t since, Expected* expected) const;
  // I25 and I26 of the expected events, and no event is there twice. Empty if so.
  std::string Check(const EventIds& stored, const Expected& expected) const;

  std::uint64_t events() const { return events_.size(); }
  std::uint64_t deleted() const;

 private:
  struct Event {
    Epoch epoch;
    std::uint64_t visitor = 0;
    bool is_acknowledged = false;
    bool is_promised = false;  // it was acknowledged before its second was sealed
    bool may_be_deleted = false;
    bool is_deleted = false;
    TtlHistory::Period written = {};  // from the first put to the acknowledgement
    std::uint64_t deleted_at = 0;
  };
  struct Activity {
    std::uint64_t under_way = 0;
    std::uint64_t ended = 0;
  };
  struct Doomed {  // what a deletion under way names
    EpochRange range;
    std::optional<std::uint64_t> visitor;
    bool Names(const Event& event) const;
  };

  void Run(const std::function<void()>& work);
  void InHour(Epoch epoch, const std::function<void()>& work);
  bool expires() const { return shared_->settings.feed_ttl != 0; }
  // Whether the event has certainly not expired, and whether no ttl has hidden it since `since`.
  bool IsStored(const Event& event) const;
  bool IsShown(Epoch epoch, std::uint64_t since) const;
  // For every second `choice`, once the world has paused: some event. Otherwise null.
  const Event* EarlierEvent(std::uint64_t choice) const;
  Epoch OldEpoch();
  std::uint64_t FirstDoomedSecond(std::uint64_t seed) const;
  // False: the writer has given up, because the second is past the ttl.
  bool Deliver(ChunkInfo chunk, const Bytes& value);
  void Delete(std::uint64_t seed);
  Status RunDeletion(const DeletionRequest& request);
  void SealSeconds();

  ClusterShared* const shared_;
  Fibers* const fibers_;
  SimStore* const client_;
  RunJob run_job_;
  TtlHistory ttls_;
  std::vector<Event> events_;  // by id
  std::map<std::uint64_t, Activity> hours_;
  std::map<std::uint64_t, Doomed> deleting_;
  std::uint64_t last_number_ = 0;
  Epoch sealed_;  // the last seal that was sent
  std::size_t working_ = 0;
  bool is_stopped_ = false;
};

}  // namespace carillon
