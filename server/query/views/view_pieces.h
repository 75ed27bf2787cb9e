#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "base/model/chunk_info.h"
#include "feed/bucket_store.h"
#include "query/plan/view.h"

// A view's results are stored in pieces of one hour or one day. Each piece is a chunk in the view's
// own bucket.
//
// The chunk's epoch is the piece's first second, and its type is "hour" or "day". Its number has a
// version counter and a digest of its input, so listings show whether the piece is current, and no
// chunk has to be read (docs/design/0017-views.md). Its subtype identifies the SELECT, because a
// view may be removed and its name reused while results of the old view are still being stored. The
// `cell` of an hour's key has the number of seconds that had events, so comparing it with the
// hour's manifests shows whether some of those seconds have expired.
//
// A piece that does not fit into one chunk is cut into slices (piece_slices.h). An hour whose piece
// is missing or may lack events has a *gap mark*, so that it does not pass for whole when its
// events have expired.
namespace carillon {

struct MaintainedView {
  std::string name;
  std::string sql;
  std::string bucket;       // whose events it groups
  std::uint64_t since = 0;  // the first second that counts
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

// The day that contains the second `epoch`.
ViewPiece DayOfPiece(std::uint64_t epoch);

// The key of the chunk with a view's results for the hour or day `piece`. `version` rises each time
// the results are replaced. `digest` is a hash of the input they were computed from; the key
// includes its lower 40 bits. `of_sql`: Hash64 of the view's SELECT; 0: the key fits any SELECT.
ChunkKey KeyOf(const ViewPiece& piece, std::uint64_t version, std::uint64_t digest,
               std::uint64_t of_sql = 0);
bool IsDay(const ChunkKey& key);
std::uint64_t VersionOf(const ChunkKey& key);
bool IsMadeFrom(const ChunkKey& key, std::uint64_t digest);

// The hours and days for which results of one view's SELECT are stored, from a list of the view's
// bucket.
class StoredPieces {
 public:
  explicit StoredPieces(std::uint64_t of_sql);

  void Add(const Second& second);
  // Treats this hour or day as not stored from now on. Its chunks are not deleted.
  void Drop(const ViewPiece& piece) { pieces_.erase({piece.start, piece.seconds}); }
  // The hours and days that have at least one stored chunk, in no order.
  std::vector<ViewPiece> pieces() const;
  // The chunks that a new result for this hour or day replaces: all of its stored versions, also
  // those of an earlier view with the same name and another SELECT, and its gap marks.
  std::vector<ChunkKey> Replaced(const ViewPiece& piece) const;
  // Whether the view has exactly one stored chunk for this hour or day, and its key shows that it
  // was computed from input with the digest `digest`.
  bool IsRight(const ViewPiece& piece, std::uint64_t digest) const;

  // The gap marks, by the first second of their hours.
  const std::multimap<std::uint64_t, ChunkKey>& gaps() const { return gaps_; }
  bool HasGap(const ViewPiece& piece) const {
    return piece.seconds == ViewPiece::kHour && gaps_.contains(piece.start);
  }

  // The stored versions of this hour or day; the last one is current. Usually there is at most one.
  // The first slice stands for a version that has several.
  const std::vector<ChunkInfo>& Of(const ViewPiece& piece) const;
  // The current version of each stored hour of a day.
  std::vector<ChunkInfo> HoursOf(const ViewPiece& day) const;
  // Hashes the chunk keys of the view's hourly results within `day`. The result for the whole day
  // is built from those, so it is up to date if its key contains this hash (IsMadeFrom). nullopt:
  // no hour of the day has a stored result.
  std::optional<std::uint64_t> DigestOfHours(const ViewPiece& day) const;

  struct Cover {
    std::vector<ChunkInfo> kept;  // the stored days that are up to date, and otherwise their hours
    std::vector<EpochRange> missing;  // by time
  };
  // Splits `range` into stored days and hours, and the ranges without a stored result. The first
  // and the last stored hour may extend beyond `range`.
  Cover CoverOf(const EpochRange& range) const;

  bool partial = false;  // as of SecondsAnswer

 private:
  std::vector<ChunkKey> foreign_;  // of another SELECT, or slices whose siblings are lost
  std::multimap<std::uint64_t, ChunkKey> gaps_;
  const std::uint64_t of_sql_;
  const std::string subtype_;
  absl::flat_hash_map<std::pair<std::uint64_t, std::uint64_t>, std::vector<ChunkInfo>>
      pieces_;  // by start and seconds
};

// A summary (digest and count) of the seconds that a list of one hour's manifests returned. It
// includes seconds whose events were all deleted.
struct ListedSeconds {
  std::uint64_t digest = 0;  // of all listed seconds, combined with DigestWith
  std::uint64_t count = 0;
  std::uint64_t first = 0;  // if there are any
  bool partial = false;     // as of SecondsAnswer

  void Add(const Second& second);  // in their order
  // Encodes the first listed second and the number of listed seconds as a string. It becomes the
  // `cell` field in the chunk key of the view's result for the hour.
  std::string Cell() const;
  // `hour` is the key of a view's stored result for one hour. Returns whether some seconds from
  // which that result was computed are missing from this summary, because they have expired or were
  // lost; deleting events does not have this effect. The stored result then covers more than the
  // remaining events.
  bool LacksSomeOf(const ChunkKey& hour) const;
};

// Returns the first second of the oldest hour whose events are all still within the bucket's ttl,
// and will be for 10 seconds after `now`. If `bucket` is nullopt, it returns a time after all
// epochs.
std::uint64_t FirstWholeHour(const std::optional<BucketProperties>& bucket, std::uint64_t now);

// ListPieces lists the view's stored hourly and daily results that begin in `range`.
// ListEventSeconds summarizes the manifests of `hour` in the bucket that the view reads. Both
// return any error from listing the bucket's seconds.
StatusOr<StoredPieces> ListPieces(BucketStore* store, const MaintainedView& view,
                                  const EpochRange& range, bool allow_partial);
StatusOr<ListedSeconds> ListEventSeconds(BucketStore* store, const MaintainedView& view,
                                         const ViewPiece& hour, bool allow_partial);

struct NewPiece {
  ViewPiece piece;
  std::string cell;  // it and `digest` become parts of the key
  std::uint64_t digest = 0;
  std::optional<ByteSpan> groups;  // an encoded sql::Partial of any size; nullopt: there is none
  bool has_gap = false;
};
// Stores the next version of a piece, and removes what `stored` has of it by the same commit.
// Requires: it has groups or a gap.
Status StorePiece(BucketStore* store, const MaintainedView& view, const StoredPieces& stored,
                  const NewPiece& next);

}  // namespace carillon
