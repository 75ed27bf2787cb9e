#pragma once

#include <atomic>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "server/local/chunk_owners.h"
#include "server/query/run/query_state.h"

namespace carillon {

// Has each node run a query on its share of the chunks, and merges the replies into the QueryState.
//
// If a node is unreachable or hangs (SilenceWatch), its chunks go to their next replicas. So do
// those of a node whose disk stalls, this one included, unless the others are slow too. The first
// complete answer counts: either that node's, or those of all its substitutes. Chunks that no
// replica processes are fetched and processed here. One caller at a time; calls wait for the nodes.
class ShareRunner {
 public:
  // The SELECT that the nodes execute: the query itself, or the SELECT of the view that it reads.
  struct Work {
    std::string sql;
    std::shared_ptr<const sql::Query> query;
    std::int64_t now_us = 0;
  };

  // `node` and `state` must outlive this object. Replies are charged to the node's memory budget.
  ShareRunner(const NodeContext* node, QueryState* state, ChunkOwners owners, Work work);

  const ChunkOwners& owners() const { return owners_; }

  // Has the replicas of `chunks` run the query on them. Requires: `chunks` are sorted by epoch.
  Status ComputeChunks(std::vector<ChunkInfo> chunks);
  // Asks each node to run the query on those of its `spans` that its column files match. Returns
  // the spans that each has computed. A node that does not respond has computed none.
  using SpansByMember = std::map<std::size_t, std::set<std::uint64_t>>;
  StatusOr<SpansByMember> ComputeSpans(const std::map<std::size_t, SpanDigests>& spans);
  // Asks each of the nodes `members` to run the query on its column files (its own events of an
  // hour, stored by field) for `hours`, where those files are up to date. Returns for each hour the
  // number of nodes that did so. No other replica is asked in place of a node that does not
  // respond, because only that node has its column files.
  using MembersByHour = std::map<std::uint64_t, std::size_t>;
  StatusOr<MembersByHour> ComputeHours(const std::vector<AskedHour>& hours,
                                       const ChunkOwners::Shares& members);

  // The nodes that seem to hang: a probe of this query is overdue, or a stall cost them a share.
  std::set<std::size_t> SilentMembers() const;

 private:
  struct Share;
  struct Reply;
  struct Round;
  using Shares = std::list<Share>;
  enum class ProbeState : std::uint8_t { kOpen, kComputes, kWaitsForDisk };
  using SharedProbe = std::shared_ptr<std::atomic<ProbeState>>;

  Shares Assign(std::vector<ChunkInfo> chunks, const std::set<std::size_t>& avoided) const;
  StatusOr<MembersByHour> Run(Shares shares, SpansByMember* spans = nullptr);
  Status Await(const Share& share, Shares* all, Round* round);
  void Start(Share* share, Round* round);
  void StartHere(Share* share, Round* round);
  void Watch(Share* share, Round* round);
  bool NeedsSubstitutes(Share* share, Round* round);
  std::set<std::size_t> SlowMembers() const;
  void Probe(Share* share);
  Status Take(Share* share, Round* round);
  void Cancel(Share* share);
  Explanation::Share& Explain(const Share& share);

  const NodeContext* const node_;
  QueryState* const state_;
  const Work work_;
  const ChunkOwners owners_;
  // These are by member.
  std::map<std::size_t, SharedProbe> overdue_probes_;
  std::map<std::size_t, bool> has_waited_;  // for its disk, as of its last probe
  std::set<std::size_t> stalled_;           // and replaced for that
};

}  // namespace carillon
