#include "server/feed/hook_pace.h"

#include <algorithm>
#include <utility>

#include "base/model/completeness.h"
#include "feed/sink.h"

namespace carillon {
namespace {

constexpr Duration kAskForSealsEvery = std::chrono::milliseconds(250);

std::string WriterOfHook(const Hook& hook) {
  return WriterNameOf("hook." + hook.name);
}

}  // namespace

StatusOr<std::uint64_t> HookPace::FindLimit(std::uint64_t end, std::uint64_t known_until) {
  const std::uint64_t by_clock = known_until - std::min(known_until, hook_.delay);
  state_.limit = std::max({state_.limit, state_.next_limit, end});
  if (state_.limit >= by_clock || store_->clock().Now() < state_.list_at) {
    return std::min(state_.limit, by_clock);
  }
  const std::uint64_t first =
      std::max(state_.limit, store_->Edges(hook_.bucket).ShownFor(1).value());
  ASSIGN_OR_RETURN(const SecondsAnswer page,
                   store_->ListSeconds(hook_.bucket, EpochsFrom(first, first + 1),
                                       {.takes_partial = true, .lost = LostChunks::kListed}));
  const Sealed sealed = SealedOf(page.watermarks, page.idle_dcs);
  // Another node may have sealed results.
  if (!std::exchange(state_.has_listed, true)) state_.may_be_live = !page.watermarks.empty();
  const bool had_writers = std::exchange(state_.has_writers, sealed.has_live_writer());
  if (!state_.has_writers && !had_writers) return state_.limit = by_clock;
  const std::uint64_t limit =
      state_.has_writers ? std::max(sealed.limit, page.waited_to).value() : by_clock;
  if (limit > state_.limit) {
    RETURN_IF_ERROR(feed_->Poll());
    state_.next_limit = limit;
  } else {
    state_.list_at = store_->clock().Now() + kAskForSealsEvery;
  }
  return state_.limit;
}

Duration HookPace::UntilDue(const EpochSet& pending) const {
  if (state_.next_limit > state_.limit) return Duration(0);
  return std::max(carillon::UntilDue(pending, store_->clock(), hook_.delay),
                  state_.list_at - store_->clock().Now());
}

// A hook that is far behind does not seal, so that it holds back no reader for long.
Duration HookPace::SealResults(std::uint64_t end, bool may_seal) {
  if (hook_.store.empty()) return kNoTurn;
  if (!state_.has_writers || !may_seal) {
    const bool is_done = end >= std::max(state_.limit, state_.next_limit);
    if (may_seal ? is_done : state_.sealed_end > 0) Leave();
    return kNoTurn;
  }
  const std::uint64_t now = store_->NowSeconds();
  if (end > state_.sealed_end && end + hook_.delay + (2 * kWriterWaitSeconds) > now) {
    state_.may_be_live = true;
    const Status sealed =
        store_->CommitSecond({.bucket = hook_.StoreBucket(),
                              .epoch = Epoch(now),
                              .dc = kAnswerDc,
                              .seal = SealOf(WriterOfHook(hook_), Epoch(end - 1))});
    if (sealed.ok()) state_.sealed_end = end;
  }
  return UntilSecond(now + 1, store_->clock());
}

void HookPace::Leave() {
  if (hook_.store.empty() || !state_.may_be_live) return;
  const Status left = store_->CommitSecond(CommitOfLeave(
      hook_.StoreBucket(), kAnswerDc, WriterOfHook(hook_), Epoch(store_->NowSeconds())));
  state_.may_be_live = !left.ok();
  state_.sealed_end = 0;
}

}  // namespace carillon
