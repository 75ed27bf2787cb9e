#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "base/model/chunk_info.h"
#include "feed/bucket_store.h"
#include "query/plan/view.h"

// The pieces of time for which a view's groups are kept, as chunks of the view's own bucket.
//
// A chunk is stored under the piece's first second, with the type "hour" or "day". Its number has a
// version counter and a digest of its input, so a list alone shows whether the piece is current
// (docs/design/0017-views.md). Its subtype identifies the SELECT, because a view may be removed and
// its name reused while groups of the old view are still being stored. The cell of an hour has the
// number of its seconds, so a list also shows whether some have expired.
namespace carillon {

struct MaintainedView {
  std::string name;
  std::string sql;
  std::string bucket;           // whose events it groups
  std::uint64_t since = 0;      // the first second that counts
  bool is_of_version_4 = true;  // as in sql::View
};

struct ViewPiece {
  static constexpr std::uint64_t kHour = 3600;
  static constexpr std::uint64_t kDay = 24 * kHour;

  std::uint64_t start = 0;
  std::uint64_t seconds = kHour;

  std::uint64_t end() const { return start + seconds; }
  EpochRange range() const { return {.first = Epoch(start), .limit = Epoch(end())}; }
  friend auto operator<=>(const ViewPiece&, const ViewPiece&) = default;
};

// The chunk key under which a piece is stored. `version`: the number of earlier versions. The key
// includes the lower 40 bits of `digest`. `of_sql`: Hash64 of the SELECT; 0: any SELECT.
ChunkKey KeyOf(const ViewPiece& piece, std::uint64_t version, std::uint64_t digest,
               std::uint64_t of_sql = 0);
bool IsDay(const ChunkKey& key);
std::uint64_t VersionOf(const ChunkKey& key);
bool IsMadeFrom(const ChunkKey& key, std::uint64_t digest);

// The stored pieces of one SELECT, from a list of the view's bucket.
class StoredPieces {
 public:
  explicit StoredPieces(std::uint64_t of_sql);

  void Add(Second second);
  // Ignores the piece from now on.
  void Drop(const ViewPiece& piece) { pieces_.erase({piece.start, piece.seconds}); }
  // The pieces that have a version, in no order.
  std::vector<ViewPiece> pieces() const;
  // The chunks that a new version replaces: all versions, also those of another SELECT.
  std::vector<ChunkKey> Replaced(const ViewPiece& piece) const;
  // Whether exactly one chunk is stored for the piece, and was computed from input with `digest`.
  bool IsRight(const ViewPiece& piece, std::uint64_t digest) const;

  // All versions of a piece; the last one is current. Usually there is at most one.
  const std::vector<ChunkInfo>& Of(const ViewPiece& piece) const;
  // The current version of each stored hour of a day.
  std::vector<ChunkInfo> HoursOf(const ViewPiece& day) const;
  // The digest of the day's stored hours, which an up-to-date piece of the day has in its key
  // (IsMadeFrom); nullopt: no hour of the day is stored.
  std::optional<std::uint64_t> DigestOfHours(const ViewPiece& day) const;

  struct Cover {
    std::vector<ChunkInfo> kept;  // the stored days that are up to date, and otherwise their hours
    std::vector<EpochRange> missing;  // by time
  };
  // Covers `range` without overlaps. The first and the last hour may extend beyond its ends.
  Cover CoverOf(const EpochRange& range) const;

  bool partial = false;  // as of SecondsAnswer

 private:
  std::vector<ChunkKey> foreign_;  // of another SELECT
  const std::uint64_t of_sql_;
  const std::string subtype_;
  absl::flat_hash_map<std::pair<std::uint64_t, std::uint64_t>, std::vector<ChunkInfo>>
      pieces_;  // by start and seconds
};

// A summary of the list of an hour's events. A second whose events are deleted is still listed.
struct ListedSeconds {
  std::uint64_t digest = 0;  // of all listed seconds, combined with DigestWith
  std::uint64_t count = 0;
  std::uint64_t first = 0;  // if there are any
  bool partial = false;     // as of SecondsAnswer

  void Add(const Second& second);  // in their order
  // The `cell` field for the chunk key of the stored hour. It records the number of these seconds.
  std::string Cell() const;
  // Whether some of the seconds from which the stored `hour` was computed are gone. They have
  // expired or were lost; a deletion does not have this effect. The stored hour then covers more
  // than the remaining events.
  bool LacksSomeOf(const ChunkKey& hour) const;
};

// The start of the first hour of which a bucket still has all events, with a margin of seconds.
// Without a bucket, it returns a time after all epochs.
std::uint64_t FirstWholeHour(const std::optional<BucketProperties>& bucket, std::uint64_t now);

// The pieces that begin in `range`, and the seconds of an hour's events. Errors: those of the list.
StatusOr<StoredPieces> ListPieces(BucketStore* store, const MaintainedView& view,
                                  const EpochRange& range, bool allow_partial);
StatusOr<ListedSeconds> ListEventSeconds(BucketStore* store, const MaintainedView& view,
                                         const ViewPiece& hour, bool allow_partial);

}  // namespace carillon
