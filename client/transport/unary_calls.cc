#include "client/transport/unary_calls.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <future>
#include <string>
#include <utility>

#include <grpcpp/alarm.h>
#include <grpcpp/client_context.h>
#include <grpcpp/generic/generic_stub.h>

#include "base/model/arrived_error.h"
#include "base/reason.h"
#include "base/time/backoff.h"
#include "client/transport/node_frames.h"
#include "client/transport/retry_deadline.h"
#include "proto/byte_buffer.h"

namespace carillon {

Status ToStatus(const grpc::Status& status) {
  return ArrivedError(static_cast<StatusCode>(status.error_code()), status.error_message());
}

namespace {

bool IsNoConnection(const Status& status) {
  return HasReason(status, ErrorReason::kNoConnection) ||
         HasReason(status, ErrorReason::kClosedAtOnce);
}

}  // namespace

void FailureOfAttempts::Note(const Status& status, const std::string& endpoint) {
  if (status.code() != StatusCode::kUnavailable || IsNoConnection(status)) return;
  refusal_ = Annotate(status, endpoint);
  refuser_ = endpoint;
}

Status FailureOfAttempts::Or(const Status& last, const std::string& endpoint) const {
  return IsNoConnection(last) && !refusal_.ok() && refuser_ != endpoint ? refusal_ : last;
}

// One call through all its attempts. Owned by whatever carries it on: the attempt, the timer, the
// window, or the fetch of the ring.
class UnaryCalls::Call : public std::enable_shared_from_this<Call> {
 public:
  Call(UnaryCalls* owner, const char* method, Aim aim, MakeRequest make_request, Done done,
       Past past)
      : owner_(owner),
        method_(method),
        aim_(std::move(aim)),
        make_request_(std::move(make_request)),
        done_(std::move(done)),
        backoff_(owner->options_.retry, RandomSeed(), past.attempts),
        deadline_(past.began + owner->options_.timeout),
        failure_(std::move(past.failure)) {}

  void Begin() {
    if (failure_.code() != StatusCode::kResourceExhausted) return Attempt();
    Conclude(failure_);
  }

  // Before Begin.
  void UseWindow(PutWindow::Ticket ticket, std::size_t bytes) {
    ticket_ = ticket;
    window_bytes_ = bytes;
  }

  void Attempt() {
    if (window_bytes_ == 0) return Send();
    window_endpoint_ = instead_.empty() ? view()->Find(aim_).endpoint : instead_;
    if (owner_->EnterWindow(window_endpoint_, ticket_, window_bytes_, shared_from_this())) Send();
  }

  // The put has waited, and has its turn now. If its node has failed meanwhile, it passes the turn
  // on, so that the whole queue moves to other nodes at once.
  void Resume() {
    const Target target = view()->Find(aim_);
    // An attempt without time for its answer would be wasted, and would count against the node.
    const bool is_too_late = left() < owner_->options_.timeout / 16;
    const bool is_given_up = target.is_last_resort && TimeForRetries(left()) <= Duration();
    if (is_too_late || is_given_up) {
      LeaveWindow();
      return Finish(DeadlineExceeded("{}: the put timed out in the client, behind earlier puts",
                                     window_endpoint_));
    }
    if (!instead_.empty() || target.endpoint == window_endpoint_) return Send();
    LeaveWindow();
    Attempt();
  }

