#pragma once

#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/process/budget.h"
#include "feed/bucket_store.h"
#include "feed/hooks/share_messages.h"
#include "feed/scheduler.h"
#include "server/feed/hook_post.h"

namespace carillon {

// Calls this node's programs for the hooks that run on all nodes. A hook's owner (HookShares) sends
// the chunks of a second. This class divides them into shares, and makes up to Hook::parallel calls
// of each hook at a time, those of new seconds first. It stores nothing.
//
// Threads: any, at once. Only Stop waits.
class HookCalls {
 public:
  static constexpr std::size_t kMaxRequests = 8192;  // that are unfinished, of all hooks
  using Done = std::function<void(StatusOr<Bytes>)>;

  // `store` and `scheduler` outlive it. Bodies and responses are charged to `memory`, of which one
  // hook can take half; a call waits until its body fits. Null: nothing is charged.
  HookCalls(BucketStore* store, Scheduler* scheduler, HookPost post,
            std::shared_ptr<Budget> memory);
  ~HookCalls() { Stop(); }
  HookCalls(const HookCalls&) = delete;
  HookCalls& operator=(const HookCalls&) = delete;

  // Serves an encoded ShareRequest, and calls `done` once, from any thread, with the encoded
  // ShareReply. `keep_alive`, unless empty, is called every second; once it returns false, no
  // further call of the request begins. INVALID_ARGUMENT: malformed. RESOURCE_EXHAUSTED: too many
  // requests. UNAVAILABLE: after Close.
  void Start(ByteSpan request, std::function<bool()> keep_alive, Done done);
  // Fails the calls of a hook that have not begun, because its definition has changed or is gone.
  void Drop(const std::string& hook);
  // Fails all calls that have not begun, and refuses further requests.
  void Close();
  // Closes, and waits at most kHookTimeout for the running calls.
  void Stop();

 private:
  struct Request;
  using SharedRequest = std::shared_ptr<Request>;
  struct Call {
    SharedRequest request;
    HookShare share;
  };
  struct Queue {  // of one hook
    std::deque<Call> new_seconds;
    std::deque<Call> old_seconds;
    std::size_t running = 0;
    std::shared_ptr<Budget> memory;
  };
  using Lock = std::unique_lock<std::mutex>;

  // These require `mutex_`.
  void BeginCalls(Queue* queue);
  void FailWaiting(Queue* queue, const ShareReply& why, const Request* only = nullptr);
  static void Record(const Call& call, ShareReply outcome);
  // Releases the lock, and replies to the requests whose calls are all over.
  void Reply(Lock lock);

  void Run(const Call& call);
  StatusOr<HookAnswer> Post(const Call& call, bool* has_timed_out);
  Duration KeepAlive();

  BucketStore* const store_;
  const HookPost post_;
  const std::shared_ptr<Budget> memory_;
  ChunkOpener opener_;

  std::mutex mutex_;                     // guards what follows, and the requests' replies
  std::map<std::string, Queue> queues_;  // by the hook's name, while it has calls
  std::list<SharedRequest> requests_;
  bool is_closed_ = false;

  TaskGroup::TaskId keep_alive_task_;
  TaskGroup tasks_;
};

}  // namespace carillon
