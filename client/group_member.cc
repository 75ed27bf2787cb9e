#include "client/group_member.h"

#include <algorithm>

namespace carillon {
namespace {

constexpr Duration kUsualLease = std::chrono::seconds(30);  // until the ring says another one
constexpr int kTellsOfLease = 4;  // so often a member is heard before its batches are free
constexpr auto kLongestWait = std::chrono::seconds(5);

// Since a call that the ring has answered: the rest is for clocks that do not run alike.
Duration SurelyOurs(Duration lease) {
  return lease * 5 / 6;
}

}  // namespace

GroupMember::GroupMember(Client* client, std::string group, std::string name, BatchReading reading)
    : client_(client),
      group_(std::move(group)),
      name_(std::move(name)),
      reading_(reading),
      lease_(kUsualLease),
      thread_([this] { KeepTelling(); }) {}

GroupMember::~GroupMember() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    wake_.notify_all();
  }
  thread_.join();
  // Best effort: without it the others wait until the lease is over.
  (void)client_->TakeBatches({.group = group_, .member = name_, .leaves = true});
}

StatusOr<BatchAnswer> GroupMember::Ask(BatchOrder order) {
  order.group = group_;
  order.member = name_;
  order.reading = reading_;
  {
    const std::lock_guard lock(mutex_);
    order.trouble = trouble_;
  }
  StatusOr<BatchAnswer> answer = client_->TakeBatches(order);
  if (answer.ok() && answer->lease > Duration(0)) {
    const std::lock_guard lock(mutex_);
    lease_ = answer->lease;
    loss_ = answer->status.loss;
  }
  return answer;
}

StatusOr<std::optional<TakenBatch>> GroupMember::Next(Duration wait) {
  const Instant asked = SystemClock().Now();
  ASSIGN_OR_RETURN(BatchAnswer answer,
                   Ask({.max_batches = 1, .wait = std::min<Duration>(wait, kLongestWait)}));
  if (answer.batches.empty()) return std::nullopt;
  const std::lock_guard lock(mutex_);
  held_[answer.batches[0].id] = asked + SurelyOurs(lease_);
  return std::move(answer.batches[0]);
}

Status GroupMember::Finish(const TakenBatch& batch, std::string result) {
  return Finish(batch, std::move(result), {});
}

std::string GroupMember::TakeLossWarning() {
  const std::lock_guard lock(mutex_);
  return std::exchange(told_loss_, loss_) == loss_ ? "" : loss_;
}

Status GroupMember::Finish(const TakenBatch& batch, std::string result,
                           std::vector<ChunkKey> lost_chunks) {
  const StatusOr<BatchAnswer> answer =
      Ask({.done = {{batch.id, std::move(result)}}, .lost_chunks = std::move(lost_chunks)});
  if (!answer.ok()) return answer.status();
  const std::lock_guard lock(mutex_);
  held_.erase(batch.id);
  if (answer->lost.empty()) return OkStatus();
  return Aborted("batch {} has changed and will be delivered again", batch.id);
}

void GroupMember::GiveBack(const TakenBatch& batch) {
  {
    const std::lock_guard lock(mutex_);
    held_.erase(batch.id);
  }
  (void)Ask({.returned = {batch.id}});  // best effort: it is free when the lease is over
}

void GroupMember::SetTrouble(const std::string& text) {
  const std::lock_guard lock(mutex_);
  if (trouble_.text == text) return;
  // One that goes on under another text began with the first.
  if (trouble_.text.empty()) trouble_.since = Epoch(WallSeconds(SystemClock().WallNow()));
  trouble_.text = text;
  has_news_ = true;
  wake_.notify_all();
}

bool GroupMember::IsLost(const TakenBatch& batch) const {
  const std::lock_guard lock(mutex_);
  const auto held = held_.find(batch.id);
  return held == held_.end() || held->second <= SystemClock().Now();
}

void GroupMember::KeepTelling() {
  std::unique_lock lock(mutex_);
  while (true) {
    wake_.wait_for(lock, lease_ / kTellsOfLease, [this] { return stopping_ || has_news_; });
    if (stopping_) return;
    has_news_ = false;
    BatchOrder order;
    for (const auto& [id, until] : held_) order.held.push_back(id);
    const std::vector<std::string> told = order.held;
    const Instant asked = SystemClock().Now();
    lock.unlock();
    const StatusOr<BatchAnswer> answer = Ask(std::move(order));
    lock.lock();
    if (!answer.ok()) continue;  // the ring is told the next time
    for (const std::string& id : answer->lost) held_.erase(id);
    for (const std::string& id : told) {
      if (const auto held = held_.find(id); held != held_.end()) {
        held->second = asked + SurelyOurs(lease_);
      }
    }
  }
}

}  // namespace carillon
