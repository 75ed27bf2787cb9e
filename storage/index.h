#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/model/chunk_info.h"
#include "base/model/expiry.h"
#include "storage/digest.h"
#include "storage/index_key.h"
#include "storage/key_value.h"
#include "storage/segment_reader.h"
#include "storage/store.h"
#include "storage/sync_entry.h"

// What a disk's index knows (docs/FORMATS.md, "Index"). All of it is derived from the segments.
namespace carillon {

// Whether a write replaces an equal record that has expired, which a longer ttl makes possible. The
// record stays in the index until its segment goes, and must not count as "already stored".
inline bool RenewsExpired(std::uint64_t stored_expire_at, std::uint64_t new_expire_at,
                          std::uint64_t now_seconds) {
  return IsExpired(stored_expire_at, now_seconds) && !IsExpired(new_expire_at, now_seconds);
}

struct ChunkEntry {
  RecordLocation location;
  std::uint32_t value_bytes = 0;
  std::uint32_t value_crc = 0;
  std::uint64_t expire_at = 0;
  std::uint64_t sequence = 0;  // of its record

  bool IsRemoval() const { return value_bytes == 0; }
};

struct ManifestEntry {
  ChunkInfo info;
  SegmentId segment;
  std::uint64_t expire_at = 0;
};

struct ClaimEntry {
  ClaimOwner owner;  // nil: contested
  std::uint64_t claimed_at = 0;
  std::uint64_t expire_at = 0;
  bool decided = false;
  SegmentId segment;
  std::uint64_t sequence = 0;  // of its record
};

struct SegmentEntry {
  SegmentId id;
  std::uint32_t ttl_class = 0;
  std::uint64_t created = 0;
  bool sealed = false;
  bool has_drops = false;   // a record Kills(): it must outlive the older segments of its class
  std::uint64_t bytes = 0;  // of the file, when sealed
  SegmentSummary summary;   // when sealed
};

// How the reason of a QuarantineEntry begins when damage may hide manifests: it was found before
// the index had their lines. The index serves lines whose record was damaged later.
inline constexpr std::string_view kNotIndexed = "not indexed: ";

// A stretch of a segment that is damaged and not served.
struct QuarantineEntry {
  SegmentId segment;
  std::uint64_t offset = 0;
  std::uint64_t limit = 0;
  std::uint64_t sequence = 0;       // of its record, when its header was good
  std::uint16_t ring_position = 0;  // likewise
  Bytes record_key;                 // likewise; empty: unknown
  std::string reason;               // begins with kNotIndexed when it may hide lines of manifests

  bool IsDroppedBy(const PartitionDrop& drop) const {
    RecordHeader header{.sequence = sequence, .ring_position = ring_position};
    if (record_key.find(':') != Bytes::npos) {  // the key of a chunk, whose value is damaged
      header.type = RecordType::kChunk;
      header.value_bytes = 1;
    }
    return !record_key.empty() && drop.Covers(header, record_key);
  }
};
// Up to where the index covers a stream: everything before `offset` of `segment` is in it.
struct CoveredPosition {
  SegmentId segment;
  std::uint64_t offset = 0;
  std::uint64_t next_sequence = 1;
};

// Where the scrub goes on.
struct ScrubPosition {
  SegmentId segment;
  std::uint64_t offset = 0;
  friend bool operator==(const ScrubPosition&, const ScrubPosition&) = default;
};

// The chunks of one partition, bucket, and hour. It is valid while the hour has this digest.
struct HourSize {
  Digest digest;
  std::uint64_t chunks = 0;
  std::uint64_t bytes = 0;         // of their values
  std::uint64_t first_expiry = 0;  // 0: none of them expires
};

// Under how many partitions the keys of an index are made.
struct IndexNumbering {
  struct Split {
    std::uint32_t bits = 0;   // it makes 2^bits partitions
    std::uint32_t limit = 0;  // partitions from here on (of the old ones) have their new keys
    friend bool operator==(const Split&, const Split&) = default;
  };
  std::uint32_t bits = 0;
  std::optional<Split> split;  // under way: the index can be read by nobody until it is done
  friend bool operator==(const IndexNumbering&, const IndexNumbering&) = default;
};

class Index;

// Changes to an index that are applied together. Sees its own changes. One caller at a time.
class IndexUpdate {
 public:
  enum class Purpose : std::uint8_t {
    kApply,
    kLookAhead,  // only to see what the index would be: never applied, nothing is encoded
  };
  // `index` outlives the update.
  // `is_here` tells whether a segment is on the disk: what a manifest has only in a lost segment
  // may be committed anew. Without it all are.
  explicit IndexUpdate(const Index* index, std::function<bool(SegmentId)> is_here = nullptr,
                       Purpose purpose = Purpose::kApply)
      : index_(index), is_here_(std::move(is_here)), purpose_(purpose) {}

