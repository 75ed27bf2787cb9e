#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/model/bucket.h"
#include "base/model/chunk_info.h"
#include "base/model/chunk_key.h"
#include "base/model/claim.h"
#include "base/model/disk_use.h"
#include "base/model/store_write.h"
#include "base/model/ttl_changes.h"
#include "base/random.h"
#include "base/status.h"
#include "base/time/clock.h"
#include "storage/digest.h"
#include "storage/file_system.h"
#include "storage/key_value.h"
#include "storage/sync_entry.h"

// One node's bytes: the only door to them. A store has one or more data directories (disks), each
// with a log of segments and an index of its own; a partition lives on one of them.
//
// Order, always: bytes, index, acknowledgement. A write is answered OK only when its record is
// fsynced (unless asked otherwise) and its index entry is visible to every reader.
//
// Bytes on disk: docs/FORMATS.md. Design: docs/design/0002-storage.md.
namespace carillon {

// Who the data belongs to: stored in every data directory when it is formatted, never changed.
struct StoreIdentity {
  Uuid cluster;
  Uuid node;
};

[[noreturn]] void AbortOnSyncFailure(const Status& status);

struct StoreOptions {
  FileSystem* files = nullptr;         // outlives the store
  KeyValueFactory* indexes = nullptr;  // outlives the store
  const Clock* clock = nullptr;        // for the wall time of segments and expiry, only
  // Whether that time may decide what is removed for good (Clock::SettledNow). Null: yes.
  std::function<bool()> knows_time;
  // The progress of followers gets a stream of its own (merge_plan.h). Only tests clear this, to
  // write the segments that releases before 0.6.0 have left.
  bool separates_progress = true;
  std::uint64_t min_merge_bytes = std::uint64_t{64} << 10;  // fewer dead bytes on a disk stay
  // Whether another node of the cluster is down, and may miss removals. Null: no.
  std::function<bool()> is_node_down;
  std::vector<std::string> directories;  // at least one; made if need be
  StoreIdentity identity;                // given to directories that are new
  // Q = 2^bits partitions, 0..12. An index made for fewer is split at the start (SetPartitionBits),
  // one made for more is rebuilt from the log.
  std::uint32_t partition_bits = 6;
  std::uint64_t random_seed = 0;  // for salts
  std::uint64_t segment_bytes = std::uint64_t{1} << 30;
  std::uint64_t allocate_bytes = std::uint64_t{64} << 20;    // of a segment, ahead, at a time
  std::uint64_t segment_window_seconds = 3600;               // a segment closes when so old
  std::uint64_t flush_log_bytes = std::uint64_t{512} << 20;  // log between index flushes, at most
  std::size_t split_batch_entries = 5000;                    // of an index, renumbered at a time
  double min_free = 0.05;                    // of the disk: below it new data is refused
  double watermark_free = 0;                 // below it the oldest segments go; 0: never
  std::uint64_t scrub_round_bytes = 0;       // a disk with less rests between rounds (Scrub)
  std::uint64_t expiry_grace_seconds = 300;  // after max(expire_at) of a segment
  std::size_t expiry_step_entries = 512;     // of an index, removed at a time: writes wait for them
  std::uint64_t ballast_bytes = std::uint64_t{64} << 20;  // at most 1 % of the disk; 0: none
  // What an index needs to be opened and written: the ballast is no smaller, within a tenth.
  std::uint64_t index_bytes = 0;
  std::size_t max_open_segments = 256;  // of a disk: others are opened when they are read
  // Whether the watermark must keep the records of a bucket. It must not wait. Null: no.
  std::function<bool(const std::string&)> is_system_bucket;
  // Expire calls it before the watermark removes events, with the second after the newest of them
  // in each bucket. False postpones the removal until the disk is nearly full. It may wait. Null:
  // true.
  std::function<bool(const std::map<std::string, Epoch>&)> announce_removal;
  // Called when an fsync failed: what the kernel holds is then not what the disk holds, and asking
  // again proves nothing. Must not return in a server (abort: the restart verifies from the disk).
  // If it returns, as in tests, the disk is failed for good: writes are UNAVAILABLE.
  std::function<void(const Status&)> on_sync_failure = AbortOnSyncFailure;
};

struct ChunkRef {
  PartitionId partition;  // as the caller numbers it: not looked at, the key says where it lies
  std::string bucket;
  ChunkKey key;
};

// Claims are stored line by line, each as its mode says; what is there of another owner is told in
// the outcome. `already_stored`: of one of them at least something was there.
struct ClaimsWrite {
  std::string bucket;
  ClaimMode mode = ClaimMode::kVote;
  ClaimSet set;  // all of one disk (DiskAt)
  SyncMode sync = SyncMode::kAlways;
  bool uses_reserve = false;  // as in ChunkWrite
};
struct WriteRequest {  // exactly one of the three
  std::optional<ChunkWrite> chunk;
  std::optional<CommitWrite> commit;
  std::optional<ClaimsWrite> claims;
  // Nobody is expected to read the chunk soon. Such chunks at the start of a batch take no page
  // cache, and their write waits for the disk even without a sync.
  bool is_unread = false;
};
// Where it lies on the ring: all of it goes to one disk.
std::uint16_t PositionOf(const WriteRequest& request);
struct WriteOutcome {
  // ALREADY_EXISTS: the key holds other bytes, or its chunk was removed.
  // RESOURCE_EXHAUSTED: the disk is full, or lacks inodes or quota; the message says which.
  // UNAVAILABLE: the disk failed, or takes no writes until Maintain has opened it again.
  // OUT_OF_RANGE: claims that have expired before they are voted for.
  Status status;
  bool already_stored = false;
  std::vector<OtherClaim> others;  // of claims: what is here instead; `place` in the set, ascending
};

struct StoredChunk {
  SharedBytes value;  // its CRC has been checked; empty: the chunk was removed
  std::uint32_t value_crc = 0;
};

struct ChunkStat {
  std::uint32_t value_bytes = 0;  // 0: the chunk was removed
  std::uint32_t value_crc = 0;
  std::uint64_t expire_at = 0;  // as a longer ttl has extended it; 0: never
};

struct ManifestScan {
  std::vector<PartitionId> partitions;  // empty: all
  std::string bucket;
  EpochRange range;
  std::string dc;                   // empty: every
  std::size_t max_chunks = 10'000;  // stop after the epoch in which it is reached
};
struct ManifestPage {
  std::vector<Second> seconds;     // by epoch, then dc; `complete` is not filled in
  std::optional<Epoch> next_from;  // nullopt: nothing more in the range
};

struct ClaimPage {
  std::vector<StoredClaim>
      claims;  // by time, then id; not the expired; of the contested with a nil owner
  Bytes next;  // opaque: where the next page begins; empty: there is none
};

struct WriterSeal {
  std::string bucket;
  std::string dc;
  std::uint64_t writer = 0;
  Epoch sealed;                // the greatest
  std::uint64_t heard_at = 0;  // seconds since 1970, when this node heard it
  // As in Seal. The stamp is the greatest; 0: the seal is of an earlier release.
  std::string name = {};
  std::uint64_t stamp = 0;
  StateVersion generation = {};
};

// What a store holds of one partition.
struct PartitionSize {
  PartitionId partition;
  std::uint64_t chunks = 0;
  std::uint64_t bytes = 0;                                 // of their values
  std::map<std::string, std::uint64_t> bucket_bytes = {};  // the same, by bucket
  friend bool operator==(const PartitionSize&, const PartitionSize&) = default;
};
struct StoreSizes {
  std::vector<PartitionSize> partitions;  // ascending; those that have a chunk
  std::uint64_t free_bytes = 0;           // that all disks together take before new data is refused
};

// Something that was stored here, and is not any more, with the commits in it.
struct Loss {
  std::uint64_t number = 0;          // greater than that of every loss that was found before
  std::uint16_t first_position = 0;  // on the ring
  std::uint16_t last_position = 0xffff;
  EpochRange seconds;  // that may miss commits
  std::string what;    // "segment 7 is missing"
};

struct StoreStats {
  std::uint64_t segments = 0;
  std::uint64_t segment_bytes = 0;        // of files, allocation included
  std::uint64_t reserved_bytes = 0;       // of those, allocated ahead of the records
  std::uint64_t segments_missing = 0;     // known to the index, not on the disk
  std::uint64_t records_quarantined = 0;  // damaged, known, not served
  std::uint64_t records_recovered = 0;    // replayed from the log at the last start
  std::uint64_t torn_tails = 0;           // cut off at the last start
  std::uint64_t index_rebuilds = 0;       // at the last start: 1 if it was lost or damaged
  std::uint64_t segments_expired = 0;
  std::uint64_t segments_dropped_for_space = 0;
  std::uint64_t records_repaired = 0;  // written anew after damage
  std::uint64_t batches = 0;           // group commits
  std::uint64_t syncs = 0;
  std::uint64_t appended_bytes = 0;
  std::uint64_t punched_bytes = 0;  // given back by holes since the start
  // The disk space of the segments, without their headers, holes, and reserved space. A survey of
  // the index estimates the dead part; all that was written or has died since counts as live.
  std::uint64_t live_bytes = 0;
  std::uint64_t dead_bytes = 0;
  bool merge_pending = false;  // a survey or a merge is due or under way
  std::uint64_t segments_merged = 0;
  std::uint64_t merged_bytes = 0;  // of the records written again, also for a longer ttl
  // By bucket: how many chunks that were here were removed since the start.
  std::map<std::string, std::uint64_t> removed_chunks;
  // By directory: when the scrub's last round ended, in seconds since 1970. Absent: none has.
  std::map<std::string, std::uint64_t> scrubbed_at;
  std::map<std::string, DiskUse> use;  // by directory
  bool disk_full = false;              // new data is refused
  bool failed = false;                 // a disk takes no writes, and not for want of space
  std::string trouble;                 // why a disk takes no writes, or which file it cannot
                                       // open; empty: nothing
};

// Partitions are numbered: chunks, writes, and seals are found and kept whatever numbers their
// caller had in mind; ManifestScan, digests, entries, held and damaged partitions, and drops go by
// the numbers that the store has when it looks (SetPartitionBits). A drop that must not hit another
// partition names its digests: no two have the same.
//
// Threads: any. Write, Maintain, and drops wait for each other, a disk (GroupCommit: no waiting).
class Store {
 public:
  // Opens, and recovers what a crash left: replays the tail of each log, cuts torn tails off,
  // quarantines damage, rebuilds an index that is lost. Cost: the tails, at most flush_log_bytes a
  // disk, unless an index is rebuilt.
  // FAILED_PRECONDITION: another process has a directory open; directories of different nodes.
  // Any other: the index or the end of a log cannot be opened now. The message names the file, and
  // a later Open finds all that was acknowledged.
  static StatusOr<std::unique_ptr<Store>> Open(StoreOptions options);
  virtual ~Store() = default;

