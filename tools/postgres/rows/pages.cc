#include "tools/postgres/rows/pages.h"

#include <algorithm>

#include <fmt/format.h>

namespace carillon::postgres {
namespace {

constexpr std::uint64_t kFirstRows = 2'000;  // little, as LIMIT is not always known
constexpr std::uint64_t kMaxRows = 128'000;
constexpr std::uint64_t kGrowth = 8;
constexpr std::uint64_t kMaxRowsOfNode = 1'000'000;  // docs/reference/SQL.md, "Limits"

}  // namespace

Pages::Pages(Reading reading, std::uint64_t wanted)
    : reading_(reading),
      has_all_wanted_(wanted > 0 && wanted <= kMaxRows),
      limit_(has_all_wanted_ ? wanted : kFirstRows) {}

std::string Pages::Tail(bool has_conditions) const {
  if (reading_ == Reading::kGroups) return "";
  const bool is_newest = reading_ == Reading::kNewestFirst;
  std::string tail;
  if (from_) {
    tail = fmt::format(" {} epoch {} {}", has_conditions ? "AND" : "WHERE",
                       is_newest ? "<=" : ">=", *from_);
  }
  return tail + fmt::format("{} LIMIT {}", is_newest ? " ORDER BY time DESC" : "", limit_);
}

bool Pages::Add(std::int64_t epoch) {
  if (rows_++ == 0 || epoch != last_) {
    last_ = epoch;
    seen_ = 0;
    held_ = 0;
  }
  ++seen_;
  if (rows_ <= skip_) return false;
  ++held_;
  return true;
}

Pages::End Pages::Finish() {
  if (reading_ == Reading::kGroups || rows_ < limit_) {
    held_ = 0;
    return {};
  }
  End end{.has_more = true};
  from_ = last_;
  if (has_all_wanted_) {
    // More is seldom wanted: what the page has of its last second is given out.
    has_all_wanted_ = false;
    skip_ = seen_;
    limit_ = std::max(kFirstRows, kGrowth * skip_);
  } else {
    const bool is_one_second = seen_ == rows_;
    end.drop = held_;
    end.is_wanted = true;
    end.is_stuck = is_one_second && limit_ == kMaxRowsOfNode;
    if (is_one_second) {
      limit_ = std::min(limit_ * kGrowth, kMaxRowsOfNode);
    } else {
      skip_ = 0;
      limit_ = std::max(limit_, std::min(limit_ * kGrowth, kMaxRows));
    }
  }
  rows_ = 0;
  held_ = 0;
  return end;
}

}  // namespace carillon::postgres
