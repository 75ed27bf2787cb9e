#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/model/bucket.h"
#include "base/model/bucket_changes.h"
#include "base/model/bucket_edges.h"
#include "base/model/chunk_info.h"
#include "base/status.h"

// One end of a copy: a bucket of a cluster, or of a backup. Design: docs/design/0023-copier.md.
namespace carillon {

// An empty field means any.
struct CopyFilter {
  std::string dc = {};
  std::string type = {};  // or several, separated by commas
};

// The manifest entries of one second and dc that match a filter. There is at least one.
struct SideSecond {
  Epoch epoch = {};
  std::string dc = {};
  std::uint64_t digest = 0;            // DigestOfListed(chunks that are not lost, removed)
  std::vector<ChunkInfo> chunks = {};  // in any order; none of them is in `removed`
  std::vector<ChunkKey> removed = {};  // without kRemovalBit
  RemovedCrcs removed_crcs = {};       // of `removed`; not part of the digest
  std::set<ChunkKey> lost = {};        // those of `chunks` that no node has; never left out
};

struct SidePage {
  std::vector<SideSecond> seconds = {};  // by epoch, then dc
  // Where the next page begins; this page has every earlier second. nullopt: it has the rest of the
  // range.
  std::optional<Epoch> next_from = {};
  // Set only by a cluster: the watermark of each dc, and the dcs that have no live writer.
  std::map<std::string, Epoch> watermarks = {};
  std::vector<std::string> idle_dcs = {};
};

// A token for each hour, by hours since 1970. A token is a digest that changes with every commit to
// its hour. An empty hour has none.
using SideTokens = std::map<std::uint64_t, Bytes>;

struct SideHours {
  SideTokens tokens = {};
  // For each hour, the source's digest of its commits (token) that was last passed to FinishHour.
  // Set only by a target that stores these digests, as a backup does. The copier skips an hour for
  // which the source still has this digest, also after a restart.
  SideTokens copied_from = {};
};

// The source or the target of a copy: a bucket of a cluster, or of a backup. Calls block. A list is
// never partial: it fails with UNAVAILABLE instead. Threads: one caller at a time.
class CopySide {
 public:
  enum class Detail : std::uint8_t {
    kDigests,  // `chunks` and `removed` may be left out
    kLines,
  };
  // Receives each chunk that ReadValues reads: its index in `chunks`, and its compressed bytes or
  // the error of reading them. Returning an error ends the read.
  using TakeValue = std::function<Status(std::size_t, StatusOr<SharedBytes>)>;

  virtual ~CopySide() = default;

  // The methods below are called on both the source and the target of a copy.

  // The bucket's name, which may differ between the source and the target.
  virtual const std::string& bucket() const = 0;
  // The copier reads the ttl and max_chunk_bytes, which is 0 while the bucket is being removed.
  // NOT_FOUND: no such bucket.
  virtual StatusOr<BucketProperties> GetProperties() = 0;
  // The bucket's open losses, as of the last GetProperties. A list names its lost chunks only
  // there.
  virtual std::vector<BucketLoss> losses() const { return {}; }
  // Returns a digest of the commits of each hour that overlaps `range` (see SideTokens).
  virtual StatusOr<SideHours> ListHours(const EpochRange& range) = 0;
  // Lists one page of the seconds of `range`. The page should end with the second in which it
  // reaches about 10,000 manifest entries.
  virtual StatusOr<SidePage> ListSeconds(const EpochRange& range, const CopyFilter& filter,
                                         Detail detail) = 0;

  // The methods below are called only on the source of a copy.

  // Reads the compressed bytes of `chunks`, and calls `take` for each chunk in order. It reads
  // ahead in bounded memory. The bytes match the CRC in the chunk's manifest entry. The error of a
  // single chunk, such as NOT_FOUND or DATA_LOSS, goes to `take`.
  virtual Status ReadValues(const std::vector<ChunkInfo>& chunks, const TakeValue& take) = 0;
  // Reads a compression dictionary. `key`: DictionaryKeyOf(chunk, bucket(), id).
  virtual StatusOr<Bytes> ReadDictionary(const ChunkKey& key) = 0;
  // When a bucket of this name was last removed, in seconds since 1970; 0: never, or long ago. A
  // new bucket of that name lists the old one's chunks as removed, which looks like a deletion of
  // events.
  virtual StatusOr<std::uint64_t> GetRemovalTime() { return 0; }
  // The first second that lists and reads show now, by the source's own clock. 0: not known.
  virtual StatusOr<Epoch> GetFirstShown() { return Epoch(); }
  // Returns the seconds, of any age, that were written to since the call that returned `cursor`. An
  // empty cursor begins now. A source need not implement it (UNIMPLEMENTED): it only lets a
  // replication copy late events sooner, and a pass skip the unchanged seconds of an hour.
  virtual StatusOr<BucketChanges> ListChanges(const std::string& /*cursor*/) {
    return Unimplemented("this source lists no changes");
  }

  // The methods below are called only on the target of a copy. The target's listings must show a
  // commit once CommitAll has returned. It may postpone making the commit durable until FinishHour.

  // Returns the keys of the compression dictionaries that the target has for bucket().
  virtual StatusOr<std::set<ChunkKey>> ListDictionaries() = 0;
  virtual Status StoreDictionary(const ChunkKey& key, const Bytes& bytes) = 0;
  // Offers a dictionary that StoreDictionary has refused, because the target has removed it. True:
  // StartPut now takes `chunk` and others that need it, and stores their events without it.
  virtual bool TakeRemovedDictionary(const ChunkKey& /*chunk*/, const Bytes& /*bytes*/) {
    return false;
  }
  // Begins to store `value`, a chunk's compressed bytes, in the target; FinishPuts returns the
  // result. It blocks while unfinished puts hold too many bytes, which bounds the memory.
  virtual void StartPut(const ChunkInfo& chunk, SharedBytes value) = 0;
  // Waits for the puts since the last call, and returns their results in order, with the errors of
  // Client::PutChunk.
  virtual std::vector<Status> FinishPuts() = 0;
  // Makes `commits`, which add chunks whose values are stored, or remove chunks (RemovalLine), in
  // any order or at once. Returns one result for each, with the errors of Client::CommitSecond.
  virtual std::vector<Status> CommitAll(const std::vector<Commit>& commits) = 0;
  // Called when the copier has copied what it could of an hour. `source_token`: the source's digest
  // of the hour from before the copy; the target now has every commit that it covers. nullopt: a
  // chunk could not be copied.
  virtual Status FinishHour(std::uint64_t /*hour*/, const std::optional<Bytes>& /*source_token*/) {
    return OkStatus();
  }
  // Whether the target still has everything that it had at the last FinishHour of `hour`. False:
  // it has lost a part, or cannot tell.
  virtual StatusOr<bool> IsHourIntact(std::uint64_t /*hour*/) { return false; }
};

}  // namespace carillon
