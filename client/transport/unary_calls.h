#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include <grpcpp/support/status.h>

#include "base/status.h"
#include "client/client.h"
#include "client/routing/put_window.h"
#include "client/routing/ring_view.h"

namespace carillon {

Status ToStatus(const grpc::Status& status);

// Chooses the error of a call whose attempts have all failed. The reason that a running node gave
// says more than a later failure to reach another node.
class FailureOfAttempts {
 public:
  void Note(const Status& status, const std::string& endpoint);
  // `last`: the error of the last attempt, which went to `endpoint`.
  Status Or(const Status& last, const std::string& endpoint) const;

 private:
  std::string refuser_;
  Status refusal_;
};

// Unary calls, each tried again as ClientOptions says, until an answer stands or the call's time
// is over: at once on another endpoint when this one is away and another is not, else after a
// backoff; once at another home when a write is refused by what may be one node's word
// (IsOneNodesWord); and by the newer ring when a node refused the route (FAILED_PRECONDITION) and
// there is one. What is about a key does not wait long for one home while another can be asked
// (RingView::PatienceWith). By frames where they are spoken (NodeFrames), else by gRPC. No thread
// waits for a call: those of the transports carry it on.
//
// Threads: any. `view` must outlive the calls; the destructor waits for those under way.
class UnaryCalls {
 public:
  // Attempts on other endpoints between two backoffs, and fetches of the ring in one call.
  static constexpr int kMaxAtOnce = 3;
  static constexpr int kMaxRefreshes = 3;

  struct Answer {
    Rope message;
    std::string endpoint;
  };
  using Done = std::function<void(StatusOr<Answer>)>;
  // The request, with the route of its target.
  using MakeRequest = std::function<Rope(const Target&)>;

  UnaryCalls(RingView* view, const ClientOptions& options) : view_(view), options_(options) {}
  ~UnaryCalls();

  // What was done for a call before it came here.
  struct Past {
    Instant began = SystemClock().Now();
    int attempts = 0;
    Status failure;  // of the last of them; not OK: waits as after that before it tries again
  };

  // Calls `method` ("/package.Service/Method", a literal); `done` is called once, on a thread of
  // a transport's, and must not block. `request` is called for each attempt.
  void Start(const char* method, Aim aim, MakeRequest request, Done done) {
    Start(method, std::move(aim), std::move(request), std::move(done), Past());
  }
  void Start(const char* method, Aim aim, MakeRequest request, Done done, Past past);
  // The same for PutChunk. Each attempt waits for its turn in the PutWindow of its node, where it
  // counts as `bytes`. A put whose turn comes in the last sixteenth of its time is not sent, and
  // ends with DEADLINE_EXCEEDED. Requires: `bytes` is above 0.
  void StartPut(Aim aim, std::size_t bytes, MakeRequest request, Done done, Past past);

  // Start, and waits for the answer. Meanwhile it gives up an attempt at a node that is frozen
  // (RingView::IsFrozen), if another attempt may follow. Sets `*has_unknown_outcome`, unless it is
  // null, to whether a failed attempt may have taken effect.
  StatusOr<Answer> Ask(const char* method, Aim aim, MakeRequest request,
                       bool* has_unknown_outcome = nullptr);

  RingView* view() { return view_; }

 private:
  class Call;
  void Enter();
  void Leave();
  // False: `call` waits, and another thread may resume it at once.
  bool EnterWindow(const std::string& endpoint, PutWindow::Ticket ticket, std::size_t bytes,
                   std::shared_ptr<Call> call);
  // Resumes the calls whose turn has come. Requires: the caller's call has not ended.
  void LeaveWindow(const std::string& endpoint, PutWindow::Ticket ticket);

  RingView* const view_;
  const ClientOptions options_;
  std::mutex mutex_;
  std::condition_variable none_left_;
  std::size_t under_way_ = 0;
  std::uint64_t puts_ = 0;  // since the start
  PutWindow window_;
  std::map<PutWindow::Ticket, std::shared_ptr<Call>> waiting_;  // in window_
  std::deque<std::shared_ptr<Call>> admitted_;                  // by window_, and not resumed yet
  bool is_resuming_ = false;                                    // a thread empties admitted_
};

}  // namespace carillon