  void Send() {
    const Instant now = SystemClock().Now();
    target_ = view()->Pick(aim_);
    if (!instead_.empty()) target_.endpoint = std::exchange(instead_, {});
    if (Status held = view()->MaySend(target_.endpoint, aim_); !held.ok()) {
      LeaveWindow();
      return Conclude(held);
    }
    request_ = make_request_(target_);
    started_ = now;
    const Duration at_most = std::min(deadline_ - now, owner_->options_.attempt_timeout);
    const Duration left = owner_->options_.retry.max_attempts <= 1
                              ? at_most
                              : view()->PatienceWith(target_, aim_, silences_, at_most);
    const CallMethod frame = FrameMethodOf(method_);
    NodeFrames* const frames =
        frame == CallMethod::kNone ? nullptr : view()->FramesTo(target_.endpoint);
    if (frames == nullptr) return AskByGrpc(left);
    frames->Ask(target_.endpoint, frame, request_, left,
                [self = shared_from_this(), left](StatusOr<SharedBytes> body) {
                  if (body.status().code() == StatusCode::kUnimplemented) {
                    return self->AskByGrpc(left);
                  }
                  if (!body.ok()) return self->HandleAnswer(body.status());
                  self->HandleAnswer(Rope(*std::move(body)));
                });
  }

  // Only after the end of the call.
  bool has_unknown_outcome() const { return has_unknown_outcome_; }

  // For the thread that waits for the call.
  void AbandonIfFrozen() {
    std::shared_ptr<GrpcAttempt> attempt;
    {
      const std::lock_guard lock(attempt_mutex_);
      attempt = attempt_;
    }
    if (!attempt || !view()->IsFrozen(attempt->endpoint)) return;
    attempt->is_abandoned = true;
    attempt->context.TryCancel();  // nothing, if it has ended meanwhile
  }

 private:
  struct GrpcAttempt {
    std::string endpoint;
    grpc::ClientContext context;
    std::atomic<bool> is_abandoned{false};
  };

  void SetAttempt(std::shared_ptr<GrpcAttempt> attempt) {
    const std::lock_guard lock(attempt_mutex_);
    attempt_.swap(attempt);
  }

  RingView* view() { return owner_->view_; }
  Duration left() const { return deadline_ - SystemClock().Now(); }

  void LeaveWindow() {
    if (window_bytes_ > 0) owner_->LeaveWindow(window_endpoint_, ticket_);
  }

  void AskByGrpc(Duration left) {
    auto owned = std::make_shared<GrpcAttempt>();
    GrpcAttempt* const attempt = owned.get();
    attempt->endpoint = target_.endpoint;
    attempt->context.set_deadline(std::chrono::system_clock::now() + left);
    SetAttempt(std::move(owned));
    outgoing_ = ToByteBuffer(request_);
    incoming_.Clear();
    grpc::GenericStub stub(view()->ChannelTo(target_.endpoint));
    stub.UnaryCall(&attempt->context, method_, grpc::StubOptions(), &outgoing_, &incoming_,
                   [self = shared_from_this(), attempt](const grpc::Status& status) {
                     if (!status.ok() && attempt->is_abandoned) {
                       return self->HandleAnswer(DeadlineExceeded("the node does not answer"));
                     }
                     // A node cancels the call of a waiting client only when it stops.
                     if (status.error_code() == grpc::StatusCode::CANCELLED) {
                       return self->HandleAnswer(Unavailable("the node is shutting down"));
                     }
                     if (!status.ok()) return self->HandleAnswer(ToStatus(status));
                     self->HandleAnswer(ToRope(self->incoming_));
                   });
  }

  void HandleAnswer(StatusOr<Rope> message) {
    const Status status = message.status();
    view()->HandleEnd(target_.endpoint, status, SystemClock().Now() - started_);
    view()->HandleLoad(target_.endpoint, aim_, status);
    LeaveWindow();  // only now, so that the next put avoids a node that has failed
    if (status.ok()) {
      view()->CountReceived(message->size());
      return Finish(Answer{*std::move(message), target_.endpoint});
    }
    if (status.code() == StatusCode::kFailedPrecondition && target_.version.value() != 0) {
      return Refresh(status);
    }
    if (AsksAnother(status)) {
      view()->CountRetry(/*elsewhere=*/true);
      return Attempt();
    }
    if (status.code() == StatusCode::kDeadlineExceeded) ++silences_;
    if (IsAway(status) && !IsNoConnection(status)) has_unknown_outcome_ = true;
    failures_.Note(status, target_.endpoint);
    if (IsAway(status) && MayGoElsewhere()) {
      ++at_once_;
      view()->CountRetry(/*elsewhere=*/true);
      return Attempt();
    }
    Conclude(status);
  }

