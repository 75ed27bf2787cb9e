#include "collector/pipeline/sealer.h"

#include <algorithm>
#include <future>
#include <memory>
#include <utility>

namespace carillon {
namespace {

constexpr Duration kBeatEvery = std::chrono::seconds(1);

}  // namespace

Sealer::Sealer(SealerOptions options, std::function<Progress(Epoch)> look)
    : options_(std::move(options)),
      look_(std::move(look)),
      bounds_(std::chrono::duration_cast<std::chrono::milliseconds>(options_.lateness).count()) {}

Sealer::~Sealer() {
  Stop();
}

void Sealer::Start() {
  thread_ = std::thread([this] { Loop(); });
}

// What still waits to be committed is not sent any more: it stays in the spool.
void Sealer::Stop() {
  {
    const std::lock_guard lock(mutex_);
    if (std::exchange(stopping_, true)) return;
    waiting_.clear();
  }
  wake_.notify_one();
  if (!thread_.joinable()) return;
  thread_.join();
  SayGoodbye();
}

std::int64_t Sealer::NowMs() const {
  const auto now = options_.clock->WallNow().time_since_epoch();
  return std::chrono::floor<std::chrono::milliseconds>(now).count();
}

SealBounds::Token Sealer::Begin() {
  const std::int64_t now = NowMs();
  const std::lock_guard lock(mutex_);
  return bounds_.Begin(now);
}

void Sealer::End(SealBounds::Token token) {
  const std::lock_guard lock(mutex_);
  bounds_.End(token);
}

void Sealer::HandleKept(SealBounds::Token token, std::uint64_t number) {
  const std::lock_guard lock(mutex_);
  bounds_.HandleKept(token, number);
}

void Sealer::HandlePacked(std::uint64_t number) {
  const std::lock_guard lock(mutex_);
  bounds_.HandlePacked(number);
}

void Sealer::Commit(const carillon::Commit& commit, std::function<void(Status)> done) {
  {
    const std::lock_guard lock(mutex_);
    if (!announced_.contains(commit.bucket) && !stopping_) {
      waiting_[commit.bucket].push_back({commit, std::move(done)});
      wake_.notify_one();
      return;
    }
  }
  options_.store->CommitSecond(commit, std::move(done));
}

void Sealer::Loop() {
  Instant beat_at = options_.clock->Now() + kBeatEvery;
  while (true) {
    std::string bucket;
    {
      std::unique_lock lock(mutex_);
      const Duration wait = std::clamp<Duration>(beat_at - options_.clock->Now(), {}, kBeatEvery);
      wake_.wait_for(lock, wait, [this] { return stopping_ || !waiting_.empty(); });
      if (stopping_) return;
      if (!waiting_.empty()) bucket = waiting_.begin()->first;
    }
    if (!bucket.empty()) Announce(bucket);
    if (options_.clock->Now() < beat_at) continue;
    Beat();
    beat_at = options_.clock->Now() + kBeatEvery;
  }
}

carillon::Commit Sealer::SealOf(const std::string& bucket, std::uint64_t marks, Epoch epoch) const {
  return {.bucket = bucket,
          .epoch = Epoch(static_cast<std::uint64_t>(NowMs() / 1000)),
          .dc = options_.dc,
          .chunks = {},
          .seal = Seal{.writer = options_.number | marks, .epoch = epoch}};
}

// Nothing that is complete is reopened: what this collector adds there came late.
void Sealer::Announce(const std::string& bucket) {
  const Epoch complete = options_.store->CompleteUpTo(bucket, options_.dc);
  std::promise<Status> answer;
  options_.store->CommitSecond(SealOf(bucket, 0, complete),
                               [&](const Status& status) { answer.set_value(status); });
  const Status announced = answer.get_future().get();
  std::vector<Waiting> commits;
  {
    const std::lock_guard lock(mutex_);
    // When it fails the commits say why, and the next ones announce again.
    if (announced.ok()) announced_.emplace(bucket, std::make_shared<std::atomic<bool>>(false));
    const auto waiting = waiting_.find(bucket);
    if (waiting == waiting_.end()) return;
    commits = std::move(waiting->second);
    waiting_.erase(waiting);
  }
  for (Waiting& one : commits) {
    options_.store->CommitSecond(one.commit, std::move(one.done));
  }
}

void Sealer::Beat() {
  Epoch sealed;
  {
    const std::lock_guard lock(mutex_);
    std::erase_if(announced_, [](const auto& one) { return one.second->load(); });
    if (announced_.empty()) return;
    sealed = bounds_.sealed();
  }
  const Progress progress = look_(sealed);
  std::string bucket;
  std::shared_ptr<std::atomic<bool>> is_removed;
  {
    const std::lock_guard lock(mutex_);
    if (progress.ready) sealed = bounds_.Advance(progress.written_ms, progress.waiting);
    bucket = announced_.begin()->first;
    is_removed = announced_.begin()->second;
  }
  // Also when there is nothing new: it says that the collector lives.
  options_.store->CommitSecond(
      SealOf(bucket, Seal::kOfAllBuckets, std::max(sealed, Seal::kNothing)),
      [is_removed](const Status& status) {
        if (status.code() == StatusCode::kNotFound) *is_removed = true;
      });
}

void Sealer::SayGoodbye() {
  if (announced_.empty()) return;
  const auto said = std::make_shared<std::promise<void>>();
  std::future<void> heard = said->get_future();
  options_.store->CommitSecond(
      SealOf(announced_.begin()->first, Seal::kOfAllBuckets | Seal::kLeaves,
             std::max(bounds_.sealed(), Seal::kNothing)),
      [said](const Status&) { said->set_value(); });
  heard.wait_for(kGoodbyeTime);
}

}  // namespace carillon
