#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/chunk/basic_bucket_store.h"
#include "base/model/chunk_info.h"
#include "base/status.h"

// Removes or replaces committed chunks while other callers may do the same. This is the one
// implementation behind the node's deletion jobs, the client's functions, and `carillon load`.
//
// A chunk's *successor* is the chunk that replaces it; a *remainder* is a successor with the events
// that a deletion left. The successor's key is derived from the chunk's key by NextChunkNumber, so
// concurrent deletions (*rivals*) put their successors under the same key. A key keeps the first
// bytes that it gets, so the first put wins. Removing a whole chunk also removes the key of its
// successor. Design: docs/design/0015-removal.md.
namespace carillon {

// Lists seconds as BasicBucketStore::ListSeconds does, for a caller that deletes. A removal that
// only some replicas have (an unconfirmed one) could be lost, and the deleted events would return.
// So this function commits each such removal again, with the chunk that replaces the removed one.
// Such removals are reported only if `store` runs inside a node, not over a client.
StatusOr<SecondsAnswer> ListAndConfirm(BasicBucketStore* store, const std::string& bucket,
                                       const EpochRange& range, const ListFilter& filter);

// Switches that each inject one bug into deletion, to prove that a test detects it. Only tests set
// any.
struct DeletionMutations {
  // Breaks the guarantee that a deleted event never returns.
  bool leaves_successors = false;  // removing a whole chunk ignores what replaces it meanwhile
  // Breaks the guarantee that an event that was not deleted is stored exactly once.
  bool keeps_predecessor = false;  // a commit adds the remainder, and removes nothing
  // Breaks the guarantee that two concurrent deletions both take effect. With this bug, a deletion
  // accepts the replacement chunk that the other one (its rival) stored, although that chunk still
  // has the events that it should delete.
  bool trusts_rival = false;  // a rival's remainder is committed, and not filtered again
  friend bool operator==(const DeletionMutations&, const DeletionMutations&) = default;
};

struct DeletedCounts {
  std::uint64_t seconds = 0;
  std::uint64_t chunks = 0;       // removed or replaced
  std::uint64_t events = 0;       // deleted
  std::uint64_t value_bytes = 0;  // of `chunks`

  DeletedCounts& operator+=(const DeletedCounts& other);
  friend bool operator==(const DeletedCounts&, const DeletedCounts&) = default;
};

// Removes the chunks in `seconds`, which may be a subset of a listing, and any chunks with which a
// concurrent deletion replaces them. Writes nothing but removals, so it also works on a full disk.
// After an error, call it again. `is_closed`: the bucket accepts no chunks, so none can be replaced
// meanwhile. Requires: `seconds` are ordered by time. Cost: a commit for each second or 250 chunks,
// and one listing of the time range of `seconds`, to detect concurrent changes.
StatusOr<DeletedCounts> RemoveWholeChunks(BasicBucketStore* store, const std::string& bucket,
                                          std::span<const Second> seconds, bool is_closed = false,
                                          DeletionMutations mutations = {});

// Replaces chunks of one second by chunks with other lines, which a caller's Rule computes. Each
// chunk goes through these states. If a concurrent deletion replaces it first, the work starts
// again with that replacement.
//
//   unread --rule changes it--> planned --put--> stored --still listed; commit--> done
//     ^                                            |
//     +-- another deletion's replacement was ------+
//         committed, or the chunk is gone
//
// Threads: one caller at a time. Memory: the compressed replacements.
class ChunkRewrite {
 public:
  // Given a chunk's lines, returns the lines that it should have; an empty result removes the
  // chunk. If a concurrent deletion replaces the chunk, the rule is applied again to the
  // replacement.
  using Rule = std::function<StatusOr<Bytes>(const ChunkKey& key, ByteSpan lines)>;
  static constexpr std::size_t kMaxChunks = 500;  // of one rewrite

  // Reads and writes through the store of `opener`, which must outlive this object.
  // `max_chunk_bytes` is the bucket's limit for the size of a chunk.
  ChunkRewrite(ChunkOpener* opener, std::string bucket, Rule rule, std::size_t max_chunk_bytes,
               DeletionMutations mutations = {});