  // After a backoff again, if it may be.
  void Conclude(const Status& status) {
    at_once_ = 0;
    if (const auto delay = backoff_.Next(status, TimeForRetries(left()))) return TryAfter(*delay);
    FinishWith(status);
  }

  // Once, and of writes only: for a read NOT_FOUND is an answer.
  bool AsksAnother(const Status& status) {
    if (aim_.kind != Aim::Kind::kWrite || !IsOneNodesWord(status) || has_second_word_) return false;
    if (owner_->options_.retry.max_attempts <= 1 || left() <= Duration()) return false;
    has_second_word_ = true;
    instead_ = view()->NextHome(aim_, {target_.endpoint});
    return !instead_.empty();
  }

  bool MayGoElsewhere() {
    if (owner_->options_.retry.max_attempts <= 1) return false;
    if (at_once_ >= kMaxAtOnce || left() <= Duration()) return false;
    const Target next = view()->Find(aim_);
    return !next.is_last_resort && next.endpoint != target_.endpoint;
  }

  // The refusal may be of the route, by a node that knows a newer ring, or of the request itself.
  void Refresh(const Status& status) {
    ++refreshes_;
    view()->Refresh(target_.endpoint, [self = shared_from_this(), status](bool fetched) {
      self->HandleRefreshed(status, fetched);
    });
  }

  void HandleRefreshed(const Status& status, bool fetched) {
    if (view()->Find(aim_).version > target_.version && left() > Duration()) {
      view()->CountRetry(/*elsewhere=*/true);
      return Attempt();
    }
    if (fetched || refreshes_ >= kMaxRefreshes || left() <= RingView::kMinFetchInterval) {
      return FinishWith(status);
    }
    Wait(RingView::kMinFetchInterval, [this, status] { Refresh(status); });
  }

  void TryAfter(Duration delay) {
    Wait(delay, [this] {
      view()->CountRetry(/*elsewhere=*/false);
      Attempt();
    });
  }

  // The timer keeps this call alive, so the call must let go of the timer once it has rung.
  void Wait(Duration delay, std::function<void()> then) {
    alarm_ = std::make_unique<grpc::Alarm>();
    alarm_->Set(std::chrono::system_clock::now() + delay,
                [self = shared_from_this(), then = std::move(then)](bool) {
                  self->alarm_.reset();
                  then();
                });
  }

  void FinishWith(const Status& status) {
    if (!IsAway(status)) return Finish(status);
    const std::string where = fmt::format("{}, attempt {}", target_.endpoint, backoff_.attempts());
    Finish(failures_.Or(Annotate(status, where), target_.endpoint));
  }

  // Releases what the call holds before the owner hears of the end.
  void Finish(StatusOr<Answer> answer) {
    std::exchange(done_, nullptr)(std::move(answer));
    request_ = Rope();
    outgoing_.Clear();
    incoming_.Clear();
    make_request_ = nullptr;
    SetAttempt(nullptr);
    owner_->Leave();
  }

