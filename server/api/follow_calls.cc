#include "server/api/follow_calls.h"

#include <algorithm>
#include <atomic>
#include <mutex>
#include <optional>
#include <set>
#include <utility>

#include "feed/scheduler.h"
#include "server/access/standing_right.h"
#include "server/api/codec.h"
#include "server/api/grpc_caller.h"
#include "server/api/status_codec.h"
#include "server/local/tail_driver.h"
#include "server/node/protocol/request_checks.h"

namespace carillon {
namespace {

constexpr int kItemsInMessage = 1000;
constexpr int kMaxUnreadableKeys = 10'000;

StatusOr<TailRequest> TailRequestOf(const v1::FollowRequest& message) {
  TailRequest request{.bucket = message.bucket(),
                      .filter = carillon::FromProto(message.filter()),
                      .from = Epoch(std::min(message.from(), kMaxEpoch)),
                      .goes_on = message.allow_partial() || message.complete()};
  RETURN_IF_ERROR(CheckName("bucket", request.bucket));
  RETURN_IF_ERROR(Validate(request.filter));
  if (!message.cursor().empty()) {
    ASSIGN_OR_RETURN(request.resumes, ParseTailPosition(message.cursor()));
    if (request.resumes->sent) return InvalidArgument("the cursor is of an HTTP stream");
  }
  if (!message.complete()) {
    if (message.to() == 0 && message.wait_seconds() == 0) return request;
    return InvalidArgument("to and wait_seconds need complete");
  }
  request.marks = {.dc = request.filter.dc, .waits_for_complete = true};
  if (message.wait_seconds() != 0) request.marks->wait_seconds = message.wait_seconds();
  if (message.to() == 0) return request;
  request.marks->to = Epoch(std::min(message.to(), kMaxEpoch));
  if (request.marks->to > request.from) return request;
  return InvalidArgument("to ({}) is not after from ({})", message.to(), message.from());
}

StatusOr<std::set<ChunkKey>> UnreadableOf(const v1::FollowRequest& message) {
  if (message.unreadable_size() > kMaxUnreadableKeys) {
    return InvalidArgument("unreadable has more than {} keys", kMaxUnreadableKeys);
  }
  std::set<ChunkKey> keys;
  for (const std::string& text : message.unreadable()) {
    ASSIGN_OR_RETURN(ChunkKey key, ParseChunkKey(text));
    keys.insert(std::move(key));
  }
  return keys;
}

}  // namespace

// The node's answers may wake a call after FollowCalls is gone.
struct FollowCalls::Shared {
  ServerCore* core;
  std::shared_ptr<FollowService> service;
  std::shared_ptr<Budget> places;
  std::atomic<bool> is_stopping = false;
  Scheduler scheduler = {};
  TaskGroup tasks{&scheduler};
};

// A task of the scheduler, which keeps it alive until gRPC is done with it.
class FollowCalls::Call final : public grpc::ServerWriteReactor<v1::FollowResponse> {
 public:
  explicit Call(std::shared_ptr<Shared> shared)
      : shared_(std::move(shared)), clock_(shared_->core->clock()), place_(shared_->places) {}

  static void Start(const std::shared_ptr<Call>& call, grpc::CallbackServerContext* context,
                    const v1::FollowRequest& request) {
    const std::scoped_lock lock(call->mutex_);
    if (const Status opened = call->Open(context, request); !opened.ok()) call->End(opened);
    const TaskGroup::TaskId task = call->shared_->tasks.Add(
        {.name = "follow", .lane = TaskLane::kTails, .step = [call] { return call->Step(); }});
    call->wake_ = [shared = call->shared_, task] { shared->tasks.Wake(task); };
  }

  void OnWriteDone(bool ok) override {
    const std::scoped_lock lock(mutex_);
    is_writing_ = false;
    is_cancelled_ = is_cancelled_ || !ok;
    wake_();
  }
  void OnCancel() override { OnFlag(&is_cancelled_); }
  void OnDone() override { OnFlag(&is_done_); }

 private:
  void OnFlag(bool* flag) {
    std::unique_lock lock(mutex_);
    *flag = true;
    const std::function<void()> wake = wake_;
    lock.unlock();  // the task may destroy this object from here on
    wake();
  }

  Status Open(grpc::CallbackServerContext* context, const v1::FollowRequest& message) {
    AccessGate* const gate = shared_->core->gate();
    ASSIGN_OR_RETURN(Visit visit, EnterByGrpc(gate, *context, "Follow", message.bucket()));
    bucket_ = BucketOf(visit);
    if (visit.trace != nullptr) visit.trace->SetOpenEnded();
    right_.emplace(gate, std::move(visit));
    ASSIGN_OR_RETURN(TailRequest request, TailRequestOf(message));
    ASSIGN_OR_RETURN(unreadable_, UnreadableOf(message));
    RETURN_IF_ERROR(place_.Resize(1));
    const auto call_after = [this](Duration pause, std::function<void()> call) {
      timer_at_ = clock_.Now() + pause;
      timer_ = std::move(call);
    };
    driver_.emplace(
        TailDriver::Parts{shared_->core->node(), &clock_, shared_->service.get(), call_after},
        std::move(request));
    for (const ChunkKey& key : unreadable_) driver_->tail().HandleRemoved(key);
    return OkStatus();
  }

