#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "ring/changes/change_plan.h"
#include "ring/consensus/ring_register.h"
#include "ring/gossip/gossip_message.h"
#include "ring/state/cluster_state.h"
#include "server/node/membership/identity_guard.h"
#include "server/node/protocol/input.h"
#include "server/node/protocol/peer_messages.h"

// Everything a node can want done, as plain data, in the order it is to be done.
namespace carillon {

// --- On this node's store. Each is answered by exactly one completion with its operation.

struct StoreChunk : ChunkWrite {  // -> WriteDone
  OperationId operation;
};
struct StoreCommit : CommitWrite {  // -> WriteDone
  OperationId operation;
};
struct StoreClaims {  // -> ClaimsDone
  OperationId operation;
  ReplicaClaims claims;
};
struct StatChunks {  // -> StatDone
  OperationId operation;
  std::string bucket;
  std::vector<ChunkPlace> chunks;
};
struct ReadChunk {  // -> ReadDone
  OperationId operation;
  std::string bucket;
  ChunkPlace chunk;
};
struct ScanSeconds {  // -> ScanDone
  OperationId operation;
  std::string bucket;
  std::vector<PartitionId> partitions;  // ascending
  EpochRange range;
  std::string dc;
  std::size_t max_chunks = 0;
};
struct ListHourDigests : ReplicaHours {  // -> HoursDone
  OperationId operation;
};
// For sync (sync_target.h).
struct ListDigests {  // -> DigestsDone
  OperationId operation;
  PartitionId partition;
  bool only_total = false;  // one line for each bucket, with the sum of its hours
};
struct ListEntries {  // -> EntriesDone
  OperationId operation;
  PartitionId partition;
  std::string bucket;
  std::uint64_t hour = 0;
  Bytes after;
};
struct ListClaims {  // -> ClaimsListed
  OperationId operation;
  PartitionId partition;
  std::string bucket;
  std::uint64_t slot = 0;
  Bytes after;
};
struct ListHeld {  // -> HeldDone: the partitions that have entries here
  OperationId operation;
  std::vector<std::string> buckets = {};  // also find the partitions of each of these; ascending
};
struct MeasureHeld {  // -> MeasuredDone: how much of each partition is here
  OperationId operation;
};
// Chunks that manifests here call removed and homes may still have, without those in `done`.
struct ListRemovals {  // -> RemovalsDone
  static constexpr std::size_t kMost = 500;
  OperationId operation;
  std::vector<OpenRemoval> done;
};
// Forgets a partition and frees its space, provided that its digests still sum up to `total`.
struct DropPartition {  // -> DropDone
  OperationId operation;
  PartitionId partition;
  DigestLine total;
  std::string bucket = {};  // only this bucket, of which `total` is the sum
  // Only the bucket's chunks that are not removed, whatever `total` is.
  bool only_values = false;
};
// From here on the store goes by 2^partition_bits partitions. While it is under way, what the store
// says of partitions by their numbers may be of the old ones or of the new.
struct RenumberStore {  // -> RenumberDone
  OperationId operation;
  std::uint32_t partition_bits = 0;
};
// Makes a part of the register durable, before anything that depends on it is said. -> SavedDone
struct SaveRing {
  OperationId operation;
  std::variant<AcceptorState, SharedState, Dispute> what;
};

// --- To other nodes.

struct AskPeer {  // -> PeerReplied, exactly once, after `timeout` at the latest
  OperationId operation;
  NodeId to;
  std::string address;  // empty: unknown, answered UNAVAILABLE
  PeerSender sender;
  PeerMessage message;
  Duration timeout{};
};
// The answer to a PeerRequest.
struct AnswerPeer {
  RequestId request;
  PeerReply reply;
};
struct SendGossip {  // best effort
  std::string address;
  GossipMessage message;
};
// What the node makes of its wall clock (member_clocks.h). Before the first one it is the
// machine's.
struct SetClock {
  Duration change{};  // taken off the machine's clock, besides what is taken off already
  // Somebody sets the machine's clock: true: the node goes on as if nobody had, until it has asked.
  bool holds = false;
  bool knows_time = true;  // false: nothing is removed as expired
};
// No node has returned a listed chunk of this second, and the bucket has no loss there. The shell
// checks that, and records the loss (loss_recorder.h).
struct SuspectLoss {
  std::string bucket;
  Epoch second;
};
// Two nodes list the same events under this chunk's key in different bytes. The shell replaces both
// entries by one (MergeCompressions).
struct MergeChunk {
  std::string bucket;
  ChunkInfo entry;
};
// Something that people must know: logged, counted.
struct Alarm {
  std::string text;
};

// --- To clients. A request gets exactly one Answer, or items and then exactly one StreamEnd.

struct WriteCost {
  std::uint32_t replicas_written = 0;
  std::uint64_t bytes_between_nodes = 0;
};
struct WriteAnswer {
  WriteCost cost;
  bool already_stored = false;
  bool is_late = false;  // as CommitSecondResponse.late in events.proto
};
struct ClaimsAnswer {
  std::vector<ClaimVerdict> verdicts;  // in the order asked
  std::vector<ClaimOwner> owners;      // who has each id, unless its verdict is kUndecided
};
struct BucketAnswer {
  std::string name;
  BucketProperties properties;
};
// What an admin's request came to.
struct RingAnswer {
  SharedState state;                       // as it is now
  std::shared_ptr<const ChangePlan> plan;  // of a PlanInput
  std::vector<PartitionId> lost;           // of a RecoverInput: their data are gone
};
struct StoredAnswer {
  std::set<ChunkKey> keys;
};
struct Answer {
  RequestId request;
  Status status;  // when not OK, `value` is empty
  std::variant<std::monostate, WriteAnswer, SecondsAnswer, BucketAnswer, RingAnswer, ClaimsAnswer,
               HoursAnswer, ChangesAnswer, StoredAnswer>
      value;
  StateVersion version;
};

// An item of GetChunks (a key's value or error), or of ReadRange (a chunk, or the end of a second).
struct StreamItem {
  RequestId request;
  // kPartial: the range may lack acknowledged commits from here on. It comes at most once, and
  // takes no credit.
  enum class Kind { kChunk, kSecondEnd, kPartial } kind = Kind::kChunk;
  std::string key;  // of a chunk: as asked for, or as the manifest has it
  ChunkInfo info;   // of a chunk of a range
  Status status;    // of a chunk; when not OK, no value
  SharedBytes value;
  std::uint32_t value_crc = 0;
  Epoch epoch;  // of the end of a second
  std::string dc;
  bool complete = false;
  std::uint64_t revision = 0;
};
struct StreamEnd {
  RequestId request;
  Status status;
};

using Effect =
    std::variant<StoreChunk, StoreCommit, StoreClaims, StatChunks, ReadChunk, ScanSeconds,
                 ListDigests, ListEntries, ListClaims, ListHeld, MeasureHeld, ListRemovals,
                 DropPartition, RenumberStore, SaveRing, AskPeer, AnswerPeer, SendGossip, SetClock,
                 Alarm, Answer, StreamItem, StreamEnd, ListHourDigests, SuspectLoss, MergeChunk>;
using Effects = std::vector<Effect>;

}  // namespace carillon
