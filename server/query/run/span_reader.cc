#include "server/query/run/span_reader.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/hash.h"
#include "server/query/run/list_reader.h"

namespace carillon {

StatusOr<EpochSet> SpanReader::Read(const EpochRange& range) {
  const std::string& bucket = state_->source->bucket;
  eligible_ = {.first = std::max(eligible_.first, range.first),
               .limit = std::min(eligible_.limit, range.limit)};
  ChunkOwners::Shares ring;
  HourTokenCache::KnownSpans known;
  if (eligible_.first < eligible_.limit) {
    ring = shares_->owners().SharesOf(bucket);
    known = cache_->FindSpans(bucket, ring, eligible_);
  }
  EpochSet to_list;
  to_list.Add(range);
  RETURN_IF_ERROR(ComputeKnown(known.spans, &to_list));
  ListReader lists(state_, std::bind_front(&ShareRunner::ComputeChunks, shares_),
                   std::bind_front(&SpanReader::NotePage, this));
  if (may_stop_early_) {
    RETURN_IF_ERROR(NewestReader(state_, &lists).Read(range).status());
    to_list.Erase({.first = Epoch(), .limit = first_listed_});
  } else {
    for (const EpochRange& one : to_list.ranges()) RETURN_IF_ERROR(lists.Read(one).status());
  }
  if (known.watch == nullptr) return EpochSet();
  KeepWholeSpans(to_list);
  const bool agrees = AgreesWith(known.spans);
  if (is_certain_) cache_->KeepSpans(bucket, ring, std::move(listed_), *known.watch);
  if (agrees) return EpochSet();
  if (!is_certain_) cache_->Forget(bucket);
  state_->met_removal = true;
  return Unavailable("the events changed while the query read them");
}

// Erases from `to_list` the spans that all their primaries have computed.
Status SpanReader::ComputeKnown(const Spans& known, EpochSet* to_list) {
  std::map<std::size_t, SpanDigests> asked;
  for (const auto& [span, digests] : known) {
    for (const auto& [member, digest] : digests) asked[member].emplace(span, digest);
  }
  if (asked.empty()) return OkStatus();
  ASSIGN_OR_RETURN(computed_, shares_->ComputeSpans(asked));
  if (computed_.empty()) return OkStatus();
  may_stop_early_ = false;  // computed rows may be older than listed ones
  for (const auto& one : known) {
    const auto is_computed = [&](const auto& of) { return HasComputed(of.first, one.first); };
    if (!std::ranges::all_of(one.second, is_computed)) continue;
    to_list->Erase(EpochsFrom(one.first, one.first + kSpanSeconds));
    state_->explanation.unlisted_seconds += kSpanSeconds;
  }
  return OkStatus();
}

// Adds the page to listed_, and removes from it the chunks that are computed already.
void SpanReader::NotePage(SecondsAnswer* page) {
  is_certain_ = is_certain_ && !page->partial && page->unconfirmed.empty();
  for (Second& second : page->seconds) {
    first_listed_ = std::min(first_listed_, second.epoch);
    if (second.epoch < eligible_.first || second.epoch >= eligible_.limit) continue;
    const std::uint64_t span = SpanOfEpoch(second.epoch.value());
    std::map<std::size_t, Digest>& digests = listed_[span];
    std::erase_if(second.chunks, [&](const ChunkInfo& chunk) {
      const std::size_t member = shares_->owners().PrimaryOf(state_->source->bucket, chunk.key);
      digests[member].Add(DigestOfChunk(Hash64(ToString(chunk.key)), chunk.value_crc));
      return HasComputed(member, span);
    });
  }
}

// Leaves in listed_ exactly the eligible spans within `seconds`, also those without chunks.
void SpanReader::KeepWholeSpans(const EpochSet& seconds) {
  Spans whole;
  for (const EpochRange& range : seconds.ranges()) {
    const std::uint64_t first = std::max(range.first, eligible_.first).value();
    const std::uint64_t limit = std::min(range.limit, eligible_.limit).value();
    for (std::uint64_t span = SpanOfEpoch(first + kSpanSeconds - 1); span + kSpanSeconds <= limit;
         span += kSpanSeconds) {
      whole[span] = std::move(listed_[span]);
    }
  }
  listed_ = std::move(whole);
}

// A deletion moves the events that stay to new chunks, which can have another primary. So the
// shares of one span must come from the same moment.
bool SpanReader::AgreesWith(const Spans& known) const {
  for (const auto& [member, spans] : computed_) {
    for (const std::uint64_t span : spans) {
      const auto listed = listed_.find(span);
      if (listed == listed_.end()) continue;
      const auto digest = listed->second.find(member);
      if (digest == listed->second.end() || digest->second != known.at(span).at(member))
        return false;
    }
  }
  return true;
}

bool SpanReader::HasComputed(std::size_t member, std::uint64_t span) const {
  const auto spans = computed_.find(member);
  return spans != computed_.end() && spans->second.contains(span);
}

}  // namespace carillon