  void End(const Status& status) {
    driver_.reset();
    place_ = {};
    shared_->core->metrics()->ObserveRequest({"grpc", "Follow", bucket_, clock_.Now() - began_},
                                             status);
    Finish(ToGrpc(status));
  }

  Duration Step() {
    const std::scoped_lock lock(mutex_);
    if (is_done_) return kTaskDone;
    if (!driver_) return kUntilWoken;
    Status status = right_->Check(clock_.Now());
    if (shared_->is_stopping) status = Unavailable("the node is shutting down");
    if (is_cancelled_) status = Cancelled("the client cancelled the call or disconnected");
    if (timer_ && clock_.Now() >= timer_at_) std::exchange(timer_, nullptr)();
    if (status.ok() && !is_writing_) status = WriteNext();
    if (!status.ok() || (!is_writing_ && driver_->tail().has_ended())) End(status);
    return timer_ ? std::max(timer_at_ - clock_.Now(), Duration(0)) : Tail::kPollInterval;
  }

  // Each poll gives a message, so that the client knows that the call lives.
  Status WriteNext() {
    Tail& tail = driver_->tail();
    message_.Clear();
    for (bool has_polled = false; !has_polled && message_.items().empty();) {
      if (next_ == step_.chunks.size()) {
        if (tail.has_ended()) return OkStatus();
        std::optional<TailDriver::Step> step = driver_->Advance(wake_);
        if (!step) return OkStatus();
        RETURN_IF_ERROR(step->status);
        step_ = *std::move(step);
        next_ = 0;
        has_polled = step_.page == nullptr;
      }
      AddItems();
    }
    for (std::string& notice : tail.TakeNotices()) message_.add_notices(std::move(notice));
    message_.set_partial(tail.TakeGap() || tail.shortfall());
    if (next_ == step_.chunks.size()) {
      step_ = {};
      next_ = 0;
      message_.set_caught_up(tail.has_caught_up());
      if (const auto position = tail.Position()) message_.set_cursor(EncodeTailPosition(*position));
    }
    is_writing_ = true;
    StartWrite(&message_);
    return OkStatus();
  }

  // A second with chunks gets a mark of its own, so that the client need not hold several.
  void AddItems() {
    const std::vector<ChunkInfo>& chunks = step_.chunks;
    while (next_ < chunks.size() && message_.items_size() < kItemsInMessage) {
      const ChunkInfo& chunk = chunks[next_++];
      v1::FollowItem* const item = message_.add_items();
      ToProto(chunk, item->mutable_chunk());
      for (std::string& key : step_.OriginalsOf(chunk.key)) item->add_remainder_of(std::move(key));
      if (unreadable_.contains(chunk.key)) driver_->tail().RetryAtChange(chunk.key);
      if (next_ < chunks.size() && chunks[next_].key.epoch == chunk.key.epoch) continue;
      AddMarks(Epoch(chunk.key.epoch.value() + 1));
    }
    if (next_ == chunks.size()) AddMarks(kEveryEpoch.limit);
  }

  void AddMarks(Epoch limit) {
    while (const std::optional<TailMark> mark = driver_->tail().TakeMark(limit)) {
      v1::Mark* const one = message_.add_items()->mutable_mark();
      one->set_epoch(mark->epoch.value());
      one->set_unsealed(!mark->is_sealed);
      one->set_partial(mark->is_partial);
      one->mutable_without()->Add(mark->without.begin(), mark->without.end());
    }
  }

  const std::shared_ptr<Shared> shared_;
  const Clock& clock_;
  const Instant began_ = clock_.Now();
  std::mutex mutex_;  // guards what follows
  std::function<void()> wake_;
  Lease place_;
  std::string bucket_;
  std::optional<StandingRight> right_;
  std::set<ChunkKey> unreadable_;
  std::optional<TailDriver> driver_;  // until the call has ended
  std::function<void()> timer_;
  Instant timer_at_;
  TailDriver::Step step_;
  std::size_t next_ = 0;  // of its chunks
  v1::FollowResponse message_;
  bool is_writing_ = false;
  bool is_cancelled_ = false;
  bool is_done_ = false;
};

FollowCalls::FollowCalls(ServerCore* core, const FollowCallOptions& options)
    : shared_(std::make_shared<Shared>(
          core,
          options.service != nullptr
              ? options.service
              : std::make_shared<FollowService>(AskOf(core->node()), &core->clock()),
          std::make_shared<Budget>(Budget::Options{
              .limit = options.max_calls,
              .refusal = ResourceExhausted("too many followers: the limit is {}; retry later",
                                           options.max_calls)}))) {}

FollowCalls::~FollowCalls() {
  shared_->tasks.Stop();
}

grpc::ServerWriteReactor<v1::FollowResponse>* FollowCalls::Begin(
    grpc::CallbackServerContext* context, const v1::FollowRequest& request) {
  const auto call = std::make_shared<Call>(shared_);
  Call::Start(call, context, request);
  return call.get();
}

void FollowCalls::EndAll() {
  shared_->is_stopping = true;
}

}  // namespace carillon
