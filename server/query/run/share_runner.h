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

// Has the members compute their shares of a query, and merges the replies into its QueryState.
//
// The chunks of a member that is unreachable or silent (SilenceWatch) go to their next replicas.
// The first complete answer counts: either the member's, or those of all its substitutes. Chunks
// that no replica computes are fetched. One caller at a time, which waits for the members.
class ShareRunner {
 public:
  // The SELECT that members compute: the query, or that of its view.
  struct Work {
    std::string sql;
    std::shared_ptr<const sql::Query> query;
    std::int64_t now_us = 0;
  };

  // `node`, whose budget pays for replies, and `state` outlive it.
  ShareRunner(const NodeContext* node, QueryState* state, ChunkOwners owners, Work work);

  const ChunkOwners& owners() const { return owners_; }

  // `chunks` are sorted by epoch.
  Status ComputeChunks(std::vector<ChunkInfo> chunks);
  // Asks each of `members` to compute hours from its column files, where those are up to date.
  // Returns for each hour the number of nodes that did so. No other replica has the column files of
  // a silent member, so it is left out.
  using MembersByHour = std::map<std::uint64_t, std::size_t>;
  StatusOr<MembersByHour> ComputeHours(const std::vector<AskedHour>& hours,
                                       const ChunkOwners::Shares& members);

  // The nodes that have not replied to an overdue probe of this query.
  std::set<std::size_t> SilentMembers() const;

 private:
  struct Share;
  struct Reply;
  struct Round;
  using Shares = std::list<Share>;
  using Flag = std::shared_ptr<std::atomic<bool>>;

  Shares Assign(std::vector<ChunkInfo> chunks, const std::set<std::size_t>& avoided) const;
  StatusOr<MembersByHour> Run(Shares shares);
  Status Await(const Share& share, Shares* all, Round* round);
  void Start(Share* share, Round* round);
  void StartHere(Share* share, Round* round);
  void Watch(Share* share, Round* round);
  void Probe(Share* share);
  Status Take(Share* share, Round* round);
  void Cancel(Share* share);
  Explanation::Share& Explain(const Share& share);

  const NodeContext* const node_;
  QueryState* const state_;
  const Work work_;
  const ChunkOwners owners_;
  std::map<std::size_t, Flag> overdue_probes_;  // by member; set when the reply comes
};

}  // namespace carillon
