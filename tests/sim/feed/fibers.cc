#include "tests/sim/feed/fibers.h"

#include <ucontext.h>

#include <array>

#include "base/check.h"

namespace carillon {
namespace {

thread_local Fibers* entered_fibers = nullptr;  // makecontext passes no pointer

// The compiler takes getcontext for a call that returns twice, so nothing else stands beside it.
[[gnu::noinline]] void InitContext(ucontext_t* context) {
  CHECK(::getcontext(context) == 0);
}

}  // namespace

struct Fibers::Fiber {
  using Stack = std::array<char, std::size_t{1} << 20>;
  std::unique_ptr<Stack> stack = std::make_unique_for_overwrite<Stack>();
  ucontext_t own{};
  ucontext_t caller{};
  std::function<void()> body;  // null: it has ended
};

Fibers::Fibers(EventQueue* events) : events_(events) {}

Fibers::~Fibers() {
  End();
}

void Fibers::Enter() {
  Fiber& fiber = *entered_fibers->fibers_.at(entered_fibers->running_);
  fiber.body();
  fiber.body = nullptr;
}

void Fibers::Spawn(std::function<void()> body) {
  if (spare_.empty()) spare_.push_back(std::make_unique<Fiber>());
  Fiber& fiber = *(fibers_[++last_id_] = std::move(spare_.back()));
  spare_.pop_back();
  fiber.body = std::move(body);
  InitContext(&fiber.own);
  fiber.own.uc_stack.ss_sp = fiber.stack->data();
  fiber.own.uc_stack.ss_size = fiber.stack->size();
  fiber.own.uc_link = &fiber.caller;
  ::makecontext(&fiber.own, Enter, 0);
  events_->After(0, [this, id = last_id_] { Resume(id); });
}

void Fibers::Resume(std::uint64_t id) {
  const auto found = fibers_.find(id);
  if (found == fibers_.end()) return;
  Fiber& fiber = *found->second;
  running_ = id;
  entered_fibers = this;
  CHECK(::swapcontext(&fiber.caller, &fiber.own) == 0);
  if (fiber.body) return;
  spare_.push_back(std::move(found->second));
  fibers_.erase(found);
}

void Fibers::Suspend() {
  Fiber& fiber = *fibers_.at(running_);
  CHECK(::swapcontext(&fiber.own, &fiber.caller) == 0);
}

bool Fibers::Sleep(std::uint64_t time) {
  return Await<bool>([&](const auto& wake) { events_->After(time, [wake] { wake(true); }); })
      .has_value();
}

void Fibers::End() {
  is_ending_ = true;
  while (!fibers_.empty()) {
    for (auto next = fibers_.begin(); next != fibers_.end(); next = fibers_.upper_bound(running_)) {
      Resume(next->first);
    }
  }
}

}  // namespace carillon