  // Looks many entries up at once, for the calls of FindChunk that follow.
  Status FetchChunks(const std::vector<Bytes>& index_keys);

  // The entry of `record_key`, as it will be after this update.
  StatusOr<std::optional<ChunkEntry>> FindChunk(PartitionId partition, std::string_view bucket,
                                                const ChunkKey& key) const;
  // `before`: the entry that it takes the place of, as FindChunk says it; the digest counts the new
  // one instead.
  void PutChunk(PartitionId partition, std::string_view bucket, const ChunkKey& key,
                const ChunkEntry& entry, const std::optional<ChunkEntry>& before);
  // The line of a manifest, whose partition is that of its second.
  StatusOr<std::optional<ManifestEntry>> FindLine(PartitionId partition, std::string_view bucket,
                                                  const ChunkKey& key) const {
    return FindManifestEntry(ChunkIndexKey(partition, bucket, key), key);
  }
  // Adds what is not there yet, and renews expired entries. Returns how many entries that were. A
  // replay gives `replayed_at`: an entry that has expired by then yields to one that expires later.
  // ALREADY_EXISTS: an entry is there with another size or CRC; the update is as before.
  StatusOr<std::size_t> AddCommit(PartitionId partition, const Commit& commit, SegmentId segment,
                                  std::uint64_t expire_at, std::uint64_t heard_at,
                                  std::uint64_t replayed_at = 0);
  // Points the lines of `commit` to the record that repeats them. Requires: they are all there.
  void MoveLines(PartitionId partition, const Commit& commit, SegmentId segment,
                 std::uint64_t expire_at);
  // Looks many claims up at once, for the calls of FindClaim that follow; ids of one bucket.
  Status FetchClaims(std::string_view bucket, const std::vector<PlacedClaim>& claims,
                     std::uint32_t partition_bits);
  StatusOr<std::optional<ClaimEntry>> FindClaim(PartitionId partition, std::string_view bucket,
                                                const ClaimId& id) const;
  // `before`: what FindClaim says; it counts no longer.
  void PutClaim(PartitionId partition, std::string_view bucket, const ClaimId& id,
                const std::optional<ClaimEntry>& before, const ClaimEntry& entry);
  // Its homes have removed the chunk: Index::OpenRemovals forgets it.
  void CloseRemoval(const OpenRemoval& removal);
  // Counts the seals that were no news to AddCommit, but whose time it has renewed.
  std::size_t renewed_seals() const { return renewed_seals_; }
  void DeleteSeal(const WriterSeal& seal);
  void PutSegment(const SegmentEntry& segment);
  void DeleteSegment(SegmentId id);
  void PutNumbering(const IndexNumbering& numbering);
  void PutPosition(std::uint32_t ttl_class, const CoveredPosition& position);
  void PutScrubbed(const ScrubPosition& position);
  void PutScrubbedAt(std::uint64_t seconds);
  void PutHourSize(std::string_view digest_key, const HourSize& size);
  void DeleteHourSize(std::string_view digest_key);
  void PutQuarantine(const QuarantineEntry& entry);
  void DeleteQuarantine(SegmentId segment, std::uint64_t offset);
  // Takes an entry out if it points into `segment`. For a chunk, a manifest entry, a claim.
  Status RemoveChunk(PartitionId partition, std::string_view bucket, const ChunkKey& key,
                     SegmentId segment);
  Status RemoveManifestEntry(PartitionId partition, std::string_view bucket, const ChunkKey& key,
                             SegmentId segment);
  Status RemoveClaim(PartitionId partition, std::string_view bucket, const ClaimId& id,
                     SegmentId segment);
  // Takes out all entries of a partition by ranges of keys, with their digests and open removals.
  // Later lookups in this update do not see that. Cost: its hours, not its entries.
  // With a `bucket`, only those of that bucket.
  Status RemovePartition(PartitionId partition, std::string_view bucket);

