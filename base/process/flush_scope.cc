#include "base/process/flush_scope.h"

#include <utility>

namespace carillon {
namespace {

thread_local FlushScope* outermost = nullptr;
thread_local FlushHold* innermost_hold = nullptr;

class FlushCall final : public Flushable {
 public:
  explicit FlushCall(std::function<void()> flush) : flush_(std::move(flush)) {}
  void Flush() override { flush_(); }

 private:
  const std::function<void()> flush_;
};

}  // namespace

std::shared_ptr<Flushable> FlushableOf(std::function<void()> flush) {
  return std::make_shared<FlushCall>(std::move(flush));
}

FlushScope::FlushScope() : outer_(outermost) {
  if (outermost == nullptr) outermost = this;
}

FlushScope::~FlushScope() {
  if (outer_ != nullptr) return;
  outermost = nullptr;
  for (const auto& what : deferred_) what->Flush();
}

bool FlushScope::Defer(std::shared_ptr<Flushable> what) {
  if (outermost == nullptr) return false;
  outermost->deferred_.push_back(std::move(what));
  return true;
}

FlushHold::FlushHold() : outer_(std::exchange(innermost_hold, this)) {}

FlushHold::~FlushHold() {
  innermost_hold = outer_;
  for (const auto& what : deferred_) what->Flush();
}

bool FlushHold::Defer(std::shared_ptr<Flushable> what) {
  if (innermost_hold == nullptr) return false;
  innermost_hold->deferred_.push_back(std::move(what));
  return true;
}

}  // namespace carillon
