#include "feed/services/copy/repeat_commits.h"

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>

#include "base/model/event_origin.h"
#include "base/model/removed_chunk.h"
#include "base/model/restore_mark.h"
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

// The refusal names only one of the missing chunks, so each chunk is tried by itself.
void IsolateLostChunks(Commit commit, std::vector<Commit>* again, std::set<ChunkKey>* lost) {
  std::vector<ChunkKey> added;
  for (const ChunkInfo& line : commit.chunks) {
    if (!IsRemoval(line.key)) added.push_back(line.key);
  }
  if (added.empty()) return;
  for (const ChunkKey& key : added) again->push_back(TakeChain(key, &commit));
  if (added.size() == 1) {
    lost->insert(added.front());
    again->pop_back();
  }
  again->push_back(std::move(commit));
}

// Appends to `again` the smaller commits that replace one which `refusal` has answered.
Status HandleRepeatRefusal(const Status& refusal, Commit commit, std::vector<Commit>* again,
                           std::set<ChunkKey>* lost) {
  const StatusCode code = refusal.code();
  if (TakeRemovedChunk(refusal, &commit)) {
    again->push_back(std::move(commit));
  } else if (SaysNotStored(refusal)) {
    IsolateLostChunks(std::move(commit), again, lost);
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

bool SaysNotStored(const Status& refusal) {
  return HasReason(refusal, ErrorReason::kChunkNotStored) ||
         HasReason(refusal, ErrorReason::kChunkDiffers);
}

void MarkLost(const std::set<ChunkKey>& lost, SideSecond* second) {
  for (const ChunkInfo& chunk : second->chunks) {
    if (lost.contains(chunk.key)) second->lost.insert(chunk.key);
  }
}

Commit TakeChain(const ChunkKey& chunk, Commit* commit) {
  const ChunkKey mark = RemovalOf(RestoreMarkOf(chunk));
  Commit chain{.bucket = commit->bucket, .epoch = commit->epoch, .dc = commit->dc};
  const auto is_of_chain = [&](const ChunkInfo& line) {
    return line.key == chunk || line.key == mark ||
           (IsRemoval(line.key) && IsRemainderOf(chunk, RemovedBy(line.key)));
  };
  std::ranges::copy_if(commit->chunks, std::back_inserter(chain.chunks), is_of_chain);
  std::erase_if(commit->chunks, is_of_chain);
  return chain;
}

// The loop ends, because each refusal leaves only smaller commits.
StatusOr<std::set<ChunkKey>> RepeatCommits(const std::vector<SideSecond>& listed,
                                           CopySide* target) {
  std::set<ChunkKey> lost;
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
      RETURN_IF_ERROR(HandleRepeatRefusal(results[i], std::move(commits[i]), &again, &lost));
    }
    std::erase_if(again, [](const Commit& commit) { return commit.chunks.empty(); });
    commits = std::move(again);
  }
  return lost;
}

}  // namespace carillon
