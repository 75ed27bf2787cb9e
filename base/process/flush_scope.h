#pragma once

#include <functional>
#include <memory>
#include <vector>

namespace carillon {

// Something that gathers what is given to it and hands all of it on when it is told to.
class Flushable {
 public:
  virtual ~Flushable() = default;
  // Threads: any.
  virtual void Flush() = 0;
};

// One whose Flush calls `flush`.
std::shared_ptr<Flushable> FlushableOf(std::function<void()> flush);

// While one lives on a thread, what that thread sends may be gathered; its end flushes it. So many
// small messages that one piece of work gives rise to go out together, and nothing waits for a
// timer. Of nested ones the outermost counts.
//
// A thread must not wait for an answer within one. Not to be moved to another thread.
class FlushScope {
 public:
  FlushScope();
  ~FlushScope();
  FlushScope(const FlushScope&) = delete;
  FlushScope& operator=(const FlushScope&) = delete;

  // True: `what` is flushed at the end of the scope that is open on this thread. False: none is.
  static bool Defer(std::shared_ptr<Flushable> what);

 private:
  FlushScope* const outer_;
  std::vector<std::shared_ptr<Flushable>> deferred_;
};

// While one lives on a thread, that thread only queues messages that are too large to be gathered
// by a FlushScope. Its end flushes them. So a thread can leave a serial section before it encrypts
// and writes. Of nested ones the innermost counts.
//
// A thread must not wait for an answer within one. Not to be moved to another thread.
class FlushHold {
 public:
  FlushHold();
  ~FlushHold();
  FlushHold(const FlushHold&) = delete;
  FlushHold& operator=(const FlushHold&) = delete;

  // True: `what` is flushed at the end of the hold that is open on this thread. False: none is.
  static bool Defer(std::shared_ptr<Flushable> what);

 private:
  FlushHold* const outer_;
  std::vector<std::shared_ptr<Flushable>> deferred_;
};

}  // namespace carillon
