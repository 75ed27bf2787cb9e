#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ring/placement/list_coverage.h"
#include "server/node/protocol/candidates.h"
#include "server/node/protocol/outbox.h"

namespace carillon {

// Reads one page of the manifests of all partitions. The page is *whole* when it has every line
// that was acknowledged before Start.
//
// ListCoverage decides whether the answers make it whole. A home that has lost lines
// (ScanGaps::lost) counts as one that did not answer. Other members tell what they hold for others
// with any answer (foreign_partitions.h).
//
// While all members are there, a page needs n - w + 1 homes of each partition, one request a node,
// and one to each node that is none of them. One more home is asked for each failure domain with a
// member that is away, or was removed lately (removed_members.h).
//
// A member that hands lines off during the scan has them no more, and their homes may have answered
// before they got them. If the page would be partial for that, those homes are asked once more.
//
// A node that fails or is late is replaced by the next home, and counts as missing unless it
// answers in time. When too many are missing the page is partial. It is refused, unless the caller
// takes a part, only when a partition has fewer than n - w + 1 homes: that others may have stood in
// for homes, and are away, is seldom true, and no reason to show nothing.
//
// Of a partition that is in READNEW, as many of its former homes are asked too, if they are up: a
// new home may have been too late for a write and have it only after its second pull. They are
// waited for as long as for a hedge, and missed by nobody.
//
// Before the edge of early removal, a single home may have the last copy of a line. A home that is
// catching up after its start may have been reverted to a snapshot, and lack what it acknowledged.
// In both cases all homes that are up are asked, and waited for until kPatienceWithAllHomes.
//
//   Start --> asking --whole, or nobody is left to wait for--> done (page, or error)
//
// The writers' news in each answer go to the node's Watermarks.
//
// A home that lacks a line is mended by anti-entropy. Pure. One owner at a time. Memory: the pages.
class ManifestReads {
 public:
  // A member that is taken for dead is waited for so long, if it is needed.
  static constexpr Duration kPatienceWithDead = std::chrono::seconds(1);
  // Longer than a busy disk needs. A home that hangs delays each such page by so much.
  static constexpr Duration kPatienceWithAllHomes = std::chrono::seconds(2);

  // Requires: the bucket exists. Call once, first.
  void Start(const std::string& bucket, EpochRange range, const std::string& dc,
             std::size_t max_chunks, Outbox* out);
  void Handle(ScanDone done, Outbox* out);
  void HandleTime(Outbox* out);

  bool done() const { return done_; }
  const Status& status() const { return status_; }  // of a scan that is done
  // Acknowledged commits may be missing.
  bool partial() const { return partial_; }
  // UNAVAILABLE: too few homes of a partition have answered, and a part is not `allowed`.
  Status StatusUnlessPartial(bool allowed) const;
  bool stale_ring() const { return stale_ring_; }
  StateVersion version() const { return version_; }
  // By epoch, then dc, then cell, type, subtype, number; no more seconds than max_chunks need.
  std::vector<Second> TakeSeconds();
  // As of SecondsAnswer. After TakeSeconds.
  const std::vector<ChunkKey>& unconfirmed() const { return unconfirmed_; }
  // Where the next page begins; nullopt: there is none. After TakeSeconds.
  std::optional<Epoch> next_from() const { return next_from_; }

 private:
  struct OfPartition {
    std::vector<MemberIndex> candidates;  // homes that are not asked yet, best first
    std::vector<Quorum> quorums;          // homes that serve reads
    std::vector<MemberIndex> homes;       // of all quorums: anybody else may have stood in for them
    std::vector<MemberIndex> waiting;     // requests under way
    std::vector<MemberIndex> answered;    // with all that they ever acknowledged
    std::vector<MemberIndex> former;      // homes before READNEW that are asked beside them
    std::size_t given_away = 0;           // members that held lines for others until a moment ago
    std::size_t lost_for_others = 0;      // members that have lost such lines
    bool is_asked_again = false;
  };
  struct OfMember {
    bool may_hold = false;  // lines of others
    bool told = false;      // and has told them
    bool doubtful = false;  // dead, late, or failed: it may not tell them
    bool asked = false;
    bool given_up = false;  // dead, and being removed
  };
  struct Asked {
    MemberIndex member;
    std::vector<PartitionId> partitions;
    Instant when;
  };
  using Asks = std::map<MemberIndex, std::vector<PartitionId>>;
  using SecondKey = std::pair<Epoch, std::string>;

  void AskAllHomes(Outbox* out);
  void UpdatePresence();
  bool IsExpected(const OfPartition& partition, MemberIndex home) const;
  Coverage CoverageOf(const OfPartition& partition) const;
  bool HasHomes(const OfPartition& partition) const;
  bool IsWhole(const OfPartition& partition) const;
  std::optional<MemberIndex> Choose(const OfPartition& partition, const Scene& scene) const;
  Asks TakeAsks(const Scene& scene);
  void AddStandIns(const Scene& scene, Asks* asks) const;
  void AddFormer(const Scene& scene, const BucketRules& rules, Asks* asks);
  void ForgetAnswersBeforeHandoffs();
  void AskMore(Outbox* out);
  bool WaitsForNobodyElse() const;
  void GiveUpOnDead(const Scene& scene);
  void Forget(const Asked& asked);
  std::size_t ShareOf(std::size_t partitions) const;
  void Send(Asks asks, Outbox* out);
  void Conclude();
  void Merge(ScanDone done, MemberIndex member, const ClusterState& state);
  void HandleGaps(const Asked& asked, const ScanGaps& gaps, const Scene& scene);

  std::string bucket_;
  EpochRange range_;
  std::string dc_;
  std::size_t max_chunks_ = 0;
  Instant started_;
  std::vector<OfPartition> partitions_;
  std::vector<OfMember> members_;
  ListCoverage heard_;     // by the members that have told what they hold for others
  ListCoverage expected_;  // as if all but the doubtful had told it
  std::map<OperationId, Asked> asked_;
  bool asks_all_ = false;                              // not only a quorum
  bool asks_dead_ = false;                             // the others are not enough
  std::map<SecondKey, std::vector<ChunkInfo>> found_;  // the lines of each answer that had some
  std::optional<Epoch> next_from_;
  std::size_t confirmations_ = 1;  // so many answers have a line that every home has
  std::vector<ChunkKey> unconfirmed_;
  std::optional<Instant> look_at_;       // for those that are late, or dead
  std::optional<Instant> former_until_;  // until when former homes are waited for
  std::optional<Instant> all_until_;     // with asks_all_: until when late homes are waited for
  StateVersion version_;
  Status status_;
  Status last_error_;
  bool stale_ring_ = false;
  bool anybody_answered_ = false;
  bool partial_ = false;
  bool has_homes_ = false;  // n - w + 1 of each partition
  bool done_ = false;
};

}  // namespace carillon
