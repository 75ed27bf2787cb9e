#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace carillon {

// A hook's delivery record of one hour: each second with the revision that was delivered, so that
// late events are seen. Pure. One caller at a time.
class Delivered {
 public:
  static constexpr std::uint64_t kHour = 3600;

  explicit Delivered(std::uint64_t hour = 0) : hour_(hour) {}

  std::uint64_t hour() const { return hour_; }
  // All seconds before this one were delivered, or postponed for a later retry.
  std::uint64_t end() const { return end_; }
  void AdvanceTo(std::uint64_t end) { end_ = std::max(end_, end); }

  bool Has(std::uint64_t epoch, std::uint64_t revision) const;
  // Whether the second was delivered or postponed, in any revision.
  bool Knows(std::uint64_t epoch) const;
  void Add(std::uint64_t epoch, std::uint64_t revision);
  // Postpones the delivery of a second because the hook's HTTP request for it failed. `why`: the
  // error.
  void PutOff(std::uint64_t epoch, std::string why);
  // Drops a postponed second without a retry.
  void Forget(std::uint64_t epoch) { put_off_.erase(epoch); }
  const std::map<std::uint64_t, std::string>& put_off() const { return put_off_; }

  // The error that blocks the hook; empty: none.
  std::string trouble;

  std::string Encode() const;
  // DATA_LOSS: not what Encode wrote.
  static StatusOr<Delivered> Decode(std::string_view line);

 private:
  std::uint64_t hour_;
  std::uint64_t end_ = 0;
  std::vector<std::uint32_t> revisions_;  // of its seconds; 0: not delivered
  std::map<std::uint64_t, std::string> put_off_;
};

}  // namespace carillon
