#include "tools/carillon/verbs/load_pipe.h"

#include <utility>

#include <poll.h>

#include "base/time/moment.h"
#include "client/transport/retry_deadline.h"
#include "tools/carillon/session.h"

namespace carillon {

PipeWatch::PipeWatch(Options options) : options_(std::move(options)), thread_([this] { Run(); }) {}

// The writers' destructors may still call the cluster.
PipeWatch::~PipeWatch() {
  {
    const std::lock_guard lock(mutex_);
    is_ending_ = true;
  }
  wake_.notify_all();
  thread_.join();
  if (!options_.timeout) return;
  SetRetryDeadline(deadline_.value_or(SystemClock().Now() + *options_.timeout));
}

bool PipeWatch::IsOpen() const {
  pollfd entry{.fd = options_.pipe, .events = POLLRDHUP, .revents = 0};
  return !is_closed_ && !options_.is_stopped() && ::poll(&entry, 1, 0) <= 0;
}

void PipeWatch::Run() {
  constexpr auto kCheckEvery = std::chrono::milliseconds(250);
  std::unique_lock lock(mutex_);
  while (!wake_.wait_for(lock, kCheckEvery, [this] { return is_ending_; })) {
    Check(SystemClock().Now());
  }
}

void PipeWatch::Check(Instant now) {
  constexpr Duration kReportAfter = std::chrono::seconds(5);
  if (!options_.timeout) return;
  const std::uint64_t acknowledged = options_.acknowledged();
  const std::uint64_t retries = options_.retries();
  const bool has_advanced = std::exchange(acknowledged_, acknowledged) != acknowledged;
  const bool has_retried = std::exchange(retries_, retries) != retries;
  if (has_advanced) {
    failing_since_.reset();
    if (std::exchange(has_reported_, false)) PrintError("the cluster stores events again");
  } else if (has_retried) {
    if (!failing_since_) failing_since_ = now;
    const bool is_long = now - *failing_since_ >= kReportAfter;
    if (is_long && IsOpen() && !std::exchange(has_reported_, true)) {
      PrintError("the cluster is unreachable or refuses writes; waiting while the pipe is open");
    }
  }
  if (IsOpen()) {
    deadline_.reset();  // a named pipe may get another writer
  } else if (!deadline_ || has_advanced) {
    deadline_ = now + *options_.timeout;
  }
  SetRetryDeadline(deadline_.value_or(Instant::max()));
}

std::optional<Epoch> HeldSeconds::Oldest(EpochRange seconds) const {
  std::optional<Epoch> oldest;
  for (const auto& [cell, before] : *befores_) {
    const std::optional<Epoch> held = before.OldestHeld(seconds);
    if (held && (!oldest || *held < *oldest)) oldest = held;
  }
  return oldest;
}

StatusOr<std::optional<Epoch>> HeldSeconds::Find(EpochRange seconds) {
  const std::optional<Epoch> oldest = Oldest(seconds);
  if (std::exchange(oldest_, oldest) != oldest) delayed_seals_ = 0;
  if (!oldest || ++delayed_seals_ <= kMaxDelayedSeals) return oldest;
  for (auto& [cell, before] : *befores_) RETURN_IF_ERROR(before.Flush(seconds));
  return std::optional<Epoch>();
}

std::optional<Epoch> PipeTime::At(Epoch now) {
  if (argument_.empty()) return std::nullopt;
  if (!read_at_ || now < *read_at_ || now.value() >= read_at_->value() + kLongestBurstSeconds) {
    read_at_ = now;
  }
  const StatusOr<Epoch> time = ParseMoment("--time", argument_, *read_at_);
  return time.ok() ? std::optional(*time) : std::nullopt;
}

}  // namespace carillon
