#include "feed/shared_feed.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/model/expiry.h"

namespace carillon {

void SharedFeed::SetListener(const void* owner, Listener listener) {
  const std::lock_guard lock(mutex_);
  std::erase_if(listeners_, [owner](const auto& one) { return one.first == owner; });
  if (listener) listeners_.emplace_back(owner, std::move(listener));
}

void SharedFeed::NoteTtl(const std::string& bucket) {
  const std::optional<BucketProperties> properties = store_->FindBucket(bucket);
  if (!properties) return;
  std::uint64_t& shortest = ttls_.try_emplace(bucket, properties->ttl_seconds).first->second;
  if (IsLongerTtl(shortest, properties->ttl_seconds)) shortest = properties->ttl_seconds;
}

bool SharedFeed::TakeLongerTtls() {
  bool has_longer = false;
  for (auto at = ttls_.begin(); at != ttls_.end();) {
    const std::optional<BucketProperties> properties = store_->FindBucket(at->first);
    if (!properties) {
      at = ttls_.erase(at);
      continue;
    }
    has_longer = has_longer || IsLongerTtl(properties->ttl_seconds, at->second);
    at->second = properties->ttl_seconds;
    ++at;
  }
  return has_longer;
}

Status SharedFeed::Poll() {
  std::unique_lock lock(mutex_);
  const ChangeCursor cursor = feed_.cursor();
  lock.unlock();
  const std::uint64_t now = store_->NowSeconds();
  const Instant began = store_->clock().Now();
  ASSIGN_OR_RETURN(ChangesAnswer answer, store_->ListChanges(cursor));
  lock.lock();
  polled_at_ = std::max(polled_at_, began);
  feed_.ExpirePages(store_->clock().Now());
  if (TakeLongerTtls()) answer.has_gap = true;
  // A clock that is set back shows seconds again that had seemed expired.
  if (IsFromFuture(std::exchange(polled_second_, now), now)) answer.has_gap = true;
  const Feed::News news = feed_.HandleChanges(std::move(answer));
  for (const auto& [owner, listener] : listeners_) listener(news, now);
  return OkStatus();
}

Status SharedFeed::PollUnlessRecent(Duration max_age) {
  std::unique_lock lock(mutex_);
  const int others = static_cast<int>(feed_.cursor().size()) - 1;
  const Duration pause = Duration(std::chrono::seconds(others)) / kIdleRequestsPerSecond;
  const Instant due = polled_at_ + std::max(max_age, std::min(pause, kLongestIdlePause));
  lock.unlock();
  return store_->clock().Now() < due ? OkStatus() : Poll();
}

bool SharedFeed::SeesAll(const std::string& bucket) {
  const std::optional<BucketProperties> properties = store_->FindBucket(bucket);
  const std::lock_guard lock(mutex_);
  return properties && feed_.SeesAll(properties->AcksWanted());
}

StatusOr<HoursAnswer> SharedFeed::Tokens(const std::string& bucket, const EpochRange& range) {
  constexpr std::size_t kMaxRequests = 8;
  const std::optional<BucketProperties> properties = store_->FindBucket(bucket);
  if (!properties) return NotFound("no bucket '{}'", bucket);
  RETURN_IF_ERROR(Poll());
  std::unique_lock lock(mutex_);
  NoteTtl(bucket);
  Feed::Lookup lookup = feed_.FindTokens(bucket, range);
  const Feed::Version version = feed_.version();
  const bool saw_all = feed_.SeesAll(properties->AcksWanted());
  lock.unlock();
  if (!saw_all || lookup.unknown.size() > kMaxRequests) lookup = {{}, {WholeHoursOf(range)}};
  HoursAnswer answer{.tokens = std::move(lookup.tokens), .next_from = {}};
  if (lookup.unknown.empty()) return answer;
  for (const EpochRange& hours : lookup.unknown) {
    ASSIGN_OR_RETURN(HoursAnswer read, store_->ListTokens(bucket, hours, /*takes_partial=*/true));
    answer.tokens.merge(read.tokens);
    answer.partial = answer.partial || read.partial;
  }
  RETURN_IF_ERROR(Poll());
  lock.lock();
  if (answer.partial || !saw_all) return answer;
  for (const EpochRange& hours : lookup.unknown) {
    feed_.KeepTokens(bucket, hours, answer.tokens, version);
  }
  return answer;
}

StatusOr<Feed::Page> SharedFeed::List(const std::string& bucket, const EpochRange& range,
                                      std::uint32_t max_chunks) {
  std::unique_lock lock(mutex_);
  if (Feed::Page page = feed_.FindPage(bucket, range)) return page;
  const Feed::Version version = feed_.version();
  NoteTtl(bucket);
  lock.unlock();
  ASSIGN_OR_RETURN(
      SecondsAnswer answer,
      store_->ListSeconds(bucket, range, {.takes_partial = true, .max_chunks = max_chunks}));
  Feed::Page page = std::make_shared<const SecondsAnswer>(std::move(answer));
  lock.lock();
  feed_.KeepPage(bucket, range, page, version, store_->clock().Now());
  return page;
}

}  // namespace carillon
