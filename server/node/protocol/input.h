#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/model/bucket.h"
#include "base/model/chunk_info.h"
#include "base/model/chunk_key.h"
#include "base/status.h"
#include "base/time/clock.h"
#include "ring/changes/change_plan.h"
#include "ring/gossip/gossip_message.h"
#include "server/node/protocol/chunk_place.h"
#include "server/node/protocol/peer_messages.h"
#include "server/node/repair/losses.h"
#include "server/node/write/writer_status.h"

// Everything a node can be told, as plain data: what clients ask, and how effects ended.
namespace carillon {

// A client's request, from its arrival to its answer. Chosen by the shell, never reused.
using RequestId = Id<struct RequestTag, std::uint64_t>;
// An effect that will be answered by exactly one completion. Chosen by the node.
using OperationId = Id<struct OperationTag, std::uint64_t>;

struct NodeTime {
  Instant now;
  WallTime wall;     // that the node goes by
  Duration ahead{};  // of the machine's own clock: so much is taken off it (SetClock)
};

// What the sender believed of the ring. version 0: it knows nothing, and is routed.
struct Route {
  StateVersion version;
  PartitionId partition;
};

struct ChunkFilter {  // empty: everything
  std::string dc;
  std::string cell;
  std::string type;  // or several, separated by commas
  std::optional<std::string> subtype;

