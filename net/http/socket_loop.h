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

// An object with a socket that a loop polls.
class LoopMember {
 public:
  virtual ~LoopMember() = default;
  // A watched event has occurred. If the socket has failed, both flags are set.
  virtual void OnReady(bool readable, bool writable) = 0;
  // Called a few times a second, to enforce timeouts.
  virtual void Tick(Instant now) = 0;
  // Closes the socket as soon as no request is in progress.
  virtual void Drain() = 0;
  // Closes now.
  virtual void Close() = 0;
};

// An event loop: one thread with its own epoll and sockets. Loops share no sockets. Epoll is
// level-triggered, so a connection at steady state needs no system call to keep reading.
//
// Threads: its own, except where noted.
class SocketLoop {
 public:
  // The size of one read, which holds many requests if they are pipelined.
  static constexpr std::size_t kReadBytes = 64 * 1024;

  SocketLoop();
  ~SocketLoop();
  SocketLoop(const SocketLoop&) = delete;
  SocketLoop& operator=(const SocketLoop&) = delete;

  // Shared by all connections. A connection copies the bytes that it does not consume.
  char* read_buffer() { return read_buffer_.data(); }

  // The loop holds a reference to `member`, an object with a socket, until Remove is called. Remove
  // also takes the socket out of epoll (Unwatch).
  void Add(std::shared_ptr<LoopMember> member);
  void Remove(LoopMember* member);
  // Sets the events for which the member's OnReady is called.
  // Requires: Add was called, and a member has one descriptor.
  void Watch(LoopMember* member, int descriptor, bool readable, bool writable);
  // Removes the member's descriptor from epoll. Requires: the descriptor is still open. Closing it
  // is not enough: epoll reports a socket as long as any thread or process has a reference to it.
  void Unwatch(LoopMember* member);

  // Runs `work`, which may take milliseconds, after all ready events are handled. The loop runs one
  // such task per iteration, so a request waits for at most one.
  void Defer(std::function<void()> work) { deferred_.push_back(std::move(work)); }

  // Whether a line about a client may be logged. Allows one a second, so clients cannot flood the
  // log.
  bool MayLog();

  // Lets other threads post work to this loop. Threads: any.
  const std::shared_ptr<LoopPoster>& poster() const { return poster_; }
  void Post(std::function<void()> work) { poster_->Post(std::move(work)); }

  // Start starts the loop's thread; call it once. Drain asks each LoopMember to close its socket
  // when no request is in progress. Stop ends the thread, closes the remaining sockets, and returns
  // when no work of the loop is running. Threads: any.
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
  std::vector<std::shared_ptr<LoopMember>> removed_;  // kept until the ready events are handled
  std::vector<std::function<void()>> due_;
  std::deque<std::function<void()>> deferred_;
  const int epoll_;
  Instant logged_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace carillon
