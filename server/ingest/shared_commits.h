#pragma once

#include <cstddef>
#include <functional>
#include <vector>

#include "base/model/chunk_info.h"

namespace carillon {

// Joins the commits of the same bucket, second, and dc, so that the blobs of one batch
// (StepBatches) need one check and one manifest record together. Pure. One caller at a time.
class SharedCommits {
 public:
  static constexpr std::size_t kMaxChunks = 256;  // of a joined commit

  // Is told whether the joined commit has succeeded. A failure may be due to another blob.
  using Done = std::function<void(bool is_committed)>;
  struct Joined {
    Commit commit;
    std::vector<Done> waiting;
  };

  // Requires: `commit` has no seal and no removal. Cost: O(joined commits).
  void Add(Commit commit, Done done);
  // Returns all that was added since the last call.
  std::vector<Joined> Take();

 private:
  std::vector<Joined> joined_;
};

}  // namespace carillon
