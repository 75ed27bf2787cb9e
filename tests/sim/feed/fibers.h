#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "tests/sim/cluster/event_queue.h"

namespace carillon {

// Runs code that waits, as the threads of a node do, inside a simulated world. Each fiber has a
// stack of its own, and they run one at a time, in the order of the world's events.
class Fibers {
 public:
  explicit Fibers(EventQueue* events);
  ~Fibers();  // End
  Fibers(const Fibers&) = delete;
  Fibers& operator=(const Fibers&) = delete;

  // `body` begins as the next event of this moment.
  void Spawn(std::function<void()> body);

  // On a fiber: calls `start`, and waits for the first call of the function that it is given.
  // nullopt: the world ends.
  template <typename T>
  std::optional<T> Await(const std::function<void(std::function<void(T)>)>& start) {
    if (is_ending_) return std::nullopt;
    const auto result = std::make_shared<std::optional<T>>();
    start([this, result, id = running_](T value) {
      if (result->has_value()) return;
      *result = std::move(value);
      events_->After(0, [this, id] { Resume(id); });
    });
    Suspend();
    return std::move(*result);
  }
  // On a fiber. False: the world ends.
  bool Sleep(std::uint64_t time);
  // On a fiber: as Await, for a caller that waits for another fiber in a loop. While the world
  // ends, it lets each other fiber run once.
  void AwaitFiber(const std::function<void(std::function<void(bool)>)>& start) {
    if (!Await<bool>(start)) Suspend();
  }

  // Runs every fiber to its end. From now on time stands still, and only AwaitFiber waits.
  void End();
  bool is_ending() const { return is_ending_; }

 private:
  struct Fiber;
  static void Enter();
  void Resume(std::uint64_t id);
  void Suspend();

  EventQueue* const events_;
  std::map<std::uint64_t, std::unique_ptr<Fiber>> fibers_;
  std::vector<std::unique_ptr<Fiber>> spare_;  // for their stacks
  std::uint64_t last_id_ = 0;
  std::uint64_t running_ = 0;
  bool is_ending_ = false;
};

}  // namespace carillon
