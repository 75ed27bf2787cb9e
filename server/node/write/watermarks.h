#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/model/chunk_info.h"
#include "ring/state/cluster_state.h"
#include "server/node/write/outages.h"
#include "server/node/write/writer_table.h"

namespace carillon {

// A seal, and when this node heard it.
struct HeardSeal {
  std::string bucket;
  std::string dc;
  Seal seal;
  std::uint64_t heard_at = 0;  // seconds since 1970
};

// Up to where the seconds of each (bucket, dc) are complete: the least seal of its live writers.
//
// A writer is live from each seal until it leaves, or is given up. When none is live, the greatest
// seal stands. What was complete once stays complete: a writer that begins there adds late events.
// No second is complete before it has begun. Writers belong to one generation of their bucket.
//
// A writer is given up after kWriterLifeSeconds of silence in which the cluster could have heard
// it. So these do not count:
//
//   * The cluster's Outages.
//   * The time before an attempt that the cluster has failed to store (HearAttempt).
//   * A cut between the cluster and all writers of the dc. The cluster can tell that from their
//     death only afterwards: when one returns, those that fell silent with it get their time again.
//
// A seal may only be heard when everything that it promises is durable. So what a list may call
// complete is what was sealed before its manifests were read: take Known then, and ask MarksAfter
// when all that answered have told their news.
//
// Pure. All answers are as of the last HandleTime. Cost: a list pays only for the writers that have
// changed since the last one. Once a second, HandleTime is linear in the live writers.
class Watermarks {
 public:
  static constexpr std::uint64_t kWriterLifeSeconds = kWriterWaitSeconds;
  // WritersOf has a writer that is not live until this much listening time after its last seal.
  static constexpr std::uint64_t kListedSeconds = kWriterLifeSeconds + 900;

  using Marks = std::map<std::string, Epoch>;  // by dc: complete up to there

  // What had been sealed in a dc at some time.
  struct KnownOfDc {
    StateVersion generation;
    Epoch sealed;
    std::uint64_t arrivals = 0;     // WriterTable::arrivals
    std::optional<Epoch> complete;  // said before
  };
  using Known = std::map<std::string, KnownOfDc>;

  // From now on, a seal that no node would accept at this time promises nothing. If the clock was
  // set back, that also holds for the seals that were heard before.
  void HandleTime(std::uint64_t now_seconds, std::uint64_t max_future_seconds);
  // Forgets the writers of the buckets that were removed. Cheap if the state is the last one.
  void HandleState(const ClusterState& state);
  // This node could not hear writers in these seconds.
  void HandleOutage(const EpochRange& seconds);

  // This node has stored or coordinated a seal. A seal never goes back: a lesser one only shows
  // that the writer lives. One without a stamp is of the bucket's present generation. `origin`: of
  // the request, if this node has coordinated it.
  SealBefore Hear(const HeardSeal& heard, const WriterOrigin& origin = {});
  // The writer has tried to send this seal. That promises nothing, and announces no writer.
  void HearAttempt(const std::string& bucket, const std::string& dc, const Seal& seal);
  // A list was whole, and said that the seconds of the bucket are complete up to `marks`.
  void HandleListed(const std::string& bucket, const Marks& marks);

  // The three steps by which a list learns another node's seals. This node asks `peer` for its news
  // since PositionOf, the peer answers with NewsOf, and this node passes them to HearNews.
  LogPosition PositionOf(const std::string& bucket, const NodeId& peer) const;
  WriterNews NewsOf(const std::string& bucket, const LogPosition& since, std::uint64_t boot) const;
  void HearNews(const std::string& bucket, const NodeId& peer, const WriterNews& news);

  Known KnownOf(const std::string& bucket) const;
  // Up to where every writer that is live now, or has left since, had sealed by then. A dc of which
  // nothing had been sealed is missing.
  Marks MarksAfter(const Known& known, const std::string& bucket) const;
  // By what is known now.
  Marks MarksOf(const std::string& bucket) const { return MarksAfter(KnownOf(bucket), bucket); }
  // Whether this node knows that a list has called the second complete.
  bool WasComplete(const std::string& bucket, const std::string& dc, Epoch epoch) const;
  bool HasLiveWriter(const std::string& bucket, const std::string& dc) const;

  // The writers that seconds of `range` lack because they were given up, for kListedSeconds after
  // their last sign. `dc`: empty for all.
  std::vector<MissingWriter> GivenUpIn(const std::string& bucket, const std::string& dc,
                                       const EpochRange& range) const;
  // The seconds before the result ended `wait_seconds` ago, not counting outages.
  Epoch OverdueAfter(std::uint64_t wait_seconds) const {
    return Epoch(outages_.Before(now_, wait_seconds));
  }
  // The live writers that have not sealed seconds of `range` before `overdue`.
  struct Overdue {
    std::vector<MissingWriter> writers;
    Epoch waited_to;  // as in SecondsAnswer; 0 without `writers`
    friend bool operator==(const Overdue&, const Overdue&) = default;
  };
  Overdue OverdueIn(const std::string& bucket, const std::string& dc, const EpochRange& range,
                    Epoch overdue) const;

  // The live writers, and those heard within kListedSeconds, by dc and number. Linear.
  std::vector<WriterStatus> WritersOf(const std::string& bucket) const;

 private:
  using Tables = std::map<std::string, WriterTable>;  // by dc
  struct Bucket {
    StateVersion generation;
    Tables dcs = {};
    std::map<NodeId, LogPosition> positions = {};  // up to which this node has each peer's news
  };

  // Null: the generation is over.
  Bucket* BucketFor(const std::string& name, std::optional<StateVersion> generation);
  const Tables& TablesOf(const std::string& bucket) const;
  WriterTable::Context ContextOf(const std::string& dc, bool is_of_all = false) const;
  WriterTable::Context ContextToChange(const std::string& dc, bool is_of_all = false);
  SealBefore HearLine(Bucket* bucket, HeardSealLine line, bool is_direct,
                      const WriterOrigin& origin);
  void HandleOfAll(const std::string& dc, std::uint64_t number);
  // Calls visit(table, context) for the tables of all buckets last.
  template <typename Visit>
  void ForEachTable(const Visit& visit);
  void Judge();

  std::map<std::string, Bucket> buckets_;
  Tables of_all_buckets_;
  StateVersion version_;  // of the last HandleState
  Outages outages_;
  std::uint64_t sequence_ = 0;
  Epoch horizon_{kMaxEpoch};  // later marks are from a clock that was ahead
  std::uint64_t now_ = 0;
  std::uint64_t latest_ = 0;  // the latest time since the clock was last set back
  std::uint64_t live_from_ = 0;
  std::uint64_t listed_from_ = 0;
};

}  // namespace carillon
