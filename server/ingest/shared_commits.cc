#include "server/ingest/shared_commits.h"

#include <algorithm>
#include <ranges>
#include <utility>

namespace carillon {

void SharedCommits::Add(Commit commit, Done done) {
  const auto found = std::ranges::find_if(joined_, [&](const Joined& one) {
    return one.commit.epoch == commit.epoch && one.commit.dc == commit.dc &&
           one.commit.bucket == commit.bucket &&
           one.commit.chunks.size() + commit.chunks.size() <= kMaxChunks;
  });
  if (found == joined_.end()) {
    joined_.push_back({.commit = std::move(commit), .waiting = {std::move(done)}});
    return;
  }
  found->commit.chunks.append_range(commit.chunks | std::views::as_rvalue);
  found->waiting.push_back(std::move(done));
}

std::vector<SharedCommits::Joined> SharedCommits::Take() {
  return std::exchange(joined_, {});
}

}  // namespace carillon
