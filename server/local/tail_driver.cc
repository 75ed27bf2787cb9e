#include "server/local/tail_driver.h"

#include <algorithm>
#include <mutex>
#include <utility>
#include <variant>

#include "base/model/event_origin.h"
#include "ring/state/bucket_ttl.h"
#include "server/shell/node_loop.h"

namespace carillon {
namespace {

Tail TailOf(const TailRequest& request, Epoch now) {
  const TailLimits limits{.max_remembered = TailDriver::kMaxRemembered};
  return request.resumes ? Tail(*request.resumes, limits, request.marks)
                         : Tail(request.from, now, limits, request.marks);
}

}  // namespace

// What the driver waits for: an answer of the service, or the end of a pause. Outlives it.
class TailDriver::Inbox {
 public:
  using Item = std::variant<std::monostate, FollowService::Changes,
                            std::shared_ptr<const FollowService::Page>>;

  void Put(Item item) {
    std::unique_lock lock(mutex_);
    item_ = std::move(item);
    const std::function<void()> wake = std::exchange(wake_, nullptr);
    lock.unlock();
    if (wake) wake();
  }
  // nullopt: nothing yet; `wake` will be called.
  std::optional<Item> Take(const std::function<void()>& wake) {
    const std::scoped_lock lock(mutex_);
    if (!item_) wake_ = wake;
    return std::exchange(item_, std::nullopt);
  }
  void Close() {
    const std::scoped_lock lock(mutex_);
    wake_ = nullptr;
  }

 private:
  std::mutex mutex_;
  std::optional<Item> item_;
  std::function<void()> wake_;
};

std::vector<std::string> TailDriver::Step::OriginalsOf(const ChunkKey& chunk) const {
  std::vector<std::string> originals;
  for (const ChunkKey& key :
       std::ranges::equal_range(page->list.removed, chunk.epoch, {}, &ChunkKey::epoch)) {
    if (IsRemainderOf(chunk, key)) originals.push_back(ToString(key));
  }
  return originals;
}

TailDriver::TailDriver(Parts parts, TailRequest request)
    : parts_(std::move(parts)),
      request_(std::move(request)),
      inbox_(std::make_shared<Inbox>()),
      reader_(parts_.follow->Join(request_.bucket)),
      tail_(TailOf(request_, Epoch(WallSeconds(parts_.clock->WallNow())))) {}

TailDriver::~TailDriver() {
  inbox_->Close();
}

std::optional<TailDriver::Step> TailDriver::Advance(const std::function<void()>& wake) {
  while (true) {
    if (!std::exchange(is_waiting_, true)) BeginStep();
    std::optional<Inbox::Item> item = inbox_->Take(wake);
    if (!item) return std::nullopt;
    is_waiting_ = false;
    if (std::holds_alternative<std::monostate>(*item)) continue;
    const auto* const poll = std::get_if<FollowService::Changes>(&*item);
    Step step = poll != nullptr ? Take(*poll) : Take(std::get<2>(*std::move(item)));
    if (step.status.ok() && tail_.shortfall() && !request_.goes_on) {
      step.status = tail_.shortfall()->Refusal();
    }
    return step;
  }
}

void TailDriver::BeginStep() {
  const Instant now = parts_.clock->Now();
  const auto put = [inbox = inbox_](auto item) { inbox->Put(std::move(item)); };
  const Tail::Step step = tail_.Next(now);
  if (step == Tail::Step::kWait) {
    return parts_.call_after(tail_.wake_at() - now, [put] { put(std::monostate()); });
  }
  if (step == Tail::Step::kPoll) return reader_.Poll(tail_.cursor(), put);
  // A refill writes late events into a loss that is none of this reader's.
  const bool is_before_start = tail_.NextRange().first < request_.from;
  reader_.List({.bucket = request_.bucket,
                .range = tail_.NextRange(),
                .filter = {.dc = request_.filter.dc},
                .handles_partial = request_.goes_on || is_before_start,
                .wait_seconds = request_.marks.value_or(MarkOptions()).wait_seconds},
               put);
}

// Returns the current second.
Epoch TailDriver::CheckEdges() {
  const std::string& name = request_.bucket;
  const Epoch second(WallSeconds(parts_.clock->WallNow()));
  const SharedState state = parts_.node->state();
  if (const BucketProperties* bucket = state->FindBucket(name)) {
    tail_.CheckTtl(name, bucket->ttl_seconds, second);
    tail_.CheckLosses(name, EdgesOf(*state, name, second.value()), second);
  }
  return second;
}

TailDriver::Step TailDriver::Take(const FollowService::Changes& poll) {
  if (!poll.status.ok()) return {.status = poll.status};
  tail_.HandleChanges(poll.changes, poll.answered_at, CheckEdges());
  return {};
}

TailDriver::Step TailDriver::Take(std::shared_ptr<const FollowService::Page> page) {
  if (!page->status.ok()) return {.status = page->status};
  const SecondsAnswer& list = page->list;
  if (list.partial && !request_.goes_on) {
    return {.status = ShortfallOfReplicas(request_.bucket, tail_.NextRange()).Refusal()};
  }
  // Seconds may have expired since the last poll. A new tail of bare chunks has missed none yet.
  const bool is_new =
      !request_.marks && !request_.resumes && tail_.NextRange().first == request_.from;
  if (list.begins_expired && !is_new) CheckEdges();
  std::vector<ChunkInfo> chunks = tail_.HandlePage(
      {.seconds = list.seconds,
       .removed = list.removed,
       .next_from = list.next_from,
       .partial = list.partial,
       .watermarks = list.watermarks,
       .idle_dcs = list.idle_dcs,
       .without = list.without,
       .waited_to = list.waited_to,
       .answered_at = page->answered_at,
       .wants = [this](const ChunkKey& key) { return request_.filter.Matches(key); }});
  return {.status = {}, .page = std::move(page), .chunks = std::move(chunks)};
}

}  // namespace carillon
