#pragma once

#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "feed/documents.h"
#include "server/feed/hook_runner.h"

namespace carillon {

// Runs the hooks that are defined in kHooksBucket. What changes there is in force within seconds.
// One node of the ring also removes what was written down for hooks that are no more.
class HookService {
 public:
  // All of `parts` outlives it. Requires: the node has started.
  explicit HookService(const NodeContext& parts);
  ~HookService();  // waits for requests under way, 30 s at most

 private:
  void Loop();
  Status Follow();
  Status RemoveLeftRecords();

  const NodeContext parts_;
  DefinitionCache lines_;  // definitions and replays
  std::map<std::string, std::unique_ptr<HookRunner>> runners_;
  DefinitionCache::Lines followed_;
  std::optional<Instant> tidy_at_;  // when RemoveLeftRecords is due
  std::mutex mutex_;
  std::condition_variable wake_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace carillon