  std::size_t changes() const { return batch_.changes.size() + digests_.size(); }
  bool empty() const { return changes() == 0; }
  // Everything so far, with one change of each digest. Call once, last.
  const KeyValueBatch& Finish();

 private:
  void AddDigest(PartitionId partition, std::string_view bucket, const ChunkKey& key,
                 std::string_view kind, std::uint32_t crc, bool negative);
  void AddClaimDigest(PartitionId partition, std::string_view bucket, const ClaimId& id,
                      const ClaimEntry& entry, bool negative);
  StatusOr<std::optional<ManifestEntry>> FindManifestEntry(const Bytes& index_key,
                                                           const ChunkKey& key) const;
  StatusOr<WriterSeal> FindSeal(const Bytes& seal_key) const;
  // Returns whether the seal is news.
  StatusOr<bool> AddSeal(const Commit& commit, const Seal& seal, std::uint64_t heard_at);

  const Index* index_;
  std::function<bool(SegmentId)> is_here_;
  KeyValueBatch batch_;
  Purpose purpose_;
  std::unordered_map<Bytes, std::optional<ChunkEntry>> chunks_;  // changed or looked up
  std::unordered_map<Bytes, std::optional<ClaimEntry>> claims_;  // likewise, by id
  std::map<Bytes, Digest> digests_;                              // what is to be added
  std::map<Bytes, std::optional<ManifestEntry>> manifests_;      // likewise
  std::map<Bytes, WriterSeal> seals_;                            // likewise
  std::size_t renewed_seals_ = 0;
};

// Threads: reads and Flush from any; Apply one caller at a time.
class Index {
 public:
  explicit Index(std::unique_ptr<KeyValueStore> entries) : entries_(std::move(entries)) {}

  Status Apply(IndexUpdate* update) { return Write(update->Finish()); }
  // Apply, and deletes the digests that count nothing after it.
  Status ApplyRemovals(IndexUpdate* update);
  Status Flush() { return entries_->Flush(); }
  Status FlushSoon() { return entries_->FlushSoon(); }

  StatusOr<std::optional<ChunkEntry>> FindChunk(std::string_view index_key) const;
  // The entry, if it is there and in memory; nullopt says nothing: use FindChunk.
  std::optional<ChunkEntry> FindChunkAtOnce(std::string_view index_key) const;
  StatusOr<std::vector<std::optional<ChunkEntry>>> FindChunks(
      const std::vector<Bytes>& index_keys) const;
  StatusOr<Digest> ReadDigest(PartitionId partition, std::string_view bucket,
                              std::uint64_t hour) const;

  // Calls `visit` for each entry of a partition, or of `only_bucket` in it, in key order.
  Status ForEachChunk(PartitionId partition,
                      const std::function<void(const ParsedIndexKey&, const ChunkEntry&)>& visit,
                      std::string_view only_bucket = {}) const;
  Status ForEachManifestEntry(
      PartitionId partition,
      const std::function<void(const ParsedIndexKey&, const ManifestEntry&)>& visit,
      std::string_view only_bucket = {}) const;
  Status ForEachClaim(PartitionId partition,
                      const std::function<void(std::string_view bucket, const ClaimId& id,
                                               const ClaimEntry&)>& visit,
                      std::string_view only_bucket = {}) const;
  StatusOr<std::optional<ClaimEntry>> FindClaim(std::string_view id_key) const;
  StatusOr<std::vector<std::optional<ClaimEntry>>> FindClaims(
      const std::vector<Bytes>& id_keys) const;
  StatusOr<bool> HasPartition(PartitionId partition, std::string_view only_bucket = {}) const;
  // Those with an entry, ascending. Cost: a seek for each.
  StatusOr<std::vector<PartitionId>> HeldPartitions() const;
  // By bucket, then hour; only those that count something.
  StatusOr<std::vector<HourDigest>> ListDigests(PartitionId partition) const;
  StatusOr<std::vector<HourDigest>> ListDigestsOf(PartitionId partition, const std::string& bucket,
                                                  std::uint64_t first_hour, std::size_t most) const;
  // As Store::BucketDigests.
  StatusOr<std::map<std::string, Digest>> BucketDigests(PartitionId partition) const;
  // As Store::SumHours.
  StatusOr<HourTotals> SumHours() const;
  // Deletes digests that count nothing any more, of keys that begin with `prefix`. While nothing is
  // applied.
  Status RemoveEmptyDigests(std::string_view prefix);

