#include "query/functions/work_budget.h"

#include <utility>

namespace carillon::sql {

WorkScope::WorkScope(const std::function<Status()>& poll)
    : poll_(poll), outer_(std::exchange(work_budget.scope_, this)) {}

WorkScope::~WorkScope() {
  work_budget.scope_ = outer_;
}

// After a stop, check_at_ stays behind, so that each further Spend comes here.
bool WorkBudget::Check() {
  if (state_ != State::kRunning) return false;
  if (spent_ >= kMaxWork) {
    if (scope_ != nullptr) scope_->has_exceeded_ = true;
    state_ = State::kExceeded;
    return false;
  }
  if (scope_ != nullptr && scope_->poll_) {
    if (scope_->status_.ok()) scope_->status_ = scope_->poll_();
    if (!scope_->status_.ok()) {
      state_ = State::kInterrupted;
      return false;
    }
  }
  check_at_ = spent_ + kWorkBetweenPolls;
  return true;
}

}  // namespace carillon::sql
