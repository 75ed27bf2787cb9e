#include "server/query/run/list_reader.h"

#include <algorithm>

#include "base/time/event_time.h"
#include "server/query/counts/count_block.h"

namespace carillon {
namespace {

constexpr std::uint64_t kFirstBytes = 1 << 20;        // of values, where any rows will do
constexpr std::uint64_t kMaxBytesAtOnce = 128 << 20;  // of values
constexpr std::size_t kChunksAtOnce = 20'000;         // pages are collected up to so many
// A query for the newest rows begins with these.
constexpr std::uint64_t kFirstWindowSeconds = 32;
constexpr std::size_t kFirstChunks = 64;
// A longer window is halved if it has more chunks than were listed so far, within these bounds.
constexpr std::uint64_t kMinWindowChunks = 1'000;
constexpr std::uint64_t kMaxWindowChunks = 10'000;

// Removes and returns the chunks of `epoch` or later. Chunks are sorted by epoch.
std::vector<ChunkInfo> TakeFrom(std::uint64_t epoch, std::vector<ChunkInfo>* chunks) {
  const auto first = std::find_if(chunks->begin(), chunks->end(), [&](const ChunkInfo& chunk) {
    return chunk.key.epoch.value() >= epoch;
  });
  std::vector<ChunkInfo> taken(first, chunks->end());
  chunks->erase(first, chunks->end());
  return taken;
}

}  // namespace

StatusOr<EpochSet> ListReader::Read(const EpochRange& range) {
  const bool in_order = state_->source->order.empty();
  const bool stops_early = in_order && !state_->source->groups;
  Chunks chunks;
  for (std::optional<Epoch> from = range.first; from;) {
    ASSIGN_OR_RETURN(SecondsAnswer page, state_->ListPage({.first = *from, .limit = range.limit}));
    RETURN_IF_ERROR(AddPage(&page, &chunks));
    from = page.next_from;
    if (from && !stops_early && chunks.size() < kChunksAtOnce) continue;
    // The last minute of a page is computed with the rest of it, which the next page has.
    Chunks rest;
    if (page.next_from) rest = TakeFrom(page.next_from->value() / 60 * 60, &chunks);
    RETURN_IF_ERROR(ComputeInOrder(chunks));
    chunks = std::move(rest);
    if (in_order && state_->HasEnough()) break;
  }
  return EpochSet();
}

Status ListReader::ReadFromEnd(SecondsAnswer page, Epoch limit) {
  Chunks chunks;
  RETURN_IF_ERROR(AddPage(&page, &chunks));
  while (page.next_from) {
    ASSIGN_OR_RETURN(page, state_->ListPage({.first = *page.next_from, .limit = limit}));
    RETURN_IF_ERROR(AddPage(&page, &chunks));
  }
  std::size_t some = 0;
  for (std::uint64_t events = 0;
       some < std::min(chunks.size(), kFirstChunks) && events <= state_->source->wanted_rows();) {
    events += chunks[chunks.size() - ++some].events;
  }
  // Starts at four times the chunks read so far, because each round decodes its blocks again.
  some = std::max<std::size_t>(some, state_->answer.progress.read.chunks * 4);
  for (; !chunks.empty() && !state_->HasEnough(); some *= 8) {
    const std::size_t first = chunks.size() - std::min(some, chunks.size());
    RETURN_IF_ERROR(compute_(TakeFrom(chunks[first].key.epoch.value(), &chunks)));
    state_->ReportProgress();
  }
  return OkStatus();
}

// Takes counts from the manifests, and appends the chunks that must be read.
Status ListReader::AddPage(SecondsAnswer* page, Chunks* to_compute) {
  if (filter_) filter_(page);
  state_->NoteCompleteness(*page);
  sql::Scan scan(state_->source, state_->partial.get());
  const bool counts_only = sql::CountsOnly(*state_->source);
  for (const Second& second : page->seconds) {
    const auto begin = static_cast<std::int64_t>(second.epoch.value()) * kSecondUs;
    const bool is_whole =
        begin >= state_->source->times.first && begin + kSecondUs <= state_->source->times.limit;
    ++state_->explanation.seconds;
    state_->listed.Add(second);
    state_->explanation.chunks += second.chunks.size();
    for (const ChunkInfo& chunk : second.chunks) {
      state_->answer.progress.listed_events += chunk.events;
      if (!sql::MayCount(*state_->source, chunk.key)) {
        ++state_->explanation.skipped;
        state_->skipped.try_emplace(chunk.key.type, chunk);
        RETURN_IF_ERROR(scan.Add(chunk.key, {}));  // counts the warnings about its key
      } else if (counts_only && is_whole && !LacksCount(chunk)) {
        ++state_->explanation.counted;
        RETURN_IF_ERROR(scan.AddCount(chunk.key, chunk.events));
      } else {
        to_compute->push_back(chunk);
      }
    }
  }
  return OkStatus();
}

// Computes growing portions: the first rows may be enough. A minute is never split, because
// members cache results by the minute.
Status ListReader::ComputeInOrder(const Chunks& chunks) {
  const auto minute = [&](std::size_t i) { return chunks[i].key.epoch.value() / 60; };
  const bool in_order = state_->source->order.empty();
  std::uint64_t at_once = in_order && !state_->source->groups ? kFirstBytes : kMaxBytesAtOnce;
  for (std::size_t first = 0, limit = 0; first < chunks.size(); first = limit) {
    RETURN_IF_ERROR(state_->CheckCancelled());
    if (in_order && state_->HasEnough()) return OkStatus();
    std::uint64_t bytes = 0;
    while (limit < chunks.size() && (bytes < at_once || minute(limit) == minute(limit - 1))) {
      bytes += chunks[limit++].value_bytes;
    }
    RETURN_IF_ERROR(compute_({chunks.begin() + static_cast<std::ptrdiff_t>(first),
                              chunks.begin() + static_cast<std::ptrdiff_t>(limit)}));
    state_->ReportProgress();
    at_once = std::min(at_once * 4, kMaxBytesAtOnce);
  }
  return OkStatus();
}

StatusOr<EpochSet> NewestReader::Read(const EpochRange& range) {
  EpochRange left = range;
  RETURN_IF_ERROR(ReadWindows(&left));
  if (left.first >= left.limit || state_->HasEnough()) return EpochSet();
  // An hour that is read in part must be listed to its start. For an hour that is over, and so has
  // a stamp as a rule, it costs less to begin again.
  if (left.limit.value() <= state_->now / kHourSeconds * kHourSeconds) {
    state_->ClearPartial();
    state_->answer.progress = {};
    state_->unreadable_chunks = 0;
    left = range;
  }
  EpochSet unanswered;
  unanswered.Add(left);
  return unanswered;
}

// Windows grow while they have few chunks. A window with many is halved until its last seconds are
// found. Leaves the unread seconds in `left`.
Status NewestReader::ReadWindows(EpochRange* left) {
  const EpochRange all = *left;
  const std::uint64_t now = state_->now;
  std::uint64_t limit = all.limit.value();
  std::uint64_t size = kFirstWindowSeconds;
  std::uint64_t crowded_from = kMaxEpoch;  // many chunks lie between it and `limit`
  while (limit > all.first.value() && !state_->HasEnough() &&
         state_->explanation.chunks < max_chunks_) {
    RETURN_IF_ERROR(state_->CheckCancelled());
    const std::uint64_t end = std::min(limit, now);
    if (crowded_from < end) size = std::max((end - crowded_from) / 2, kFirstWindowSeconds);
    const EpochRange window =
        EpochsFrom(std::max(end - std::min(end, size), all.first.value()), limit);
    const std::uint64_t listed = state_->explanation.chunks;
    const std::uint64_t most = std::clamp(listed, kMinWindowChunks, kMaxWindowChunks);
    const bool may_halve = size > kFirstWindowSeconds;
    ASSIGN_OR_RETURN(SecondsAnswer page,
                     state_->ListPage(window, may_halve ? static_cast<std::uint32_t>(most) : 0));
    if (page.next_from && may_halve) {
      crowded_from = window.first.value();
      size = kFirstWindowSeconds;  // if the window has only seconds to come
      continue;
    }
    RETURN_IF_ERROR(lists_->ReadFromEnd(std::move(page), window.limit));
    limit = window.first.value();
    left->limit = window.first;
    // What is rare in the first chunks of a past hour is found sooner by the hour's filters.
    const bool has_no_match = state_->explanation.chunks > 0 && state_->partial->rows() == 0;
    if (max_chunks_ != UINT64_MAX && has_no_match && limit <= now / kHourSeconds * kHourSeconds)
      break;
    if (state_->explanation.chunks - listed < most / 4) {
      size *= 4;
    } else {
      crowded_from = kMaxEpoch;
    }
  }
  return OkStatus();
}

}  // namespace carillon