  virtual const StoreIdentity& identity() const = 0;
  virtual std::size_t disks() const = 0;
  // The disk that takes new data of a partition, and of a ring position. It stays the same while
  // the store is open.
  virtual std::size_t DiskOf(PartitionId partition) const = 0;
  virtual std::size_t DiskAt(std::uint16_t ring_position) const = 0;

  // From here on there are 2^bits partitions. More than there were: each becomes several, on the
  // same disk, and their digests are those of a store that never had another number. Fewer: the
  // index is rebuilt from the log. The log is not touched.
  //
  // A disk after the other: all that looks into its index waits meanwhile, some seconds a million
  // entries. After an error a disk may be half done: it then answers UNAVAILABLE to everything,
  // until this is called again, or the store is opened with these bits, and finishes what was
  // begun. A crash leaves the same: what it interrupts is finished by an Open with these bits. OK:
  // it survives a crash. The bits it has: nothing is done. INVALID_ARGUMENT: above 12.
  virtual Status SetPartitionBits(std::uint32_t bits) = 0;
  virtual std::uint32_t partition_bits() const = 0;

  // From here on records expire by ExtendedExpiry, and entries report that time. Expire writes the
  // extended records again before it removes their segment, also on a full disk. The store does not
  // keep `changes`: call this after Open, before the first Expire.
  virtual void SetTtlChanges(const TtlChanges& changes) = 0;

