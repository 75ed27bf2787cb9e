#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "feed/tail.h"
#include "server/local/follow_service.h"

namespace carillon {

// What a client asks of a stream that follows a bucket, by HTTP or gRPC.
struct TailRequest {
  std::string bucket;
  ChunkFilter filter = {};
  Epoch from = {};
  std::optional<TailPosition> resumes = {};  // replaces `from`
  std::optional<MarkOptions> marks = {};
  // Whether it passes missing events. A stream that cannot name them breaks off.
  bool goes_on = false;
};

// Does what a Tail says for one stream, through the node's FollowService.
//
// It lists nothing until it is called again, so a slow client holds back only itself. Threads: one
// caller at a time. Memory: a page of keys, and the Tail's record of kMaxRemembered chunks.
class TailDriver {
 public:
  static constexpr std::size_t kMaxRemembered = 100'000;

  // All outlive the driver.
  struct Parts {
    NodeLoop* node = nullptr;
    const Clock* clock = nullptr;
    FollowService* follow = nullptr;
    // Calls the function once, after the pause, on any thread.
    std::function<void(Duration, std::function<void()>)> call_after;
  };
  // Requires: the filter is valid.
  TailDriver(Parts parts, TailRequest request);
  ~TailDriver();
  TailDriver(const TailDriver&) = delete;
  TailDriver& operator=(const TailDriver&) = delete;

  Tail& tail() { return tail_; }

  struct Step {
    Status status;                                         // an error ends the stream
    std::shared_ptr<const FollowService::Page> page = {};  // null after a poll
    std::vector<ChunkInfo> chunks = {};                    // as of Tail::HandlePage

    // The removed chunks whose remaining events `chunk` holds. An earlier stream may have sent
    // them.
    std::vector<std::string> OriginalsOf(const ChunkKey& chunk) const;
  };
  // Returns the outcome of the next poll or list. nullopt: there is none yet, and `wake` is called
  // once, on any thread, possibly before this returns. It must not block.
  std::optional<Step> Advance(const std::function<void()>& wake);

 private:
  class Inbox;
  void BeginStep();
  Epoch CheckEdges();
  Step Take(const FollowService::Changes& poll);
  Step Take(std::shared_ptr<const FollowService::Page> page);

  const Parts parts_;
  const TailRequest request_;
  const std::shared_ptr<Inbox> inbox_;
  FollowService::Reader reader_;
  Tail tail_;
  bool is_waiting_ = false;  // for inbox_
};

}  // namespace carillon
