#pragma once

#include <cstdint>
#include <functional>

#include "base/status.h"

// The budget for the work of one expression over one row. Evaluate charges each step of the
// expression. A function whose work can exceed the size of its arguments charges the rest itself.
// An expression that exceeds the budget is null, with a warning. Each thread has its own budget.
// Pure. Design: docs/design/0022-budgets.md.
namespace carillon::sql {

// A unit of work is to read one byte of a string, about a nanosecond.
inline constexpr std::uint64_t kWorkOfStep = 16;
inline constexpr std::uint64_t kMaxWork = std::uint64_t{1} << 32;
// An expression polls after each so many units. Cheaper ones rely on the polls between rows.
inline constexpr std::uint64_t kWorkBetweenPolls = std::uint64_t{1} << 16;

// While a WorkScope exists, long expressions on its thread call `poll`, as Limits::poll. After an
// error they end at once with null, so the results of the scope are wrong, and the caller must
// return status() instead. WithPoll does that. Scopes may nest; the innermost one counts.
class WorkScope {
 public:
  // `poll` outlives the scope, and may be empty.
  explicit WorkScope(const std::function<Status()>& poll);
  ~WorkScope();
  WorkScope(const WorkScope&) = delete;
  WorkScope& operator=(const WorkScope&) = delete;

  // The first error of `poll`.
  const Status& status() const { return status_; }
  // Whether an expression has exceeded its budget.
  bool has_exceeded() const { return has_exceeded_; }

 private:
  friend class WorkBudget;

  const std::function<Status()>& poll_;
  WorkScope* const outer_;
  Status status_;
  bool has_exceeded_ = false;
};

// Returns the Status or StatusOr of `compute`, or the error with which `poll` has interrupted it.
template <typename Compute>
auto WithPoll(const std::function<Status()>& poll, const Compute& compute) -> decltype(compute()) {
  WorkScope scope(poll);  // NOLINT(misc-const-correctness): expressions change it
  auto result = compute();
  if (!scope.status().ok()) return scope.status();
  return result;
}

class WorkBudget {
 public:
  enum class State : std::uint8_t { kRunning, kExceeded, kInterrupted };

  // Begins an expression.
  void Reset() {
    spent_ = 0;
    check_at_ = kWorkBetweenPolls;
    state_ = State::kRunning;
  }
  // False: the expression must end. Evaluate discards whatever a function returns then.
  bool Spend(std::uint64_t work) {
    spent_ += work;
    return spent_ < check_at_ || Check();
  }
  State state() const { return state_; }

 private:
  friend class WorkScope;
  bool Check();

  std::uint64_t spent_ = 0;
  std::uint64_t check_at_ = kWorkBetweenPolls;
  State state_ = State::kRunning;
  WorkScope* scope_ = nullptr;
};

inline constinit thread_local WorkBudget work_budget;

}  // namespace carillon::sql
