#include "server/query/view_pieces.h"

#include <algorithm>

#include "base/coding.h"
#include "base/hash.h"
#include "base/second_digest.h"

namespace carillon {
namespace {

constexpr char kCell[] = "view";
constexpr int kDigestBits = 40;
constexpr std::uint64_t kDigestMask = (std::uint64_t{1} << kDigestBits) - 1;

}  // namespace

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
  return key.type == kDayType;
}

std::uint64_t VersionOf(const ChunkKey& key) {
  return key.number >> kDigestBits;
}

bool IsMadeFrom(const ChunkKey& key, std::uint64_t digest) {
  return (key.number & kDigestMask) == (digest & kDigestMask);
}

StoredPieces::StoredPieces(std::uint64_t of_sql)
    : of_sql_(of_sql), subtype_(KeyOf({}, 0, 0, of_sql).subtype) {}

// Groups without a subtype were stored before there was one.
bool StoredPieces::IsForeign(const ChunkKey& key) const {
  return !key.subtype.empty() && key.subtype != subtype_;
}

void StoredPieces::Add(Second second) {
  for (ChunkInfo& chunk : second.chunks) {
    const bool is_day = IsDay(chunk.key);
    if (IsForeign(chunk.key) || (!is_day && chunk.key.type != kHourType)) continue;
    std::vector<ChunkInfo>& versions =
        pieces_[{second.epoch.value(), is_day ? ViewPiece::kDay : ViewPiece::kHour}];
    const auto later = std::find_if(versions.begin(), versions.end(), [&](const ChunkInfo& one) {
      return one.key.number > chunk.key.number;
    });
    versions.insert(later, std::move(chunk));
  }
}

const std::vector<ChunkInfo>& StoredPieces::Of(const ViewPiece& piece) const {
  static const std::vector<ChunkInfo> kNone;
  const auto found = pieces_.find({piece.start, piece.seconds});
  return found == pieces_.end() ? kNone : found->second;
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
  std::uint64_t digest = of_sql_;
  std::string text;
  for (std::uint64_t start = day.start; start < day.end(); start += ViewPiece::kHour) {
    const std::vector<ChunkInfo>& hour = Of({.start = start});
    if (hour.empty()) return std::nullopt;
    text.assign(fmt::format_int(digest).c_str()).append(" ").append(ToString(hour.back().key));
    digest = Hash64(text);
  }
  return digest;
}

StoredPieces::Cover StoredPieces::CoverOf(const EpochRange& range) const {
  Cover cover;
  const std::uint64_t limit = range.limit.value();
  std::uint64_t at = range.first.value();
  while (at < limit) {
    const ViewPiece day{.start = at / ViewPiece::kDay * ViewPiece::kDay,
                        .seconds = ViewPiece::kDay};
    const ViewPiece hour{.start = at / ViewPiece::kHour * ViewPiece::kHour};
    const bool is_whole_day = day.start == at && day.end() <= limit && !Of(day).empty();
    const auto of_hours = is_whole_day ? DigestOfHours(day) : std::nullopt;
    const bool is_right = of_hours && IsMadeFrom(Of(day).back().key, *of_hours);
    const ViewPiece& piece = is_right ? day : hour;
    if (!Of(piece).empty()) {
      cover.kept.push_back(Of(piece).back());
    } else if (!cover.missing.empty() && cover.missing.back().limit.value() == at) {
      cover.missing.back().limit = Epoch(std::min(piece.end(), limit));
    } else {
      cover.missing.push_back({.first = Epoch(at), .limit = Epoch(std::min(piece.end(), limit))});
    }
    at = piece.end();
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

std::uint64_t LookAgainAfter(std::uint64_t age) {
  constexpr std::uint64_t kMinute = 60;
  if (age < ViewPiece::kHour) return kMinute;
  return age < ViewPiece::kDay ? 5 * kMinute : ViewPiece::kHour;
}

}  // namespace carillon