  // Group commit: all requests in as few writes as there are ttl classes among them, then one
  // fdatasync for each; outcomes are in the order of the requests. Requests of other disks: CHECK.
  virtual std::vector<WriteOutcome> Write(std::size_t disk,
                                          std::span<const WriteRequest> requests) = 0;

  // What time asks for: index flush, idle sync marks, space, rotation. Call about once a second.
  // Errors are kept in stats and logged. Its cost does not grow with the store.
  virtual void Maintain(std::size_t disk) = 0;

  // One step of removing the segments that have expired, are merged, or must go for space. True:
  // call again at once. False: call again in about a second. It waits for the disk, so call it on a
  // thread that serves nobody, one caller a disk at a time. Writes go on beside it, and wait only
  // while it removes expiry_step_entries from the index. Errors are logged.
  virtual bool Expire(std::size_t disk) = 0;
  // Whether the next step of Expire surveys or copies for a merge, which is bulk work. For the
  // caller of Expire.
  virtual bool IsMerging(std::size_t disk) const = 0;

  // Stores the sizes of past hours for Measure, for the next 64th of the partitions. True: some
  // were missing or outdated. Threads: as Expire.
  virtual bool TallyHours(std::size_t disk) = 0;

  // NOT_FOUND: not stored here, or expired.
  // DATA_LOSS: stored and damaged; it is quarantined.
  // UNAVAILABLE: its file, or a disk that may have it, cannot be opened now.
  virtual StatusOr<StoredChunk> ReadChunk(const ChunkRef& ref) const = 0;
  // The chunk, if it is here, whole, and all of it in memory: waits for no disk and no writer.
  // nullopt says nothing: use ReadChunk.
  virtual std::optional<StoredChunk> ReadChunkAtOnce(const ChunkRef& ref) const = 0;
  // What the index says, in the order of `refs`; nullopt: not stored here (or damaged).
  virtual StatusOr<std::vector<std::optional<ChunkStat>>> StatChunks(
      const std::vector<ChunkRef>& refs) const = 0;

