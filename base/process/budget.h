#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "base/bytes.h"
#include "base/status.h"

namespace carillon {

// A limited amount of one resource, such as bytes or connections, that many holders share. A
// request beyond the limit is refused at once; nobody waits. Threads: any, at once.
class Budget {
 public:
  struct Options {
    std::size_t limit = 0;
    Status refusal = ResourceExhausted("the limit is reached");  // for a request that does not fit
    // If not 0, the last eighth of the limit is reserved for holders of at most this amount, so
    // that large holders cannot lock small ones out.
    std::size_t small = 0;
    // An optional larger budget. Each amount taken here is also taken from the parent, which treats
    // this whole budget as one holder.
    std::shared_ptr<Budget> parent = {};
  };
  explicit Budget(Options options) : options_(std::move(options)) {}
  Budget(const Budget&) = delete;
  Budget& operator=(const Budget&) = delete;

  // Takes `amount` for a holder that has `held` already. After an error nothing is taken. Prefer a
  // Lease, which gives the amount back by itself.
  Status Take(std::size_t amount, std::size_t held = 0);
  void Give(std::size_t amount);

  std::size_t limit() const { return options_.limit; }
  std::size_t used() const { return used_; }
  std::size_t peak() const { return peak_; }  // of used(); approximate if threads race
  // Whether at least half of the limit is used, so that the next Lease::Cover may be refused. Idle
  // holders should release their leases.
  bool is_short() const { return used_ >= options_.limit / 2; }
  std::uint64_t refusals() const { return refusals_; }

 private:
  const Options options_;
  std::atomic<std::size_t> used_{0};
  std::atomic<std::size_t> peak_{0};
  std::atomic<std::uint64_t> refusals_{0};
};

// A part of a budget, which is given back when the lease is destroyed. One caller at a time.
class Lease {
 public:
  // Without a budget, every size is granted.
  Lease() = default;
  explicit Lease(std::shared_ptr<Budget> budget) : budget_(std::move(budget)) {}
  Lease(Lease&& other) noexcept;
  Lease& operator=(Lease&& other) noexcept;
  ~Lease();

  // Sets the amount that the lease holds. If the budget has no room, returns its error
  // (Budget::Options::refusal), and the size stays as it was. Shrinking never fails.
  Status Resize(std::size_t size);
  // Grows the lease to at least `size`, or returns the budget's error (Budget::Options::refusal). A
  // size above half of the budget's limit is charged as that half, so that an item of any size can
  // be held while the budget is nearly unused.
  Status Cover(std::size_t size);

  std::size_t size() const { return size_; }
  const std::shared_ptr<Budget>& budget() const { return budget_; }

 private:
  std::shared_ptr<Budget> budget_;
  std::size_t size_ = 0;
};

// Returns the same bytes, whose size is charged to `budget` until the last reference to them is
// gone. At most half of the budget's limit is charged. If the charge does not fit, returns the
// budget's error (Budget::Options::refusal).
StatusOr<SharedBytes> Charge(std::shared_ptr<Budget> budget, SharedBytes bytes);

}  // namespace carillon
