#pragma once

#include <map>
#include <set>
#include <span>

#include "query/events/field_check.h"
#include "server/local/chunk_owners.h"
#include "server/query/query_service.h"
#include "server/query/run/explanation.h"
#include "server/query/views/stored_groups.h"
#include "server/query/views/view_pieces.h"

namespace carillon {

// The first of a key's homes that is up, which does what one node is to do. nullopt: no such
// bucket, or none is up.
std::optional<Member> FirstReplicaOf(const NodeContext& parts, const std::string& bucket,
                                     const ChunkKey& key);

// One question from its SQL to its answer, on one thread that waits for all others.
class QueryRun {
 public:
  QueryRun(const NodeContext& parts, QueryRequest order, CancelFlag cancelled,
           QueryService::Progress progress);

  StatusOr<QueryAnswer> Answer();

  // Instead of Answer, for whoever keeps the groups of a view: what the events of `range` make of
  // them (sql::Partial::Encode), and what was listed there.
  struct Part {
    Bytes partial;
    ListedSeconds listed;
  };
  StatusOr<Part> MakePart(const EpochRange& range);
  // What kept parts are together.
  StatusOr<Bytes> MergeParts(const std::string& view, const std::vector<ChunkInfo>& kept);

 private:
  using Chunks = std::vector<ChunkInfo>;
  struct Share;  // what one member computes of a page, or of some hours
  using Shares = std::map<std::size_t, std::shared_ptr<Share>>;  // by member

  template <typename Attempt>
  auto UntilNothingIsRemoved(const Attempt& attempt);
  template <typename List>
  auto UntilWhole(const List& list) const;
  StatusOr<SecondsAnswer> ListPage(const EpochRange& range, std::uint32_t max_chunks = 0) const;
  StatusOr<QueryAnswer> AnswerOnce();
  Status Plan();
  EpochRange SecondsToRead() const;
  Status ReadAll();
  bool HasEnough() const;
  Status ReadNewest(const EpochRange& all);
  Status ReadWindows(EpochRange* left, std::uint64_t most_listed);
  Status ReadWatermark(const EpochRange& range);
  Status ReadHours(const EpochRange& range);
  StatusOr<std::optional<std::vector<AskedHour>>> ListHours(const EpochRange& range);
  Status ReadBatch(const EpochRange& range, std::span<const AskedHour> hours,
                   const ChunkOwners::Shares& members);
  Status ReadListed(EpochRange range);
  Status ReadCounts(const EpochRange& all);
  Status Read(const EpochRange& range, std::optional<SecondsAnswer> first_page = {});
  void NoteCompleteness(const SecondsAnswer& page);
  Status ReadView(const EpochRange& range);
  Status Count(const std::vector<Second>& seconds, Chunks* to_read);
  Status ComputeInOrder(const Chunks& chunks);
  Status Compute(Chunks chunks);
  Status ComputeNewest(Chunks chunks);
  Status ComputeHours(const std::vector<AskedHour>& hours, const ChunkOwners::Shares& members);
  Status RunShares(const Shares& shares, Chunks left);
  void StartShare(const std::shared_ptr<Share>& share);
  void CancelShare(Share* share) const;
  Status TakeShare(Share* share, Instant began, Chunks* left);
  Status ComputeHere(const Chunks& chunks);
  Status CheckCancelled() const;
  bool ReadSample(bool has_unread, sql::FieldCheck* check);
  void WarnOfUnknownFields();
  void WarnOfExpiredRange();

  const NodeContext parts_;                    // with the limits of this query
  const std::shared_ptr<Budget> node_budget_;  // of all queries
  const NodeTime time_;                        // when it was asked
  const std::int64_t now_us_;
  const QueryRequest order_;
  const CancelFlag cancelled_;
  const QueryService::Progress progress_;
  bool maintains_view_ = false;  // the SQL is that of a stored view
  sql::Views views_;
  std::shared_ptr<const sql::Query> query_;
  // What members compute: the same, or the SELECT of the view that is asked.
  std::string shared_sql_;
  std::shared_ptr<const sql::Query> shared_query_;
  const sql::Query* source_ = nullptr;
  std::unique_ptr<sql::Partial> partial_;
  std::unique_ptr<StoredGroups> kept_;  // of the view that is asked
  bool newest_first_ = false;           // the first rows are wanted, the newest first
  bool can_be_whole_ = false;           // fewer than w nodes are down
  std::unique_ptr<ChunkOwners> places_;
  // Of the batch at hand, by hour: the members that have computed their share without a list.
  // After ComputeHours, it has only the hours that all members have computed.
  std::map<std::uint64_t, std::set<std::size_t>> unlisted_;
  ChunkOpener opener_;
  QueryAnswer answer_;
  Explanation explanation_;
  bool met_removal_ = false;  // a chunk that was listed is gone
  ListedSeconds listed_;
  std::map<std::string, ChunkInfo> skipped_;  // by type: a chunk that a condition has ruled out
  std::uint64_t undecodable_ = 0;             // chunks that are whole, and hold no events
  std::string first_undecodable_;
};

}  // namespace carillon
