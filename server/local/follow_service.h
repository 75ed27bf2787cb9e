#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "base/model/bucket_changes.h"
#include "base/time/clock.h"
#include "server/node/protocol/effects.h"
#include "server/node/protocol/input.h"

namespace carillon {

class NodeLoop;

// Polls and lists each bucket once for all its live readers on this node, so that a further reader
// costs the cluster nothing until it fetches chunks. Design: docs/design/0034-complete-seconds.md.
//
// It asks only when a reader does. Readers that time their next call by `answered_at` call at the
// same moments, and so share all requests. A reader that is behind gets requests of its own, and
// delays nobody.
//
// Threads: any, at once. Memory for each bucket with readers: kKeptPolls and kKeptLists answers.
class FollowService {
 public:
  static constexpr std::size_t kKeptPolls = 64;
  static constexpr std::size_t kKeptLists = 16;

  // Sets the input's request id, and asks the node. Calls `done` once, on any thread.
  using Ask = std::function<void(Input input, std::function<void(Answer)> done)>;
  // `clock` outlives all requests.
  FollowService(Ask ask, const Clock* clock) : ask_(std::move(ask)), clock_(clock) {}

  struct Changes {
    Status status;
    BucketChanges changes;
    Instant answered_at;
  };
  struct Page {
    Status status;
    SecondsAnswer list;
    Instant answered_at;
  };

  class Bucket;
  struct Place;

  // One reader's use of the service. It has one call under way at a time. `done` is called once, on
  // any thread, possibly before the call returns or after the reader is gone; it must not block.
  class Reader {
   public:
    // Returns the changes since `cursor`, which is that of this reader's last poll if it has had
    // one. It may repeat the changes of a moment before. An empty cursor begins now.
    void Poll(const std::string& cursor, std::function<void(Changes)> done);
    // Returns a list that the node was asked for after all that this reader has heard. `input` has
    // no filter except a dc.
    void List(ListSecondsInput input, std::function<void(std::shared_ptr<const Page>)> done);

   private:
    friend class FollowService;
    std::shared_ptr<Bucket> bucket_;
    std::shared_ptr<Place> place_;
  };
  Reader Join(const std::string& bucket);

 private:
  const Ask ask_;
  const Clock* const clock_;
  std::mutex mutex_;  // guards what follows
  std::map<std::string, std::weak_ptr<Bucket>> buckets_;
};

// For a server's streams.
struct FollowCallOptions {
  std::shared_ptr<FollowService> service = {};  // null: one of its own
  std::size_t max_calls = 32;
};

// Asks `node`, which outlives the result.
FollowService::Ask AskOf(NodeLoop* node);

}  // namespace carillon