  // nullopt: the index is new.
  StatusOr<std::optional<IndexNumbering>> Numbering() const;
  // Makes the keys of 2^bits partitions of those of fewer: each partition becomes several, whose
  // digests are those of their entries (index_split.cc). In atomic batches: begun, and interrupted
  // by an error or a crash, it is finished by calling it again; until then nothing else may read
  // or write entries. OK and nothing done: the keys are those already. While nothing is applied.
  // DATA_LOSS: the index is damaged, or there are more partitions than 2^bits.
  // Cost: all entries are read and written.
  Status SplitPartitions(std::uint32_t bits, std::size_t batch_entries);
  StatusOr<std::vector<SegmentEntry>> Segments() const;
  StatusOr<std::vector<QuarantineEntry>> Quarantine() const;
  StatusOr<std::map<std::uint32_t, CoveredPosition>> Positions() const;
  StatusOr<ScrubPosition> Scrubbed() const;
  // When the scrub's last round ended, in seconds since 1970. 0: none has.
  StatusOr<std::uint64_t> ScrubbedAt() const;
  // By DigestKey; outdated ones too.
  StatusOr<std::map<Bytes, HourSize>> HourSizes(PartitionId partition) const;
  StatusOr<std::vector<WriterSeal>> Seals() const;
  // Of manifest lines that remove chunks, since CloseRemoval was last told of them.
  StatusOr<std::vector<OpenRemoval>> OpenRemovals(std::size_t most) const;
  StatusOr<WriterSeal> SealOf(const Bytes& seal_key) const;  // with the epoch 0: none

  const KeyValueStore& entries() const { return *entries_; }

 private:
  struct Total {
    std::optional<std::map<std::string, Digest>> sums;  // nullopt: the digests must be listed
    std::uint64_t changes = 0;                          // of the partition's digests
  };
  using HourNames = std::set<HourTotals::key_type>;
  Status Write(const KeyValueBatch& batch);
  void ForgetTotals();
  Status RefreshHours(const std::optional<HourNames>& changed) const;

  const std::unique_ptr<KeyValueStore> entries_;
  mutable std::mutex hours_mutex_;  // guards hours_; writes never take it
  mutable HourTotals hours_;
  mutable std::mutex totals_mutex_;                 // guards what follows
  mutable std::map<PartitionId, Total> totals_;     // of the partitions that were asked for
  bool is_writing_ = false;                         // a list may show changes that totals_ lacks
  mutable std::optional<HourNames> changed_hours_;  // since hours_ was read; nullopt: any
};

// A value of the manifests family. DATA_LOSS: malformed.
StatusOr<ManifestEntry> DecodeManifestEntry(const ChunkKey& key, std::string_view value);

// The kinds of entries that digests count.
inline constexpr std::string_view kChunkKind = "c";
inline constexpr std::string_view kManifestKind = "m";

// What the digests count: an entry's key with its kind, so that a chunk and its line in a manifest
// are two entries.
Bytes DigestEntryKey(std::string_view kind, std::string_view bucket, const ChunkKey& key);
// Of a claim: that `owner` has `id`. Counted in the slot of its time (ClaimSlotOf).
Digest ClaimDigestOf(std::string_view bucket, const ClaimId& id, const ClaimOwner& owner,
                     bool negative);

}  // namespace carillon