  virtual StatusOr<ManifestPage> ScanManifests(const ManifestScan& scan) const = 0;
  // Every seal this node has heard. Cost: a short scan.
  virtual StatusOr<std::vector<WriterSeal>> Seals() const = 0;
  virtual StatusOr<Digest> ReadDigest(PartitionId partition, const std::string& bucket,
                                      std::uint64_t hour) const = 0;

  // Ascending: every partition with an entry, a chunk, a manifest line, or a claim, whole or not.
  // Cost: a seek for each.
  virtual StatusOr<std::vector<PartitionId>> HeldPartitions() const = 0;
  // By bucket, then hour (of claims: slot); only those that count something. A digest counts what
  // should be here: an entry counts from its write until its segment is removed or its partition
  // dropped, also while it is damaged or has expired. So homes that agree may still have damage,
  // which DamagedEntries names, and homes may differ for hours past their lifetime: leave those
  // out. Cost: a short scan.
  virtual StatusOr<std::vector<HourDigest>> ListDigests(PartitionId partition) const = 0;
  // The same of one bucket, from `first_hour` on: the first `most`. Cost: a seek, and those.
  virtual StatusOr<std::vector<HourDigest>> ListDigestsOf(PartitionId partition,
                                                          const std::string& bucket,
                                                          std::uint64_t first_hour,
                                                          std::size_t most) const = 0;
  // The sum of a partition's ListDigests for each bucket that counts something. Cost: that list the
  // first time, and then a copy.
  virtual StatusOr<std::map<std::string, Digest>> BucketDigests(PartitionId partition) const = 0;
  // The sum of BucketDigests.
  virtual StatusOr<Digest> TotalDigest(PartitionId partition) const = 0;
  // The ListDigests of all partitions, summed for each hour. Cost: those lists the first time, and
  // then only the digests of the hours that have changed.
  virtual StatusOr<HourTotals> SumHours() const = 0;
  // The entries of one hour that would be served now: not the expired, not the damaged, and not the
  // replaced progress that is about to be merged away. `after` is
  // empty or the `next` of the page before; entries that come or go meanwhile may be seen or not.
  // A page has at most `max_entries`, at least one if there is any.
  // INVALID_ARGUMENT: `after` is no such cursor.
  virtual StatusOr<EntryPage> ListEntries(PartitionId partition, const std::string& bucket,
                                          std::uint64_t hour, const Bytes& after,
                                          std::size_t max_entries) const = 0;
  // The claims of one slot (ClaimSlotOf), as ListEntries.
  virtual StatusOr<ClaimPage> ListClaims(PartitionId partition, const std::string& bucket,
                                         std::uint64_t slot, const Bytes& after,
                                         std::size_t max_claims) const = 0;
  // Entries, not expired, that are known to be damaged (quarantined) or lost (their segment is
  // missing), at most kMaxDamagedEntries: to be fetched from another home and written again, which
  // repairs them and changes no digest. Cost: nothing if there is no damage on its disks; else a
  // scan of the hours that the damage can be in.
  virtual std::vector<SyncEntry> DamagedEntries(PartitionId partition) const = 0;
  static constexpr std::size_t kMaxDamagedEntries = 10'000;

