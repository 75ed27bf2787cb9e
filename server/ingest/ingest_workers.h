#pragma once

#include <atomic>
#include <mutex>
#include <utility>
#include <vector>

#include <boost/asio/steady_timer.hpp>
#include <boost/asio/thread_pool.hpp>

#include "base/hash.h"
#include "base/process/log_pace.h"
#include "server/ingest/blob_crowd.h"
#include "server/ingest/ingest_service.h"
#include "server/ingest/shared_commits.h"
#include "server/ingest/step_batches.h"
#include "server/shell/node_loop.h"

namespace carillon {

// The threads of an IngestService, and the state that its requests share. Threads: any.
//
// Jobs share it, as the node's threads may still be handing over a result when the service ends.
struct IngestWorkers {
  IngestWorkers(std::size_t threads, NodeLoop* loop) : node(loop), pool(threads) {}

  // A logger is known by its cell and its writer's number.
  bool ShouldWait(const PostRequest& request) {
    if (!request.blob && !request.second) return false;
    const std::uint64_t logger =
        Hash64(request.target.cell) + (request.seal ? request.seal->number() : 0);
    const std::lock_guard lock(crowd_mutex);
    return crowd.ShouldWait(logger, request.body.size(), SystemClock().Now());
  }

  // Requires: the caller is a step of `batches`.
  void ShareCommit(Commit commit, SharedCommits::Done done) {
    const std::lock_guard lock(commits_mutex);
    commits.Add(std::move(commit), std::move(done));
  }

  void SendSharedCommits() {
    std::unique_lock lock(commits_mutex);
    std::vector<SharedCommits::Joined> all = commits.Take();
    lock.unlock();
    for (SharedCommits::Joined& joined : all) {
      const RequestId id = node->NewRequest();
      node->Ask(id, CommitInput{.request = id, .route = {}, .commit = std::move(joined.commit)},
                [waiting = std::move(joined.waiting)](const Answer& answer) {
                  for (const SharedCommits::Done& done : waiting) done(answer.status.ok());
                });
    }
  }

  NodeLoop* const node;
  boost::asio::thread_pool pool;
  // Asio opens its descriptors for the first timer, and throws if none are left by then.
  boost::asio::steady_timer opens_descriptors{pool};
  StepBatches batches{&pool, BlobCrowd::kMaxWait, [this] { SendSharedCommits(); }};
  std::mutex commits_mutex;
  SharedCommits commits;
  std::mutex crowd_mutex;
  BlobCrowd crowd;
  std::atomic<bool> stopping = false;
  LogPace rejections{1, std::chrono::minutes(1)};
  LogPace warnings{1, std::chrono::minutes(1)};
};

}  // namespace carillon