  // Adds a committed chunk to the rewrite, and applies the Rule to `value`, its stored bytes.
  // Without `value`, Run fetches them. FAILED_PRECONDITION: the new lines do not fit in one chunk.
  // Other errors: those of ChunkOpener::Open and of the Rule.
  Status Add(const ChunkInfo& chunk, std::optional<ByteSpan> value = {});
  // From now on, a chunk that was compressed with a dictionary is replaced by one compressed
  // without it, even if the Rule leaves its lines unchanged.
  void DropDictionaries() { drops_dictionaries_ = true; }
  // The chunk with this key is replaced even if the Rule leaves its lines unchanged.
  void InsistOn(ChunkKey key) { insisted_ = std::move(key); }
  // Whether Run has nothing to do.
  bool empty() const { return items_.empty(); }

  // Stores and commits the replacements, until the Rule has been applied to every added chunk or to
  // the chunk that replaced it. After an error, call it again. ABORTED: concurrent deletions kept
  // it from finishing.
  Status Run();

  // The chunks and events deleted so far. They include the events that this rewrite filtered out,
  // even if a concurrent deletion committed the change.
  const DeletedCounts& counts() const { return counts_; }
  // The chunks that result from applying the Rule. There is no entry for a chunk that a concurrent
  // deletion removed entirely.
  const std::vector<ChunkInfo>& results() const { return results_; }

 private:
  enum class State : std::uint8_t {
    kUnread,
    kMissing,     // it was removed before it could be read
    kPlanned,     // `value` is to be put under `next.key`
    kOurs,        // `next` is stored, and the rule holds for it
    kTheirs,      // `next` is a rival's successor
    kKeyRemoved,  // `next.key` was removed
    kKeyTaken,    // `next.key` has lines that are no remainder of the chunk
    kDone,
  };
  struct Item {
    ChunkInfo chunk;
    State state = State::kUnread;
    ChunkInfo next = {};
    Bytes value = {};
    std::uint64_t events = 0;   // in `value`
    std::uint64_t deleted = 0;  // events that `value` lacks
    int waits = 0;              // lists since the key was found taken
    bool is_load = false;       // the taken key has the complete chunk
    bool is_counted = false;
    std::vector<ChunkKey> abandoned = {};  // keys of interrupted loads, which the commit removes
  };

  StatusOr<SharedBytes> Get(const ChunkInfo& chunk);
  Status Plan(Item* item, ByteSpan value);
  Status Read(Item* item);
  Status Store(Item* item, std::set<ChunkKey>* targets);
  Status Compare(Item* item);
  bool Review(Item* item, const std::vector<ChunkInfo>& listed, std::vector<Item>* successors);
  void Count(Item* item);
  Status CommitItems(const std::vector<Item*>& items);
  Status RunRound();

  ChunkOpener* const opener_;
  const std::string bucket_;
  const Rule rule_;
  const std::size_t max_chunk_bytes_;
  const DeletionMutations mutations_;
  bool drops_dictionaries_ = false;
  std::optional<ChunkKey> insisted_;
  std::vector<Item> items_;
  Status refusal_;  // the last one that a rival caused
  DeletedCounts counts_;
  std::vector<ChunkInfo> results_;
};

// Whether `part` has only lines of `all`, in their order.
bool HasOnlyLinesOf(ByteSpan part, ByteSpan all);

// Undoes a deletion when a file is loaded again: replaces `remainder` (what deletions left of a
// chunk), or its later replacement, by a chunk with all the original `lines`. Returns the new
// chunk. NOT_FOUND: nothing of the chunk is left; store the lines anew.
StatusOr<ChunkInfo> RestoreChunk(ChunkOpener* opener, const std::string& bucket,
                                 const ChunkKey& remainder, ByteSpan lines,
                                 std::size_t max_chunk_bytes);

// Replaces a chunk that two attempts have committed in different compressions by one successor.
// Entries never change, so the replicas could not agree on one of the two otherwise, and the bytes
// of either may be gone. `entry` is either one. True: the chunk is replaced, removed, or expired.
// False: the stored bytes do not hold its events, or none are stored. After an error, call it
// again.
StatusOr<bool> MergeCompressions(ChunkOpener* opener, const std::string& bucket,
                                 const ChunkInfo& entry, std::size_t max_chunk_bytes);

}  // namespace carillon