  // What is lost here: missing segments, damage that the index did not know, data directories that
  // were of this node and are not given any more. Until somebody accepts it. Cost: nothing if there
  // is none.
  virtual std::vector<Loss> Losses() const = 0;
  // Forgets what is lost: nothing is a Loss any more, its chunks are NOT_FOUND. Call it while
  // nothing else runs. Cost: a scan of the index for each missing segment.
  virtual Status AcceptLosses() = 0;

  // Sums up the chunks that have not expired, damaged ones too. Cost: two index entries for each
  // partition and hour, and a scan of the hours that TallyHours has no size for: as a rule the
  // current hour, and the hour that is expiring.
  virtual StatusOr<StoreSizes> Measure() const = 0;

  // Chunks that manifests here call removed, at most `most`: their homes are to remove them, too.
  // Forgets those in `done` first. A crash may bring them back, and a repeat does no harm. Waits
  // for a Write to end. Cost: a short scan.
  virtual StatusOr<std::vector<OpenRemoval>> OpenRemovals(std::span<const OpenRemoval> done,
                                                          std::size_t most) = 0;

  // Forgets a partition and erases its chunks by punching holes; a merge frees the rest.
  // It punches expiry_step_entries holes itself, and leaves the rest to Expire and Close.
  // Waits for a Write on its disk to end and keeps the next one waiting: call it through
  // GroupCommit::Run. After an error it may be forgotten in part; drop it again. It may come back:
  // what is written after a drop is not touched by it.
  virtual Status DropPartition(PartitionId partition) = 0;
  // DropPartition, if its ListDigests still sum up to `total`. False: they do not, or many holes of
  // earlier drops are still to be punched; nothing is done.
  virtual StatusOr<bool> DropPartitionIf(PartitionId partition, const Digest& total) = 0;
  // The same for the chunks, manifest entries, removals, and claims of one bucket, if its digests
  // in the partition still sum up to `total`. INVALID_ARGUMENT: `bucket` is empty.
  virtual StatusOr<bool> DropBucketIf(PartitionId partition, const std::string& bucket,
                                      const Digest& total) = 0;
  // As DropBucketIf, without a condition, and only for the chunks that are not removed. Their keys
  // are free afterwards. Cost: a scan of the bucket's chunks in the partition.
  virtual Status DropValues(PartitionId partition, const std::string& bucket) = 0;

  // Reads and verifies about `bytes` more of the sealed segments of a disk, going round; damage is
  // quarantined. While the rest of the round is more than kMaxScrubCalls times `bytes`, it also
  // reads as much as was written since the last call: so a round ends at any rate of writes. A
  // restart continues the round, or begins one.
  //
  // After a round, the scrub rests until the `bytes` of all calls since the round's beginning reach
  // scrub_round_bytes, or until a survey finds dead chunks in another segment. While it rests, it
  // reads only newer segments. Any thread, one caller a disk at a time.
  static constexpr std::uint64_t kMaxScrubCalls = 3600;
  virtual Status Scrub(std::size_t disk, std::uint64_t bytes) = 0;

  virtual StoreStats stats() const = 0;

  // Syncs the logs, flushes the indexes, releases the directories. Not while anything else runs.
  virtual Status Close() = 0;
};

}  // namespace carillon