  UnaryCalls* const owner_;
  const char* const method_;
  const Aim aim_;
  MakeRequest make_request_;
  Rope request_;
  grpc::ByteBuffer outgoing_;  // by gRPC
  grpc::ByteBuffer incoming_;  // likewise
  Done done_;
  Backoff backoff_;
  const Instant deadline_;
  const Status failure_;
  FailureOfAttempts failures_;
  int at_once_ = 0;      // attempts since the last backoff
  int silences_ = 0;     // attempts that nobody answered in time
  int refreshes_ = 0;    // of the ring
  std::string instead_;  // who is asked next, whoever would be the best; empty: nobody
  bool has_second_word_ = false;
  bool has_unknown_outcome_ = false;  // a failed attempt may have taken effect
  PutWindow::Ticket ticket_;
  std::size_t window_bytes_ = 0;  // 0: the call is no put
  std::string window_endpoint_;
  Target target_;
  Instant started_;
  std::mutex attempt_mutex_;
  std::shared_ptr<GrpcAttempt> attempt_;  // the last one
  std::unique_ptr<grpc::Alarm> alarm_;
};

UnaryCalls::~UnaryCalls() {
  std::unique_lock lock(mutex_);
  none_left_.wait(lock, [this] { return under_way_ == 0; });
}

void UnaryCalls::Start(const char* method, Aim aim, MakeRequest request, Done done, Past past) {
  Enter();
  auto call = std::make_shared<Call>(this, method, std::move(aim), std::move(request),
                                     std::move(done), std::move(past));
  view_->WhenReady([call = std::move(call)] { call->Begin(); });
}

void UnaryCalls::StartPut(Aim aim, std::size_t bytes, MakeRequest request, Done done, Past past) {
  PutWindow::Ticket ticket{.began = past.began};
  {
    const std::lock_guard lock(mutex_);
    ++under_way_;
    ticket.number = ++puts_;
  }
  auto call = std::make_shared<Call>(this, "/carillon.v1.EventsService/PutChunk", std::move(aim),
                                     std::move(request), std::move(done), std::move(past));
  call->UseWindow(ticket, bytes);
  view_->WhenReady([call = std::move(call)] { call->Begin(); });
}

bool UnaryCalls::EnterWindow(const std::string& endpoint, PutWindow::Ticket ticket,
                             std::size_t bytes, std::shared_ptr<Call> call) {
  const std::lock_guard lock(mutex_);
  if (window_.Add(endpoint, ticket, bytes)) return true;
  waiting_.emplace(ticket, std::move(call));
  return false;
}

// A resumed call may leave the window before Resume returns. One loop serves all such calls,
// because a recursion would be as deep as the queue is long.
void UnaryCalls::LeaveWindow(const std::string& endpoint, PutWindow::Ticket ticket) {
  std::unique_lock lock(mutex_);
  for (const PutWindow::Ticket& next : window_.End(endpoint, ticket)) {
    admitted_.push_back(std::move(waiting_.extract(next).mapped()));
  }
  if (std::exchange(is_resuming_, true)) return;
  while (!admitted_.empty()) {
    std::shared_ptr<Call> call = std::move(admitted_.front());
    admitted_.pop_front();
    lock.unlock();
    std::exchange(call, nullptr)->Resume();
    lock.lock();
  }
  is_resuming_ = false;
}

StatusOr<UnaryCalls::Answer> UnaryCalls::Ask(const char* method, Aim aim, MakeRequest request,
                                             bool* has_unknown_outcome) {
  std::promise<StatusOr<Answer>> promise;
  std::future<StatusOr<Answer>> answer = promise.get_future();
  Enter();
  const auto call = std::make_shared<Call>(
      this, method, std::move(aim), std::move(request),
      [&promise](StatusOr<Answer> result) { promise.set_value(std::move(result)); }, Past());
  view_->WhenReady([call] { call->Begin(); });
  while (options_.retry.max_attempts > 1 &&
         answer.wait_for(RingView::kProbeAfter) != std::future_status::ready) {
    call->AbandonIfFrozen();
  }
  answer.wait();
  if (has_unknown_outcome != nullptr) *has_unknown_outcome = call->has_unknown_outcome();
  return answer.get();
}

void UnaryCalls::Enter() {
  const std::lock_guard lock(mutex_);
  ++under_way_;
}

void UnaryCalls::Leave() {
  const std::lock_guard lock(mutex_);
  // Under the lock: the destructor may run as soon as it is released.
  if (--under_way_ == 0) none_left_.notify_all();
}

}  // namespace carillon
