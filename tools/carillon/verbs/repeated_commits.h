#pragma once

#include <string>
#include <utility>
#include <vector>

#include "client/client.h"

namespace carillon {

// Commits listed chunks again. A list also shows a commit that has failed after it reached one
// replica, so a writer that skips a listed chunk must repeat its commit before it reports success.
//
// Threads: one caller at a time. `client` outlives it.
class RepeatedCommits {
 public:
  RepeatedCommits(Client* client, std::string bucket)
      : client_(client), bucket_(std::move(bucket)) {}

  // May flush.
  Status Add(ChunkInfo chunk);
  // Waits for the commits of all added chunks. A chunk that was removed, has expired, or is lost is
  // no error. Other errors are those of CommitSecond.
  Status Flush();

 private:
  Client* const client_;
  const std::string bucket_;
  std::vector<Commit> commits_;
};

}  // namespace carillon
