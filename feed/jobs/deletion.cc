#include "feed/jobs/deletion.h"

#include <algorithm>
#include <vector>

#include "base/model/event_name.h"
#include "base/model/expiry.h"
#include "feed/dictionaries.h"
#include "query/events/event_filter.h"
#include "query/parser/stored_sql.h"

namespace carillon {
namespace {

constexpr std::uint64_t kMaxPieceBytes = 16u << 20;

void AppendPieces(Second second, std::deque<Second>* pieces) {
  std::uint64_t bytes = kMaxPieceBytes;
  for (ChunkInfo& chunk : second.chunks) {
    if (bytes >= kMaxPieceBytes || pieces->back().chunks.size() >= ChunkRewrite::kMaxChunks) {
      pieces->push_back({.epoch = second.epoch, .dc = second.dc, .chunks = {}});
      bytes = 0;
    }
    bytes += chunk.value_bytes;
    pieces->back().chunks.push_back(std::move(chunk));
  }
}

std::string RemainingConditionOf(const DeletionRequest& request) {
  return fmt::format("({}\n) IS NOT TRUE", request.where.value_or("true"));
}

// The names that a list must ask for, to get all that MatchesFilter takes. nullopt: any name.
std::optional<std::string> NamesToList(const DeletionRequest& request,
                                       const std::optional<std::string>& names) {
  const bool may_be_former = request.is_old() && names && names->contains('_');
  return may_be_former ? std::nullopt : names;
}

}  // namespace

bool MatchesFilter(const DeletionRequest& request, const ChunkKey& chunk) {
  const auto has = [&](const std::optional<std::string>& names, const std::string& name) {
    return !names || IsInNameList(name, *names) ||
           (request.is_old() && IsEncodedName(name) && IsInNameList(FormerName(name), *names));
  };
  const DeletionFilter& filter = request.filter;
  return (!filter.dc || *filter.dc == chunk.dc) && (!filter.cell || *filter.cell == chunk.cell) &&
         has(filter.type, chunk.type) && has(filter.subtype, chunk.subtype);
}

Status CheckKeepsMeaning(const DeletionRequest& request, std::string_view job) {
  if (!request.is_old() || !request.where) return OkStatus();
  // With its mark, only sql::kVersion4Comment says that the condition had the old rules.
  const std::string_view feature =
      sql::ChangedFeatureOf(sql::SqlToStore(RemainingConditionOf(request)));
  if (feature.empty()) return OkStatus();
  return FailedPrecondition(
      "the condition of deletion {0} has {1}, whose meaning changed in Carillon 0.10.0: repeat the "
      "deletion with the same range and filters (carillon job show {0}), write its --where in "
      "today's SQL, and end that with {2}",
      job, feature, RepeatCommentOf(job));
}

std::string RepeatCommentOf(std::string_view job) {
  return fmt::format("/* repeats {} */", job);
}

StatusOr<std::unique_ptr<EventFilter>> RemainingEventsOf(const DeletionRequest& request) {
  ASSIGN_OR_RETURN(std::unique_ptr<EventFilter> remaining,
                   EventFilter::Make(RemainingConditionOf(request), request.now));
  if (request.version < kDeletionVersion) {
    using enum sql::QuotedNumbers;
    remaining->ReadQuotedNumbersBy(request.is_old() ? kNone : kAnySpelling);
  }
  return remaining;
}

std::string DeletedConditionOf(const DeletionRequest& request) {
  return fmt::format("({}) IS NOT TRUE", RemainingConditionOf(request));
}

DictionaryFilter DictionariesOfDeletion(const DeletionRequest& request) {
  return {.bucket = request.bucket,
          .dc = request.filter.dc.value_or(""),
          .cell = request.filter.cell.value_or(""),
          .type = NamesToList(request, request.filter.type).value_or("")};
}

StatusOr<SecondsAnswer> ListForDeletion(BucketStore* store, const DeletionRequest& request,
                                        Epoch from) {
  const DeletionFilter& filter = request.filter;
  ASSIGN_OR_RETURN(
      SecondsAnswer page,
      ListAndConfirm(store, request.bucket, {.first = from, .limit = request.range.limit},
                     {.dc = filter.dc.value_or(""),
                      .type = NamesToList(request, filter.type).value_or(""),
                      .subtype = NamesToList(request, filter.subtype),
                      .with_hidden = true,
                      // A lost chunk can be removed whole, so that no refill brings it back.
                      .lost = request.where ? LostChunks::kSeparated : LostChunks::kListed}));
  // The list may have more: it ignores the cell, and NamesToList may ask for any name.
  for (Second& second : page.seconds) {
    std::erase_if(second.chunks,
                  [&](const ChunkInfo& chunk) { return !MatchesFilter(request, chunk.key); });
  }
  std::erase_if(page.seconds, [](const Second& second) { return second.chunks.empty(); });
  if (page.next_from && *page.next_from >= request.range.limit) page.next_from.reset();
  return page;
}

Deletion::Deletion(BucketStore* store, DeletionRequest request, DeletionMutations mutations)
    : store_(store),
      request_(std::move(request)),
      mutations_(mutations),
      opener_(store),
      next_page_(request_.range.first) {}

Deletion::~Deletion() = default;

Status Deletion::ListPage() {
  if (request_.where && remaining_ == nullptr) {
    ASSIGN_OR_RETURN(remaining_, RemainingEventsOf(request_));
  }
  ASSIGN_OR_RETURN(SecondsAnswer page, ListForDeletion(store_, request_, *next_page_));
  next_page_ = page.next_from;
  for (Second& second : page.seconds) {
    if (only_seconds_ && !only_seconds_->contains(second.epoch)) continue;
    if (request_.where) {
      AppendPieces(std::move(second), &pieces_);
    } else {
      pieces_.push_back(std::move(second));
    }
  }
  return OkStatus();
}

Status Deletion::PlanRewrite(std::uint32_t max_chunk_bytes) {
  const std::vector<ChunkInfo>& chunks = pieces_.front().chunks;
  ChunkRewrite rewrite(
      &opener_, request_.bucket,
      [this](const ChunkKey& key, ByteSpan lines) { return remaining_->Choose(key, lines); },
      max_chunk_bytes, mutations_);
  const std::unique_ptr<ValueStream> values = store_->GetChunks(request_.bucket, chunks);
  for (const ChunkInfo& chunk : chunks) {
    const StatusOr<SharedBytes> value = values->Next();
    if (SaysExpired(value.status())) continue;
    if (value.status().code() != StatusCode::kNotFound) RETURN_IF_ERROR(value.status());
    RETURN_IF_ERROR(value.ok() ? rewrite.Add(chunk, value->view()) : rewrite.Add(chunk));
  }
  rewrite_.emplace(std::move(rewrite));
  return OkStatus();
}

Status Deletion::RemovePieces(bool is_closed) {
  constexpr std::size_t kMaxSeconds = 32;
  std::vector<Second> seconds;
  for (std::size_t chunks = 0; seconds.size() < std::min(pieces_.size(), kMaxSeconds) &&
                               chunks < ChunkRewrite::kMaxChunks;) {
    chunks += seconds.emplace_back(pieces_[seconds.size()]).chunks.size();
  }
  ASSIGN_OR_RETURN(const DeletedCounts counts,
                   RemoveWholeChunks(store_, request_.bucket, seconds, is_closed, mutations_));
  counts_ += counts;
  pieces_.erase(pieces_.begin(), pieces_.begin() + std::ssize(seconds));
  return OkStatus();
}

Status Deletion::Advance() {
  const std::optional<BucketProperties> bucket = store_->FindBucket(request_.bucket);
  if (!bucket) return NotFound("no bucket '{}'", request_.bucket);
  const bool is_closed = bucket->max_chunk_bytes == 0;
  if (is_closed && request_.where) {
    return FailedPrecondition("bucket {} is being removed", request_.bucket);
  }
  if (pieces_.empty()) return next_page_ ? ListPage() : OkStatus();
  if (!request_.where) return RemovePieces(is_closed);
  if (!rewrite_) RETURN_IF_ERROR(PlanRewrite(bucket->max_chunk_bytes));
  RETURN_IF_ERROR(rewrite_->Run());
  DeletedCounts counts = rewrite_->counts();
  const Epoch epoch = pieces_.front().epoch;
  counts.seconds = counts.chunks > 0 && std::exchange(counted_, epoch) != epoch ? 1 : 0;
  counts_ += counts;
  rewrite_.reset();
  pieces_.pop_front();
  return OkStatus();
}

StatusOr<bool> Deletion::Step() {
  const Status status = Advance();
  // The second has expired since the list. A new list leaves it out.
  if (status.code() == StatusCode::kOutOfRange && !pieces_.empty()) {
    next_page_ = pieces_.front().epoch;
    pieces_.clear();
    rewrite_.reset();
  }
  RETURN_IF_ERROR(status);
  return pieces_.empty() && !next_page_;
}

bool IsFinalJobError(const Status& status) {
  const StatusCode code = status.code();
  return code == StatusCode::kInvalidArgument || code == StatusCode::kNotFound ||
         code == StatusCode::kFailedPrecondition || code == StatusCode::kDataLoss;
}

}  // namespace carillon
