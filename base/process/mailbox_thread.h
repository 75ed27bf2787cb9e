#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#include "base/process/work.h"
#include "base/time/clock.h"

namespace carillon {

// Messages for one thread. Threads: any, at once; Wait and Pause are for the thread
// that takes them.
template <typename Message>
class Mailbox {
 public:
  // Queues `message`. Returns false, and does not move from `message`, if the mailbox is closed.
  bool Post(Message&& message) {
    const std::lock_guard lock(mutex_);
    if (closed_) return false;
    messages_.push_back(std::move(message));
    if (messages_.size() == 1) wake_.notify_one();
    return true;
  }

  // All messages since the last call, in their order. Waits for one, at most for `wait`; without
  // any it returns an empty list. nullopt: the mailbox is closed.
  std::optional<std::vector<Message>> Wait(Duration wait) {
    std::unique_lock lock(mutex_);
    wake_.wait_for(lock, wait, [this] { return closed_ || !messages_.empty(); });
    if (closed_) return std::nullopt;
    return std::exchange(messages_, {});
  }

  // Sleeps for `time`, even if messages arrive. False: the mailbox is closed.
  bool Pause(Duration time) {
    std::unique_lock lock(mutex_);
    return !wake_.wait_for(lock, time, [this] { return closed_; });
  }

  // Closes the mailbox, so that Post and Wait fail. Returns the messages that were still queued.
  std::vector<Message> Close() {
    const std::lock_guard lock(mutex_);
    closed_ = true;
    wake_.notify_one();
    return std::exchange(messages_, {});
  }

 private:
  std::mutex mutex_;  // guards what follows
  std::condition_variable wake_;
  std::vector<Message> messages_;
  bool closed_ = false;
};

// A thread with a mailbox:
//
//   void Start() { thread_.Start([this] { Loop(); }); }
//   void Loop() {
//     while (auto messages = thread_.Wait(TimeToDeadline())) { ... }
//   }
//
// Messages may be posted before Start. A thread that only works periodically needs no messages: use
// MailboxThread<> and call Pause in its loop. Threads: any, at once; Start and Stop one caller.
template <typename Message = std::monostate>
class MailboxThread {
 public:
  MailboxThread() = default;
  ~MailboxThread() { Stop(); }
  MailboxThread(const MailboxThread&) = delete;
  MailboxThread& operator=(const MailboxThread&) = delete;

  // Starts the thread, which runs `loop`. `loop` must return when Wait returns nullopt.
  void Start(std::function<void()> loop) { thread_ = std::thread(std::move(loop)); }
  // The same for a thread of a node, as StartThread.
  void Start(WorkKind kind, const char* name, std::function<void()> loop) {
    thread_ = StartThread(kind, name, std::move(loop));
  }

  // These three forward to the Mailbox.
  bool Post(Message&& message) { return mailbox_->Post(std::move(message)); }
  std::optional<std::vector<Message>> Wait(Duration wait = std::chrono::hours(1)) {
    return mailbox_->Wait(wait);
  }
  bool Pause(Duration time) { return mailbox_->Pause(time); }

  // Waits until the loop has returned. Returns the messages that it did not take.
  std::vector<Message> Stop() {
    std::vector<Message> left = mailbox_->Close();
    if (thread_.joinable()) thread_.join();
    return left;
  }

  bool is_running() const { return thread_.joinable(); }

  // Shares the mailbox, so that a callback can post safely even after this object is destroyed.
  std::shared_ptr<Mailbox<Message>> mailbox() const { return mailbox_; }

 private:
  const std::shared_ptr<Mailbox<Message>> mailbox_ = std::make_shared<Mailbox<Message>>();
  std::thread thread_;
};

}  // namespace carillon
