#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "feed/bucket_store.h"
#include "query/plan/view.h"

// Small documents that are stored as chunks: definitions, and the progress of followers.
namespace carillon {

// The functions here accept a partial list of chunks, so that alerts and hooks keep running while
// several nodes are down. A reader may then get an outdated version of a document, but
// VersionedDocument refuses to store a new version on top of an outdated one.

// The epoch under which a system bucket stores definitions, such as views and hooks: epoch 0.
inline constexpr EpochRange kDefinitionsSecond = EpochsFrom(0, 1);

struct StoredLine {
  ChunkKey key;
  Bytes line;
};
// Returns the versions of progress documents (IsProgressKey) that have a newer version in `chunks`,
// which is ordered by key. They are listed if a node has missed a removal that the others have
// forgotten, and their values may be gone.
std::set<ChunkKey> OutdatedProgress(const std::string& bucket,
                                    const std::vector<ChunkInfo>& chunks);
// Reads the lines of the matching chunks in `range`, in time order, without OutdatedProgress.
// Returns none if the bucket does not exist.
StatusOr<std::vector<StoredLine>> ReadLines(BucketStore* store, const std::string& bucket,
                                            const EpochRange& range, const ListFilter& filter);
// Stores lines as a chunk, and removes the chunks that it replaces, in one commit.
Status StoreLine(BucketStore* store, const std::string& bucket, const ChunkKey& key, ByteSpan lines,
                 const std::vector<ChunkKey>& replaced = {});

// The chunks that hold the versions of documents, by second, with the newest version last. `name`
// is the chunk key that they share, apart from its second and number.
using VersionsBySecond = std::map<std::uint64_t, std::vector<ChunkInfo>>;
StatusOr<VersionsBySecond> ListVersions(BucketStore* store, const std::string& bucket,
                                        const ChunkKey& name, const EpochRange& range);
// Returns the last second of `range` that has a version of the document `name`. Cost: lists the
// seconds from there to the end of `range`.
StatusOr<std::optional<std::uint64_t>> FindNewest(BucketStore* store, const std::string& bucket,
                                                  const ChunkKey& name, const EpochRange& range);
// The content of a document's newest version, and the keys of all its versions. ReadDocument
// returns ABORTED if that version was replaced after it was listed.
struct StoredDocument {
  Bytes lines;
  std::vector<ChunkKey> versions;
};
StatusOr<StoredDocument> ReadDocument(BucketStore* store, const std::string& bucket,
                                      const std::vector<ChunkInfo>& versions);

// A document that one node after another keeps up to date, as chunks whose numbers count its
// versions. If two nodes both believe that they own the document, they write the same number, and
// one of them fails. Threads: one caller at a time.
class VersionedDocument {
 public:
  // `store` outlives it.
  VersionedDocument(BucketStore* store, std::string bucket)
      : store_(store), bucket_(std::move(bucket)) {}

  // Stores `lines` as the next version, and removes `stored`, the existing versions with the newest
  // last. `key` is the chunk key that all versions share; its number is ignored. Returns the new
  // version's key. ABORTED: another node has written, or died while it did: read what is there, and
  // try again.
  StatusOr<ChunkKey> Store(ChunkKey key, ByteSpan lines, const std::vector<ChunkKey>& stored);

 private:
  std::uint64_t LastRemovedVersion(ChunkKey name) const;
  Status CheckNoNewerVersion(const ChunkKey& name, std::uint64_t known);

  BucketStore* const store_;
  const std::string bucket_;
  std::map<ChunkKey, std::uint64_t> taken_;  // versions that somebody has put; by keys of number 0
  std::map<ChunkKey, std::uint64_t> written_at_;  // of the recent writes of progress; by such keys
};

// Caches the definitions (views, hooks, and so on) of one system bucket, which are stored as small
// chunks under epoch 0 and dc 1. The chunks are read again when that second has changed; otherwise
// a read costs one list request. Threads: any, at once.
class DefinitionCache {
 public:
  using Lines = std::shared_ptr<const std::vector<StoredLine>>;

  // `store` outlives it.
  DefinitionCache(BucketStore* store, std::string bucket)
      : store_(store), bucket_(std::move(bucket)) {}

  // Empty if the bucket does not exist. A result younger than `max_age` is reused. `allow_partial`:
  // if too few replicas respond, returns the last result, or else the partial one.
  StatusOr<Lines> Read(Duration max_age = {}, bool allow_partial = false);

 private:
  BucketStore* const store_;
  const std::string bucket_;
  struct Known {
    Lines lines;
    std::uint64_t revision = 0;
    Instant listed_at{};
  };
  std::mutex mutex_;
  Known known_;
};

// Return all views that are defined in kViewsBucket.
sql::Views ViewsOf(const std::vector<StoredLine>& lines);
StatusOr<sql::Views> ReadViews(DefinitionCache* lines, Duration max_age = {});

}  // namespace carillon