  bool Matches(const ChunkKey& key) const {
    return (dc.empty() || key.dc == dc) && (cell.empty() || key.cell == cell) &&
           (type.empty() || IsInNameList(key.type, type)) &&
           (!subtype || IsInNameList(key.subtype, *subtype));
  }
};

// --- What clients ask. Strings are as they came: the node checks them.

// When a put asks the replicas in turn (ReplicaWrites), because another writer may put the same key
// at once.
enum class PutTurns : std::uint8_t {
  kNever,
  kIfTieLasts,  // while a replica is down, and the others suffice
  kAlways,
};
struct PutChunkInput {
  RequestId request;
  Route route;
  std::string bucket;
  std::string key;
  Rope value;
  std::uint32_t value_crc = 0;  // the sender's; the shell has found `value` to have computed_crc
  std::uint32_t computed_crc = 0;
  // It replaces a chunk of the same second, which may be hidden.
  bool is_successor = false;
  PutTurns turns = PutTurns::kNever;
};
struct CommitInput {
  RequestId request;
  Route route;
  Commit commit;
  WriterOrigin origin = {};  // of a commit with a seal; NodeLoop adds the address and the user
  // The commit has only a seal, and its writer has just committed new chunks of its second.
  bool follows_chunks = false;
  // The first chunk of the request that the seal ends, if that may not be the commit's first.
  std::optional<ChunkKey> first_chunk = {};
};
// A writer's request has failed before its seal was sent, by no fault of the writer. No answer.
struct WriterAttemptInput {
  std::string bucket;
  std::string dc;
  Seal seal;
};
struct ClaimInput {  // -> ClaimsAnswer
  RequestId request;
  ClaimOrder order;
  std::optional<Instant> deadline;  // what is not decided then is undecided
};
struct ListSecondsInput {
  RequestId request;
  std::string bucket;
  EpochRange range;
  ChunkFilter filter;
  std::uint32_t max_chunks = 0;  // 0: kMaxListedChunks
  bool allow_partial = false;    // the rest and the mark, instead of Shortfall::Refusal
  bool handles_partial = false;  // as in events.proto
  bool with_hidden = false;      // also the seconds that a shortened ttl hides
  LostChunks lost = LostChunks::kListed;
  std::uint64_t wait_seconds = kWriterWaitSeconds;  // see SecondsAnswer::without; at most this
};
struct ListHoursInput {  // -> HoursAnswer
  RequestId request;
  std::string bucket;
  EpochRange range;  // every hour that it overlaps
};
// The keys of the chunks that the nodes store for one hour, committed or not. -> StoredAnswer
struct ListStoredInput {
  RequestId request;
  std::string bucket;
  std::uint64_t hour = 0;
  std::function<bool(const ChunkKey&)> wants;  // pure
};
struct ListChangesInput {  // -> ChangesAnswer
  RequestId request;
  std::string bucket;  // empty: all
  ChangeCursor cursor;
};
// Streams: items are emitted while the consumer has credit (CreditInput).
struct GetChunksInput {
  RequestId request;
  std::string bucket;
  std::vector<std::string> keys;
  std::uint32_t credit = 0;  // items the consumer can take without saying so
  // Of each key, as its manifest lists it: homes with other bytes are passed over, and repaired.
  // Empty: not known.
  std::vector<std::uint32_t> listed_crcs = {};
};
struct ReadRangeInput {
  RequestId request;
  std::string bucket;
  EpochRange range;
  ChunkFilter filter;
  std::uint64_t max_events = 0;  // 0: no limit
  bool allow_partial = false;    // as above
};
// The consumer of a stream can take `items` more.
struct CreditInput {
  RequestId request;
  std::uint32_t items = 0;
};
// Nobody waits for the answer any more. Whatever is under way is finished and forgotten.
struct CancelInput {
  RequestId request;
};
struct CreateBucketInput {
  RequestId request;
  std::string name;
  BucketChange properties;
  std::optional<Instant> deadline;  // what nobody has accepted then is dropped
};
struct SetBucketInput {
  RequestId request;
  std::string name;
  BucketChange change;
  std::optional<Instant> deadline;  // as of CreateBucketInput
};
// A change of the ring, made by an admin or by a member that joins: made anew when another change
// comes first, refused then if `expected` is given. -> RingAnswer
struct RingChangeInput {
  RequestId request;
  std::optional<StateVersion> expected;
  std::function<StatusOr<ClusterState>(const ClusterState&)> change;  // pure
  std::optional<Instant> deadline;                                    // as of CreateBucketInput
};
// A majority of the voters is gone for good: `survivors` go on without them (force_recover.h).
// -> RingAnswer
struct RecoverInput {
  RequestId request;
  std::vector<NodeId> survivors;
  Uuid change;  // random
};
// What a commit of the staged changes would do; with `save` it becomes the plan. What members hold,
// and what room they have, is asked of them first (PlanSizes). -> RingAnswer
struct PlanInput {
  RequestId request;
  Uuid id;  // random, for the plan that is saved
  bool save = false;
  PlanFacts facts;
  std::optional<Instant> deadline;  // as of CreateBucketInput
};

// Pull now whatever the other homes of this node's partitions have and this node lacks.
// -> RingAnswer
struct RepairInput {
  RequestId request;
  // From now on, pulls also take the events before this node's edges of early removal, or do not.
  bool copies_back = false;
};

// --- How effects ended.

// `stale_ring`: another node knows a newer ring, or this one is about to number its partitions
// anew; nothing was done, and `status` is not OK.

struct WriteDone {
  OperationId operation;
  Status status;
  bool already_stored = false;
  bool stale_ring = false;
  std::optional<SealBefore> before = {};  // as of a WriteReply
};
struct ClaimsDone {
  OperationId operation;
  Status status;
  std::vector<OtherClaim> others;  // as of a ClaimsReply
  bool stale_ring = false;
};
struct StatDone {
  OperationId operation;
  Status status;
  std::vector<std::optional<ChunkFound>> found;  // in the order asked
  bool stale_ring = false;
};
struct ReadDone {
  OperationId operation;
  Status status;
  SharedBytes value;
  std::uint32_t value_crc = 0;
  bool stale_ring = false;
  LostHere lost = {};  // of this node's store, with NOT_FOUND: it may be among what is lost
};
struct ScanDone {
  OperationId operation;
  Status status;
  std::vector<Second> seconds;
  std::optional<Epoch> next_from;
  WriterNews writers = {};  // from another node
  bool stale_ring = false;
  ScanGaps gaps = {};  // of this node's store: filled in by the node
  LostHere lost = {};  // of this node's store: in the range
};
struct HourName {
  std::string bucket;
  std::uint64_t hour = 0;
  friend auto operator<=>(const HourName&, const HourName&) = default;
};
struct DigestsDone {
  OperationId operation;
  Status status;
  std::vector<DigestLine> lines;
  std::vector<HourName> damaged;  // hours with entries that are damaged here: digests do not tell
  bool more_damaged = false;      // there are more than are told at a time
  PartitionId partition = {};
  std::vector<LostRange> losses = {};     // of this node's store
  std::vector<std::string> lacking = {};  // Losses::BucketsLacking: filled in by the node
};
struct HoursDone {
  OperationId operation;
  Status status;
  HoursReply page;
};
struct EntriesDone {
  OperationId operation;
  Status status;
  EntriesReply page;
};
struct ClaimsListed {
  OperationId operation;
  Status status;
  ClaimEntriesReply page;
};
struct HeldDone {
  OperationId operation;
  Status status;
  std::vector<PartitionId> partitions;  // ascending
  std::uint64_t losses = 0;             // the greatest Loss::number of the store; 0: none
  std::vector<std::pair<PartitionId, std::string>> buckets = {};  // of ListHeld::buckets
};
struct MeasuredDone {
  OperationId operation;
  Status status;
  SizesReply sizes;
  // For each of `sizes.partitions`. The node turns them into `sizes.divided`.
  std::vector<std::map<std::string, std::uint64_t>> bucket_bytes = {};
};
struct RemovalsDone {
  OperationId operation;
  Status status;
  std::vector<OpenRemoval> open;  // at most ListRemovals::kMost
};
struct DropDone {
  OperationId operation;
  Status status;
  bool dropped = false;  // false: it has changed
};
struct RenumberDone {
  OperationId operation;
  Status status;
};
struct SavedDone {
  OperationId operation;
  Status status;
};
struct PeerReplied {
  OperationId operation;
  PeerReply reply;
};

// --- From other nodes, and from the clock.

struct PeerRequest {  // -> AnswerPeer
  RequestId request;
  PeerSender sender;
  PeerMessage message;
};
struct GossipReceived {
  GossipMessage message;
  std::string address = {};  // HOST:PORT it came from; empty: not known
};
// Comes every second while a disk call waits, and with 0 when none does any more.
struct DiskStallInput {
  Duration waited{};  // by the oldest call
};
struct StartInput {};  // the first of all: begins to gossip and to look after the ring
struct TickInput {};   // Node::Deadline has come

using Input =
    std::variant<PutChunkInput, CommitInput, ClaimInput, ListSecondsInput, GetChunksInput,
                 ReadRangeInput, CreditInput, CancelInput, CreateBucketInput, SetBucketInput,
                 RingChangeInput, PlanInput, RecoverInput, RepairInput, WriteDone, ClaimsDone,
                 StatDone, ReadDone, ScanDone, DigestsDone, EntriesDone, ClaimsListed, HeldDone,
                 MeasuredDone, RemovalsDone, DropDone, RenumberDone, SavedDone, PeerReplied,
                 PeerRequest, GossipReceived, StartInput, TickInput, ListHoursInput,
                 ListChangesInput, HoursDone, DiskStallInput, WriterAttemptInput, ListStoredInput>;

}  // namespace carillon
