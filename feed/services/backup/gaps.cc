#include "feed/services/backup/gaps.h"

#include <algorithm>
#include <ranges>

#include "base/coding.h"
#include "feed/services/backup/envelope.h"

namespace carillon::backup {
namespace {

constexpr std::string_view kGapsMagic = "CRLNGAP1";

Bytes EncodeGaps(const SavedGaps& gaps) {
  Bytes out;
  PutVarint(&out, gaps.passed_at.value());
  for (const EpochSet* const set : {&gaps.missed, &gaps.lost}) {
    const std::vector<EpochRange> ranges = set->ranges();
    PutVarint(&out, ranges.size());
    for (const EpochRange& range : ranges) {
      PutVarint(&out, range.first.value());
      PutVarint(&out, range.limit.value());
    }
  }
  return Wrap(kGapsMagic, out);
}

StatusOr<SavedGaps> DecodeGaps(ByteSpan file) {
  ASSIGN_OR_RETURN(const ByteSpan content, Unwrap(kGapsMagic, file));
  Decoder decoder(content);
  const auto take_second = [&decoder] { return Epoch(std::min(decoder.Varint(), kMaxEpoch)); };
  SavedGaps gaps{.passed_at = take_second()};
  for (EpochSet* const set : {&gaps.missed, &gaps.lost}) {
    for (std::uint64_t left = decoder.Varint(); left > 0 && !decoder.failed(); --left) {
      set->Add({.first = take_second(), .limit = take_second()});
    }
  }
  if (!decoder.Done()) return DataLoss("the list of gaps is malformed");
  return gaps;
}

}  // namespace

void SavedGaps::Follow(const BucketEdges& edges, Epoch now, bool is_complete) {
  EpochSet open;
  for (const BucketLoss& loss : edges.LossesIn(kEveryEpoch)) {
    if (loss.cause == LossCause::kEarlyRemoval) continue;
    open.Add({.first = std::max(loss.seconds.first, edges.shown),
              .limit = loss.IsDated() ? loss.seconds.limit : Epoch(now.value() + 1)});
  }
  if (is_complete) {
    // A raise of the ttl has shown these seconds again.
    missed.Erase({.first = std::max(edges.whole, edges.shown), .limit = kEveryEpoch.limit});
    // The cluster drops an open loss only when all its seconds have expired.
    for (const EpochRange& range : lost.ranges()) {
      if (range.limit > edges.shown && !open.Overlaps(range)) lost.Erase(range);
    }
  }
  lost.Add(open);
}

bool SavedGaps::Outdates(const SavedGaps& stored, std::uint64_t ttl_seconds,
                         bool has_stored) const {
  constexpr std::uint64_t kSharesOfTtl = 8;
  constexpr std::uint64_t kPrecisionOfRuns = 600;
  if (missed != stored.missed || lost != stored.lost) return true;
  if (ttl_seconds == 0) return false;
  const std::uint64_t share = ttl_seconds / kSharesOfTtl;
  return passed_at.value() >
         stored.passed_at.value() + (has_stored ? share : std::min(share, kPrecisionOfRuns));
}

SavedGaps SavedGaps::RebasedOn(const SavedGaps& stored, SavedGaps newest) const {
  const auto without = [](EpochSet all, const EpochSet& part) {
    for (const EpochRange& range : part.ranges()) all.Erase(range);
    return all;
  };
  for (EpochSet SavedGaps::*const set : {&SavedGaps::missed, &SavedGaps::lost}) {
    newest.*set = without(newest.*set, without(stored.*set, this->*set));
    (newest.*set).Add(without(this->*set, stored.*set));
  }
  newest.passed_at = std::max(newest.passed_at, passed_at);
  return newest;
}

void SavedGaps::Erase(const EpochRange& range) {
  missed.Erase(range);
  lost.Erase(range);
}

std::vector<std::string> SavedGaps::Describe(const std::string& bucket,
                                             const EpochRange& range) const {
  std::vector<std::string> sentences;
  const auto describe = [&](const EpochSet& set, std::string_view cause) {
    for (const EpochRange& gap : set.ranges()) {
      if (std::max(gap.first, range.first) >= std::min(gap.limit, range.limit)) continue;
      sentences.push_back(fmt::format("the backup may lack events of bucket {} from {} to {}: {}",
                                      bucket, TimeText(gap.first.value()),
                                      TimeText(gap.limit.value()), cause));
    }
  };
  describe(missed, "they were gone before a run saved them");
  describe(lost, "the cluster had an open loss there");
  return sentences;
}

std::string GapsName(const BucketLife& bucket, const FileId& id) {
  return DirectoryOf(kPassesRoot, bucket) + ToString(id);
}

StatusOr<FoundGaps> ReadGaps(Repository* repository, const BucketLife& bucket) {
  constexpr int kMaxLists = 5;
  for (int lists = 0; lists < kMaxLists; ++lists) {
    FoundGaps found;
    RETURN_IF_ERROR(repository->ForEachFile(
        DirectoryOf(kPassesRoot, bucket),
        [&](const ParsedName& name, std::uint64_t /*bytes*/) { found.files.push_back(name.id); }));
    std::ranges::sort(found.files);
    bool is_pruned = false;  // since the list, so a newer file exists
    for (const FileId& id : found.files | std::views::reverse) {
      const std::string name = GapsName(bucket, id);
      ASSIGN_OR_RETURN(const std::optional<Bytes> file, repository->Get(name));
      is_pruned = !file;
      if (is_pruned) break;
      const StatusOr<SavedGaps> gaps = DecodeGaps(*file);
      if (gaps.status().code() == StatusCode::kDataLoss) {
        found.damage[id] = {name, fmt::format("damaged: {}", Message(gaps.status()))};
        continue;
      }
      RETURN_IF_ERROR(Annotate(gaps.status(), name));
      found.gaps = *gaps;
      break;
    }
    if (!is_pruned) return found;
  }
  return Unavailable("{} lists a file in {} that cannot be read", repository->place(),
                     DirectoryOf(kPassesRoot, bucket));
}

Status WriteGaps(Repository* repository, const BucketLife& bucket, const FoundGaps& found,
                 const SavedGaps& gaps) {
  const FileId id = repository->NewId(found.files.empty() ? FileId() : found.files.back());
  return repository->Create(GapsName(bucket, id), FileContent(EncodeGaps(gaps)));
}

}  // namespace carillon::backup
