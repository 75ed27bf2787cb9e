#include "base/process/budget.h"

#include <algorithm>
#include <utility>

namespace carillon {

Status Budget::Take(std::size_t amount, std::size_t held) {
  const bool is_large = options_.small != 0 && held + amount > options_.small;
  const std::size_t most = options_.limit - (is_large ? options_.limit / 8 : 0);
  std::size_t used = used_.load();
  do {
    if (amount > most - std::min(most, used)) {
      ++refusals_;
      return options_.refusal;
    }
  } while (!used_.compare_exchange_weak(used, used + amount));
  if (used + amount > peak_) peak_ = used + amount;
  if (options_.parent == nullptr) return OkStatus();
  Status status = options_.parent->Take(amount, used);
  if (!status.ok()) used_ -= amount;
  return status;
}

void Budget::Give(std::size_t amount) {
  used_ -= amount;
  if (options_.parent != nullptr) options_.parent->Give(amount);
}

Lease::Lease(Lease&& other) noexcept
    : budget_(std::move(other.budget_)), size_(std::exchange(other.size_, 0)) {}

Lease& Lease::operator=(Lease&& other) noexcept {
  Lease taken(std::move(other));
  std::swap(budget_, taken.budget_);
  std::swap(size_, taken.size_);
  return *this;
}

Lease::~Lease() {
  if (budget_ != nullptr) budget_->Give(size_);
}

Status Lease::Resize(std::size_t size) {
  if (budget_ != nullptr && size > size_) RETURN_IF_ERROR(budget_->Take(size - size_, size_));
  if (budget_ != nullptr && size < size_) budget_->Give(size_ - size);
  size_ = size;
  return OkStatus();
}

Status Lease::Cover(std::size_t size) {
  if (budget_ != nullptr) size = std::min(size, std::max<std::size_t>(budget_->limit() / 2, 1));
  return size > size_ ? Resize(size) : OkStatus();
}

StatusOr<SharedBytes> Charge(std::shared_ptr<Budget> budget, SharedBytes bytes) {
  struct Charged {
    Lease lease;
    SharedBytes bytes;
  };
  Lease lease(std::move(budget));
  RETURN_IF_ERROR(lease.Cover(bytes.size()));
  const ByteSpan view = bytes.view();
  return SharedBytes(
      std::make_shared<Charged>(Charged{.lease = std::move(lease), .bytes = std::move(bytes)}),
      view);
}

}  // namespace carillon
