#include "feed/services/copy/repeat_commits.h"

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>

#include "base/model/event_origin.h"
#include "base/model/removed_chunk.h"
#include "base/reason.h"
#include "feed/services/copy/difference.h"

namespace carillon {
namespace {

// Whether `earlier` removes a predecessor of the chunk that `later` adds or removes.
bool RemovesPredecessor(const ChunkInfo& earlier, const ChunkInfo& later) {
  return IsRemoval(earlier.key) && earlier.key != later.key &&
         IsRemainderOf(RemovedBy(later.key), RemovedBy(earlier.key));
}

// Moves the lines for which `is_taken(line, other)` holds with any line of `commit` into a commit
// of their own.
template <typename Predicate>
Commit TakeLines(Commit* commit, const Predicate& is_taken) {
  Commit taken{.bucket = commit->bucket, .epoch = commit->epoch, .dc = commit->dc};
  const std::vector<ChunkInfo> lines = std::exchange(commit->chunks, {});
  for (const ChunkInfo& line : lines) {
    const bool moves =
        std::ranges::any_of(lines, [&](const ChunkInfo& other) { return is_taken(line, other); });
    (moves ? taken : *commit).chunks.push_back(line);
  }
  return taken;
}

// Appends to `again` the smaller commits that replace one which `refusal` has answered.
Status HandleRepeatRefusal(const Status& refusal, Commit commit, std::vector<Commit>* again) {
  const StatusCode code = refusal.code();
  if (TakeRemovedChunk(refusal, &commit)) {
    again->push_back(std::move(commit));
  } else if (HasReason(refusal, ErrorReason::kRivalDeletion)) {
    // A replica refuses a new successor together with a removal that the replica already has.
    Commit older = TakeLines(&commit, [](const ChunkInfo& line, const ChunkInfo& other) {
      return IsRemoval(other.key) && RemovesPredecessor(line, other);
    });
    if (older.chunks.empty()) return Unavailable("{}", Message(refusal));
    again->push_back(std::move(older));
    again->push_back(std::move(commit));
  } else if (code == StatusCode::kPermissionDenied) {
    const Commit denied = TakeLines(&commit, [](const ChunkInfo& line, const ChunkInfo& other) {
      return IsRemoval(line.key) || RemovesPredecessor(other, line);
    });
    if (denied.chunks.empty()) return refusal;
    again->push_back(std::move(commit));
  } else if (code != StatusCode::kOutOfRange && code != StatusCode::kFailedPrecondition) {
    return refusal;
  }
  return OkStatus();
}

}  // namespace

// The loop ends, because each refusal leaves only smaller commits.
Status RepeatCommits(const std::vector<SideSecond>& listed, CopySide* target) {
  std::vector<Commit> commits;
  for (const SideSecond& second : listed) {
    std::ranges::move(Difference(second, {}, target->bucket()).commits,
                      std::back_inserter(commits));
  }
  while (!commits.empty()) {
    const std::vector<Status> results = target->CommitAll(commits);
    std::vector<Commit> again;
    for (std::size_t i = 0; i < results.size(); ++i) {
      if (results[i].ok()) continue;
      RETURN_IF_ERROR(HandleRepeatRefusal(results[i], std::move(commits[i]), &again));
    }
    std::erase_if(again, [](const Commit& commit) { return commit.chunks.empty(); });
    commits = std::move(again);
  }
  return OkStatus();
}

}  // namespace carillon
