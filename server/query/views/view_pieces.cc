#include "server/query/views/view_pieces.h"

#include <algorithm>

#include "base/chunk/chunk_codec.h"
#include "base/coding.h"
#include "base/hash.h"
#include "base/model/second_digest.h"
#include "server/query/views/piece_slices.h"

namespace carillon {
namespace {

constexpr char kCell[] = "view";
constexpr int kDigestBits = 40;
constexpr std::uint64_t kDigestMask = (std::uint64_t{1} << kDigestBits) - 1;

}  // namespace

ViewPiece DayOfPiece(std::uint64_t epoch) {
  return {.start = epoch / kDaySeconds * kDaySeconds, .seconds = kDaySeconds};
}

ChunkKey KeyOf(const ViewPiece& piece, std::uint64_t version, std::uint64_t digest,
               std::uint64_t of_sql) {
  return {.epoch = Epoch(piece.start),
          .dc = "1",
          .cell = kCell,
          .type = std::string(piece.seconds == ViewPiece::kDay ? kDayType : kHourType),
          .subtype = of_sql == 0 ? "" : fmt::format("{:016x}", of_sql),
          .number = version << kDigestBits | (digest & kDigestMask)};
}

bool IsDay(const ChunkKey& key) {
  return WithoutTypeSuffix(key.type) == kDayType;
}

std::uint64_t VersionOf(const ChunkKey& key) {
  return key.number >> kDigestBits;
}

bool IsMadeFrom(const ChunkKey& key, std::uint64_t digest) {
  return (key.number & kDigestMask) == (digest & kDigestMask);
}

StoredPieces::StoredPieces(std::uint64_t of_sql)
    : of_sql_(of_sql), subtype_(KeyOf({}, 0, 0, of_sql).subtype) {}

void StoredPieces::Add(const Second& second) {
  const auto is_listed = [&](const ChunkKey& key) {
    return std::ranges::contains(second.chunks, key, &ChunkInfo::key);
  };
  for (const ChunkInfo& chunk : second.chunks) {
    if (!IsTypeOfViewRows(chunk.key.type)) continue;
    const bool is_day = IsDay(chunk.key);
    const std::vector<ChunkKey> slices = SlicesOf(chunk.key);
    // Groups without a subtype were stored before there was one.
    if ((!chunk.key.subtype.empty() && chunk.key.subtype != subtype_) ||
        !std::ranges::all_of(slices, is_listed)) {
      foreign_.push_back(chunk.key);
      continue;
    }
    if (chunk.key.type == kGapType) gaps_.emplace(second.epoch.value(), chunk.key);
    if (chunk.key.type == kGapType || chunk.key != slices.front()) continue;
    std::vector<ChunkInfo>& versions =
        pieces_[{second.epoch.value(), is_day ? ViewPiece::kDay : ViewPiece::kHour}];
    const auto later = std::find_if(versions.begin(), versions.end(), [&](const ChunkInfo& one) {
      return one.key.number > chunk.key.number;
    });
    versions.insert(later, chunk);
  }
}

const std::vector<ChunkInfo>& StoredPieces::Of(const ViewPiece& piece) const {
  static const std::vector<ChunkInfo> kNone;
  const auto found = pieces_.find({piece.start, piece.seconds});
  return found == pieces_.end() ? kNone : found->second;
}

std::vector<ViewPiece> StoredPieces::pieces() const {
  std::vector<ViewPiece> all;
  for (const auto& [piece, versions] : pieces_) all.push_back({piece.first, piece.second});
  return all;
}

std::vector<ChunkKey> StoredPieces::Replaced(const ViewPiece& piece) const {
  std::vector<ChunkKey> keys;
  for (const ChunkKey& key : foreign_) {
    const bool is_day = piece.seconds == ViewPiece::kDay;
    if (key.epoch.value() == piece.start && IsDay(key) == is_day) keys.push_back(key);
  }
  for (const ChunkInfo& version : Of(piece)) keys.append_range(SlicesOf(version.key));
  if (HasGap(piece)) {
    const auto [first, limit] = gaps_.equal_range(piece.start);
    for (auto gap = first; gap != limit; ++gap) keys.push_back(gap->second);
  }
  return keys;
}

bool StoredPieces::IsRight(const ViewPiece& piece, std::uint64_t digest) const {
  if (Of(piece).size() != 1 || !IsMadeFrom(Of(piece)[0].key, digest)) return false;
  return Replaced(piece).size() == SlicesOf(Of(piece)[0].key).size() + (HasGap(piece) ? 1 : 0);
}

std::vector<ChunkInfo> StoredPieces::HoursOf(const ViewPiece& day) const {
  std::vector<ChunkInfo> hours;
  for (std::uint64_t start = day.start; start < day.end(); start += ViewPiece::kHour) {
    const std::vector<ChunkInfo>& hour = Of({.start = start});
    if (!hour.empty()) hours.push_back(hour.back());
  }
  return hours;
}

std::optional<std::uint64_t> StoredPieces::DigestOfHours(const ViewPiece& day) const {
  std::optional<std::uint64_t> digest;
  std::string text;
  for (std::uint64_t start = day.start; start < day.end(); start += ViewPiece::kHour) {
    const std::vector<ChunkInfo>& hour = Of({.start = start});
    if (hour.empty()) continue;
    text.assign(fmt::format_int(digest.value_or(of_sql_)).c_str())
        .append(" ")
        .append(ToString(hour.back().key));
    digest = Hash64(text);
  }
  return digest;
}

StoredPieces::Cover StoredPieces::CoverOf(const EpochRange& range) const {
  Cover cover;
  const std::uint64_t limit = range.limit.value();
  std::uint64_t covered = 0;  // by a day: its hours with a piece
  for (std::uint64_t at = range.first.value(); at < limit;) {
    const ViewPiece day{.start = at, .seconds = ViewPiece::kDay};
    if (at % ViewPiece::kDay == 0 && day.end() <= limit && !Of(day).empty()) {
      const std::optional<std::uint64_t> of_hours = DigestOfHours(day);
      if (of_hours && IsMadeFrom(Of(day).back().key, *of_hours)) {
        cover.kept.push_back(Of(day).back());
        covered = day.end();
      }
    }
    const ViewPiece hour{.start = at / ViewPiece::kHour * ViewPiece::kHour};
    const Epoch end(std::min(hour.end(), limit));
    if (!Of(hour).empty()) {
      if (at >= covered) cover.kept.push_back(Of(hour).back());
    } else if (!cover.missing.empty() && cover.missing.back().limit.value() == at) {
      cover.missing.back().limit = end;
    } else {
      cover.missing.push_back({.first = Epoch(at), .limit = end});
    }
    at = hour.end();
  }
  return cover;
}

void ListedSeconds::Add(const Second& second) {
  digest = DigestWith(digest, second);
  if (count++ == 0) first = second.epoch.value();
}

std::string ListedSeconds::Cell() const {
  return count == 0 ? kCell : fmt::format("{}-{}-{}", kCell, first % ViewPiece::kHour, count);
}

bool ListedSeconds::LacksSomeOf(const ChunkKey& hour) const {
  const std::string_view cell = hour.cell;
  const std::size_t one = cell.find('-');
  const std::size_t two = cell.rfind('-');
  if (one == two) return false;
  const auto its_first = ParseDecimal("cell", cell.substr(one + 1, two - one - 1), kMaxEpoch);
  const auto its_count = ParseDecimal("cell", cell.substr(two + 1), kMaxEpoch);
  return its_first.ok() && its_count.ok() &&
         (count < *its_count || first > hour.epoch.value() + *its_first);
}

std::uint64_t FirstWholeHour(const std::optional<BucketProperties>& bucket, std::uint64_t now) {
  constexpr std::uint64_t kMargin = 10;
  if (!bucket) return kMaxEpoch;
  const Epoch first = EdgesOf({.ttl_seconds = bucket->ttl_seconds}, now).ShownFor(kMargin);
  return (first.value() + kHourSeconds - 1) / kHourSeconds * kHourSeconds;
}

StatusOr<StoredPieces> ListPieces(BucketStore* store, const MaintainedView& view,
                                  const EpochRange& range, bool allow_partial) {
  StoredPieces pieces(Hash64(view.sql));
  RETURN_IF_ERROR(ForEachPage(store, view.name, range,
                              {.takes_partial = true, .allow_partial = allow_partial},
                              [&](SecondsAnswer& page) {
                                pieces.partial = pieces.partial || page.partial;
                                for (const Second& second : page.seconds) pieces.Add(second);
                                return OkStatus();
                              }));
  return pieces;
}

StatusOr<ListedSeconds> ListEventSeconds(BucketStore* store, const MaintainedView& view,
                                         const ViewPiece& hour, bool allow_partial) {
  ListedSeconds listed;
  RETURN_IF_ERROR(ForEachPage(store, view.bucket, hour.range(),
                              {.takes_partial = true, .allow_partial = allow_partial},
                              [&](const SecondsAnswer& page) {
                                listed.partial = listed.partial || page.partial;
                                for (const Second& second : page.seconds) listed.Add(second);
                                return OkStatus();
                              }));
  return listed;
}

Status StorePiece(BucketStore* store, const MaintainedView& view, const StoredPieces& stored,
                  const NewPiece& next) {
  constexpr int kMaxTries = 20;  // numbers that others began to store, and did not commit
  const std::optional<BucketProperties> bucket = store->FindBucket(view.name);
  if (!bucket) return NotFound("no bucket '{}'", view.name);
  ChunkKey key = KeyOf(next.piece, 0, next.digest, Hash64(view.sql));
  key.cell = next.cell;
  std::vector<ChunkToWrite> chunks;
  if (next.groups) chunks = CutIntoSlices(key, *next.groups, bucket->max_chunk_bytes);
  if (next.has_gap) {
    key.type = kGapType;
    chunks.push_back(MakeChunkToWrite(key, SharedBytes(EncodeChunkValue("")), 0, 0));
  }
  const std::vector<ChunkKey> replaced = stored.Replaced(next.piece);
  std::uint64_t version = 0;
  for (const ChunkKey& old : replaced) version = std::max(version, VersionOf(old));
  const auto store_version = [&]() -> Status {
    Commit commit{.bucket = view.name, .epoch = key.epoch, .dc = key.dc};
    for (ChunkToWrite& chunk : chunks) {
      chunk.info.key.number = KeyOf(next.piece, version, next.digest).number;
      RETURN_IF_ERROR(store->PutChunk(view.name, chunk.info.key, Bytes(chunk.value.view())));
      commit.chunks.push_back(chunk.info);
    }
    for (const ChunkKey& old : replaced) commit.chunks.push_back(RemovalLine(old));
    return store->CommitSecond(std::move(commit));
  };
  Status status;
  for (int tries = 0; tries < kMaxTries; ++tries) {
    ++version;
    status = store_version();
    if (status.code() != StatusCode::kAlreadyExists) break;
  }
  return status;
}

}  // namespace carillon
