#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/ids.h"
#include "base/model/bucket.h"
#include "base/model/chunk_info.h"
#include "base/model/claim.h"
#include "base/model/listings.h"
#include "base/model/store_write.h"
#include "base/time/clock.h"
#include "ring/consensus/register_messages.h"
#include "ring/placement/bucket_replicas.h"
#include "ring/state/cluster_state.h"
#include "server/node/protocol/chunk_place.h"
#include "server/node/write/writer_news.h"

// What nodes ask of each other, as plain data. The shell carries it in frames (server/peer), the
// simulator as it is. Every request carries who sends it and under which cluster state
// (PeerSender); every reply may bring a newer state.
namespace carillon {

struct PeerSender {
  Uuid cluster;
  NodeId node;
  std::uint64_t generation = 0;
  // Of who wants to join and has no cluster yet: the newest level that it knows.
  StateVersion version;
  BootId boot;  // the sender's life; {0, 0}: does not say
};

// --- Requests.

// Store a replica, as a home or as a fallback: whoever receives it stores it. -> WriteReply
using ReplicaPut = ChunkWrite;
using ReplicaCommit = CommitWrite;  // -> WriteReply
using ReplicaWrite = std::variant<ReplicaPut, ReplicaCommit>;
struct ReplicaStat {  // -> StatReply
  std::string bucket;
  std::vector<ChunkPlace> chunks;
};
struct ReplicaRead {  // -> ReadReply
  std::string bucket;
  std::vector<ChunkPlace> chunks;
};
inline constexpr std::uint32_t kMaxListedChunks = 10'000;  // of a page of manifests
struct ReplicaScan {                                       // -> ScanReply
  std::string bucket;
  std::vector<PartitionId> partitions;  // ascending
  EpochRange range;
  std::string dc;
  std::size_t max_chunks = 0;      // 1..kMaxListedChunks
  LogPosition writers_since = {};  // Watermarks::PositionOf
};
struct DigestLine {
  std::string bucket;
  std::uint64_t hour = 0;
  std::uint64_t count = 0;
  Hash128Value sum;
  friend bool operator==(const DigestLine&, const DigestLine&) = default;
};
// The three steps of a sync (sync_target.h). Answered only by who has the partition's phase.
struct SyncDigests {  // -> DigestsReply
  PartitionId partition;
  // The sum of the sender's digests (ComparedSum). If the receiver's digests have the
  // same sum, the reply has no lines.
  std::optional<DigestLine> unless_total = {};
};
struct SyncEntries {  // -> EntriesReply
  // As `after`: the first page, with the hour's damaged entries before it. Only for an hour that
  // the receiver has marked (DigestsReply).
  static constexpr std::string_view kWithDamaged = "damaged";
  PartitionId partition;
  std::string bucket;
  std::uint64_t hour = 0;
  Bytes after;  // EntriesReply::next of the page before; empty: the first
};
struct SyncFetch {  // -> ReadReply
  PartitionId partition;
  std::string bucket;
  std::vector<ChunkKey> keys;
};
// "I hold data of this partition and am no replica of it: pull it from me." -> OfferReply
struct SyncOffer {
  PartitionId partition;
};
// "Let me in": adds a member that is joining, or tells its new address. -> StateReply
struct JoinCluster {
  Member member;
};
// Besides, a RegisterMessage (ring/consensus/register_messages.h), which is only acknowledged:
// answers to it are messages of their own. -> no value
struct EchoRequest {  // -> EchoReply: the data path works
  Bytes payload;
};
// Claims to be stored by a home: a vote is asked for, or something is told. All sets together have
// 1 to kMaxClaims claims. -> ClaimsReply
struct ReplicaClaims {
  std::string bucket;
  ClaimMode mode = ClaimMode::kVote;
  SyncMode sync = SyncMode::kAlways;
  std::vector<ClaimSet> sets;  // none is empty
  bool uses_reserve = false;   // as in ChunkWrite
};
// The claims of a slot, as SyncEntries. -> ClaimEntriesReply
struct SyncClaims {
  PartitionId partition;
  std::string bucket;
  std::uint64_t slot = 0;
  Bytes after;
};

// "How much do you hold?" For plans of the ring. -> SizesReply
struct MeasureStore {};

// "Which seconds have you written to since then?" -> ChangesReply
struct ReplicaChanges {
  std::string bucket;  // empty: all
  LogPosition since;
};
// The digests of a bucket's hours, of every partition that is held. -> HoursReply
struct ReplicaHours {
  std::string bucket;
  std::uint64_t first_hour = 0;
  std::uint64_t limit_hour = 0;
};

using PeerMessage =
    std::variant<ReplicaPut, ReplicaCommit, ReplicaStat, ReplicaRead, ReplicaScan, SyncDigests,
                 SyncEntries, SyncFetch, SyncOffer, JoinCluster, EchoRequest, RegisterMessage,
                 ReplicaClaims, SyncClaims, MeasureStore, ReplicaChanges, ReplicaHours>;

// --- Replies.

struct WriteReply {
  bool already_stored = false;
  std::optional<SealBefore> before = {};  // of a seal with a stamp
};
struct StatReply {
  std::vector<std::optional<ChunkFound>> found;  // in the order asked
};
struct ReplicaValue {
  Status status;  // NOT_FOUND: not stored here; DATA_LOSS: stored and damaged
  SharedBytes value;
  std::uint32_t value_crc = 0;
};
struct ReadReply {
  std::vector<ReplicaValue> values;  // in the order asked; may be fewer: ask for the rest again
};
// Why a scan may lack lines that its node has acknowledged.
struct ScanGaps {
  struct GivenAway {
    PartitionId partition;
    Duration ago;  // rounded down to milliseconds
    friend bool operator==(const GivenAway&, const GivenAway&) = default;
  };
  // What the node holds for others is not known yet, so that it is not shown.
  bool hints_unknown = false;
  // Held for others until a short while ago (ForeignPartitions::kRemembered): their homes have it.
  std::vector<GivenAway> given_away;
  // The node has lost lines of these, in the range of the scan, and not got them back.
  std::vector<PartitionId> lost;
  // The node has not compared its data with the other homes since its start. It cannot tell a
  // restart from a revert to a snapshot, so it may lack lines without knowing it.
  bool is_catching_up = false;
  friend bool operator==(const ScanGaps&, const ScanGaps&) = default;
};
struct ScanReply {
  std::vector<Second> seconds;
  std::optional<Epoch> next_from;
  WriterNews writers;  // of the bucket
  ScanGaps gaps;
};
// The digests are followed by *marks*: lines with a count of 0. A mark names an hour that has
// damaged entries at the replier. With kLostData as its hour, it names a bucket of which the
// replier may lack any data.
struct DigestsReply {
  static constexpr std::uint64_t kLostData = kMaxEpoch / 3600;
  std::vector<DigestLine> lines;  // by bucket, then hour
};
struct EntryLine {
  bool manifest = false;        // a line of a manifest; else a chunk
  ChunkInfo info;               // of a chunk: key, value_bytes, value_crc
  std::uint64_t expire_at = 0;  // seconds since 1970; 0: never
};
struct EntriesReply {
  std::vector<EntryLine> entries;
  Bytes next;  // empty: no more
};
// How far the pull that was asked for has come.
struct OfferReply {
  bool done = false;
  DigestLine total;  // when done: SyncTarget::total
};
struct StateReply {
  SharedState state;
};
struct EchoReply {
  Bytes payload;
};
// The claims that are stored as they were asked are not named.
struct ClaimsReply {
  std::vector<OtherClaim> others;  // places count through all sets, ascending
};
struct ClaimEntriesReply {
  std::vector<StoredClaim> claims;
  Bytes next;  // empty: no more
};

struct SizeLine {  // of a partition
  PartitionId partition;
  std::uint64_t chunks = 0;
  std::uint64_t bytes = 0;  // of their values
  friend bool operator==(const SizeLine&, const SizeLine&) = default;
};
struct SizesReply {
  std::vector<SizeLine> partitions;          // ascending; those that have a chunk
  std::uint64_t free_bytes = 0;              // before the replier's disks count as full
  std::vector<PartitionBytes> divided = {};  // for each of `partitions`
};

struct ChangesReply {
  LogPosition position;  // the end of the log
  bool has_gap = false;  // the log does not reach back to the position that was asked for
  std::map<std::string, EpochSet> changed;  // by bucket
  AddedChunks added = {};                   // only if the request names a bucket
};
struct HourLine {
  PartitionId partition;
  std::uint64_t hour = 0;
  Hash128Value sum;
};
struct HoursReply {
  static constexpr std::size_t kMaxLines = 32'768;
  std::uint32_t partition_bits = 0;
  std::vector<HourLine> lines;
  std::optional<std::uint64_t> next_hour;  // `lines` may lack some from this hour on
};

using PeerValue =
    std::variant<std::monostate, WriteReply, StatReply, ReadReply, ScanReply, DigestsReply,
                 EntriesReply, OfferReply, StateReply, EchoReply, ClaimsReply, ClaimEntriesReply,
                 SizesReply, ChangesReply, HoursReply>;

struct PeerReply {
  Status status;  // OK: `value` is of the kind the request wants
  // The request was made under an older ring than its partition's last change: nothing was done.
  bool stale_sender = false;
  // Another process runs as the sender: nothing was done.
  bool copied_sender = false;
  StateVersion version;  // of the replier
  SharedState newer;     // of a stale sender: the replier's state
  PeerValue value;
};

}  // namespace carillon
