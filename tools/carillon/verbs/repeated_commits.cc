#include "tools/carillon/verbs/repeated_commits.h"

#include <future>
#include <memory>

#include "base/contains.h"
#include "base/model/removed_chunk.h"

namespace carillon {

Status RepeatedCommits::Add(ChunkInfo chunk) {
  constexpr std::size_t kMaxRepeatedCommits = 64;
  const bool extends = !commits_.empty() && commits_.back().epoch == chunk.key.epoch &&
                       commits_.back().dc == chunk.key.dc &&
                       commits_.back().chunks.size() < kMaxChunksPerCommit &&
                       !Contains(commits_.back().chunks, chunk);
  if (!extends) {
    if (commits_.size() == kMaxRepeatedCommits) RETURN_IF_ERROR(Flush());
    commits_.push_back({.bucket = bucket_, .epoch = chunk.key.epoch, .dc = chunk.key.dc});
  }
  commits_.back().chunks.push_back(std::move(chunk));
  return OkStatus();
}

Status RepeatedCommits::Flush() {
  std::vector<Commit> commits = std::exchange(commits_, {});
  std::vector<std::future<Status>> answers;
  for (const Commit& commit : commits) {
    const auto answer = std::make_shared<std::promise<Status>>();
    answers.push_back(answer->get_future());
    client_->CommitSecondAsync(commit,
                               [answer](Status status) { answer->set_value(std::move(status)); });
  }
  Status failure;
  for (std::size_t i = 0; i < commits.size(); ++i) {
    Status status = answers[i].get();
    while (TakeRemovedChunk(status, &commits[i])) {
      status = commits[i].chunks.empty() ? OkStatus() : client_->CommitSecond(commits[i]);
    }
    const StatusCode code = status.code();
    if (code != StatusCode::kOutOfRange && code != StatusCode::kFailedPrecondition) {
      failure.Update(status);
    }
  }
  return failure;
}

}  // namespace carillon
