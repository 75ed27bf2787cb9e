#include "base/process/log_queue.h"

#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <utility>

#include "base/process/work.h"

namespace carillon {

LogQueue::LogQueue(int descriptor, std::function<std::string(std::uint64_t)> notice_of)
    : descriptor_(descriptor), notice_of_(std::move(notice_of)) {
  // The thread must not take the signals for which the program waits.
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  thread_ = StartThread(WorkKind::kUpkeep, "log", [this] { Loop(); });
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

LogQueue::~LogQueue() {
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  wake_.notify_one();
  thread_.join();
}

void LogQueue::Add(std::string_view line) {
  {
    const std::lock_guard lock(mutex_);
    // After a drop, shorter lines go too: the notice then stands where the gap is.
    if (dropped_after_waiting_ > 0 ||
        (!waiting_.empty() && waiting_.size() + line.size() > kMaxBytes)) {
      ++dropped_after_waiting_;
      ++dropped_;
      return;
    }
    waiting_ += line;
    added_bytes_ += line.size();
  }
  wake_.notify_one();
}

bool LogQueue::Flush(Duration patience) const {
  const std::uint64_t wanted = added_bytes_;
  for (auto ms = patience / std::chrono::milliseconds(1); finished_bytes_ < wanted; --ms) {
    if (ms <= 0) return false;
    (void)::poll(nullptr, 0, 1);
  }
  return true;
}

void LogQueue::Loop() {
  while (true) {
    std::unique_lock lock(mutex_);
    wake_.wait(lock, [this] { return !waiting_.empty() || is_stopping_; });
    if (waiting_.empty()) return;
    const std::string lines = std::exchange(waiting_, {});
    const std::uint64_t dropped = std::exchange(dropped_after_waiting_, 0);
    lock.unlock();
    Write(lines);
    if (dropped > 0) Write(notice_of_(dropped));
    finished_bytes_ += lines.size();
  }
}

// Each write has whole lines, and is short enough that a pipe never mixes it with another's.
void LogQueue::Write(std::string_view lines) {
  while (!lines.empty()) {
    const std::size_t end = lines.substr(0, PIPE_BUF).rfind('\n');
    const std::size_t size = end == std::string_view::npos ? lines.size() : end + 1;
    const ssize_t written = ::write(descriptor_, lines.data(), size);
    if (written > 0) {
      lines.remove_prefix(static_cast<std::size_t>(written));
    } else if (written < 0 && (errno == EAGAIN || errno == EINTR)) {
      pollfd output{.fd = descriptor_, .events = POLLOUT, .revents = 0};
      (void)::poll(&output, 1, -1);
    } else {
      dropped_ += static_cast<std::uint64_t>(std::ranges::count(lines, '\n'));
      return;
    }
  }
}

}  // namespace carillon
