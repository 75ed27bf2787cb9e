#include "server/http/follow_stream.h"

#include <algorithm>
#include <mutex>
#include <optional>
#include <utility>

#include "net/http/loop_poster.h"

namespace carillon {
namespace {

// How far ahead of this node's clock a writer's may be: the default of max_future_seconds.
constexpr std::uint64_t kMaxFutureSeconds = 300;
constexpr std::size_t kChunksAtOnce = 64;

using Kind = BodyStream::Piece::Kind;

BodyStream::Piece Plain(Kind kind, Status status = OkStatus()) {
  return {.kind = kind, .bytes = {}, .status = std::move(status)};
}

}  // namespace

// What the stream waits for: the answer to a list, or the end of a pause. Outlives it.
class FollowStream::Inbox {
 public:
  void Put(std::optional<Answer> answer) {
    std::function<void()> wake;
    {
      const std::lock_guard lock(mutex_);
      answer_ = std::move(answer);
      is_there_ = true;
      wake = std::exchange(wake_, nullptr);
    }
    if (wake) wake();
  }
  // False: nothing yet; `wake` will be called. `answer` is empty after a pause.
  bool Take(std::optional<Answer>* answer, std::function<void()> wake) {
    const std::lock_guard lock(mutex_);
    if (!std::exchange(is_there_, false)) {
      wake_ = std::move(wake);
      return false;
    }
    *answer = std::exchange(answer_, std::nullopt);
    return true;
  }
  void Close() {
    const std::lock_guard lock(mutex_);
    wake_ = nullptr;
  }

 private:
  std::mutex mutex_;
  bool is_there_ = false;
  std::optional<Answer> answer_;
  std::function<void()> wake_;
};

FollowStream::FollowStream(const RouteContext& context, ReadRangeInput range, EventLines lines,
                           StreamPermits::Permit permit, NodeLoop::TraceRef trace)
    : context_(context),
      range_(std::move(range)),
      lines_(std::move(lines)),
      permit_(std::move(permit)),
      trace_(std::move(trace)),
      inbox_(std::make_shared<Inbox>()),
      window_(range_.range.first, {.max_remembered = kMaxRemembered}),
      events_left_(range_.max_events) {
  Poll();
}

FollowStream::~FollowStream() {
  inbox_->Close();
}

void FollowStream::Poll() {
  polled_at_ = Epoch(WallSeconds(context_.clock->WallNow()));
  List(window_.first());
}

void FollowStream::List(Epoch from) {
  NodeLoop* const node = context_.core->node();
  ListSecondsInput list{
      .request = node->NewRequest(),
      .bucket = range_.bucket,
      .range = {.first = from, .limit = Epoch(polled_at_.value() + kMaxFutureSeconds)},
      .filter = range_.filter};
  list.range.limit = std::max(list.range.limit, list.range.first);
  const RequestId request = list.request;
  node->Ask(request, std::move(list), [inbox = inbox_](Answer answer) { inbox->Put(answer); });
}

void FollowStream::Take(const SecondsAnswer& answer) {
  for (const Second& second : answer.seconds) {
    const std::vector<ChunkInfo> fresh = window_.TakeNew(second);
    chunks_.insert(chunks_.end(), fresh.begin(), fresh.end());
  }
  next_from_ = answer.next_from;
  if (!next_from_) window_.Advance(polled_at_);
}

void FollowStream::ReadChunks() {
  NodeLoop* const node = context_.core->node();
  GetChunksInput input{.request = node->NewRequest(), .bucket = range_.bucket, .keys = {}};
  while (!chunks_.empty() && input.keys.size() < kChunksAtOnce) {
    input.keys.push_back(ToString(chunks_.front().key));
    input.listed_crcs.push_back(chunks_.front().value_crc);
    chunks_.pop_front();
  }
  const RequestId request = input.request;
  events_ = std::make_unique<EventStream>(node, context_.core->metrics(), context_.dictionaries,
                                          request, std::move(input),
                                          EventStream::Wishes{.max_events = events_left_,
                                                              .lines = lines_,
                                                              .passes_over_unreadable = true,
                                                              .trace = trace_},
                                          StreamPermits::Permit());
}

BodyStream::Piece FollowStream::Next(std::function<void()> wake) {
  while (true) {
    if (events_ != nullptr) {
      Piece piece = events_->Next(wake);
      if (piece.kind != Kind::kEnd) return piece;
      events_left_ = events_->events_left();
      events_.reset();
      if (range_.max_events > 0 && events_left_ == 0) return Plain(Kind::kEnd);
    }
    if (!chunks_.empty()) {
      ReadChunks();
      continue;
    }
    if (next_from_) List(*std::exchange(next_from_, std::nullopt));
    std::optional<Answer> answer;
    if (!inbox_->Take(&answer, wake)) return Plain(Kind::kLater);
    if (!answer) {
      Poll();
      continue;
    }
    if (!answer->status.ok()) return Plain(Kind::kFailed, answer->status);
    Take(std::get<SecondsAnswer>(answer->value));
    if (!next_from_) {
      context_.poster->PostAfter(kPollInterval, [inbox = inbox_] { inbox->Put(std::nullopt); });
    }
    if (!std::exchange(has_begun_, true)) return Plain(Kind::kBytes);
  }
}

}  // namespace carillon
