#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <thread>
#include <unordered_map>
#include <vector>

#include "base/time/clock.h"
#include "net/http/loop_poster.h"

namespace carillon {

// Something with a socket that a loop looks after.
class LoopMember {
 public:
  virtual ~LoopMember() = default;
  // What was watched for is there, or the socket has failed (both).
  virtual void OnReady(bool readable, bool writable) = 0;
  // Called a few times a second: closes what has waited too long.
  virtual void Tick(Instant now) = 0;
  // Closes when nothing is under way, now or later.
  virtual void Drain() = 0;
  // Closes now.
  virtual void Close() = 0;
};

// One thread with its own epoll and the sockets that it looks after: those of different loops share
// nothing. Sockets are watched by level, so that a connection at steady state needs no call to say
// that it reads on.
//
// Threads: its own, except where said.
class SocketLoop {
 public:
  // What one read may bring: whole requests, many at once when they are pipelined.
  static constexpr std::size_t kReadBytes = 64 * 1024;

  SocketLoop();
  ~SocketLoop();
  SocketLoop(const SocketLoop&) = delete;
  SocketLoop& operator=(const SocketLoop&) = delete;

  // Shared by all connections: what a connection leaves unread it keeps for itself.
  char* read_buffer() { return read_buffer_.data(); }

  // Keeps the member until Remove, which also does Unwatch.
  void Add(std::shared_ptr<LoopMember> member);
  void Remove(LoopMember* member);
  // From now on the member hears when its descriptor can be read or written. Requires: Add;
  // one descriptor a member.
  void Watch(LoopMember* member, int descriptor, bool readable, bool writable);
  // The member hears nothing of later waits. Requires: its descriptor is still open. To close it
  // would not do: epoll tells of a socket as long as any thread or process has a hold on it.
  void Unwatch(LoopMember* member);

  // Runs `work`, which may take milliseconds, when all that is ready has had its turn; one such
  // work at a time, so that the next request waits for no more than one.
  void Defer(std::function<void()> work) { deferred_.push_back(std::move(work)); }

  // Whether a line about a client may be logged: one a second, so that nobody fills the log.
  bool MayLog();

  // Any thread: for work that comes from elsewhere.
  const std::shared_ptr<LoopPoster>& poster() const { return poster_; }
  void Post(std::function<void()> work) { poster_->Post(std::move(work)); }

  // Any thread. Start once. Drain asks every member to end; Stop ends the thread, closes what is
  // left, and returns when nothing of it is running.
  void Start();
  void Drain();
  void Stop();

 private:
  struct Kept {
    std::shared_ptr<LoopMember> member;
    int watched = -1;  // its descriptor, once epoll has it
  };

  void Run();
  void HandleReady(Instant until);
  void Sweep(Instant now);
  std::vector<std::shared_ptr<LoopMember>> Members() const;

  const std::shared_ptr<LoopPoster> poster_;
  std::vector<char> read_buffer_;
  std::unordered_map<LoopMember*, Kept> members_;
  std::vector<std::shared_ptr<LoopMember>> removed_;  // until what is ready has been handed out
  std::vector<std::function<void()>> due_;
  std::deque<std::function<void()>> deferred_;
  const int epoll_;
  Instant logged_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace carillon
