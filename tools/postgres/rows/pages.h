#pragma once

#include <cstdint>
#include <optional>
#include <string>

// A node gives a limited number of rows at once, so a scan takes them by pages. Pure.
namespace carillon::postgres {

enum class Reading : std::uint8_t {
  kGroups,       // one page, whose rows have no second
  kOldestFirst,  // by second
  kNewestFirst,  // by time
};

// What to ask next, and which rows may be given out. Each row comes with its second. Where a page
// is full its last second may be cut: those rows are dropped, and the next page begins with them.
class Pages {
 public:
  // `wanted`: so many rows are enough, as far as it is known; else 0.
  Pages(Reading reading, std::uint64_t wanted);

  // What follows the conditions of the question: " AND epoch >= 12 LIMIT 2000".
  std::string Tail(bool has_conditions) const;

  // A row of the second `epoch` has come. False: it was given out before.
  bool Add(std::int64_t epoch);
  // So many rows, the last that were added, may have to be dropped.
  std::uint64_t held() const { return reading_ == Reading::kGroups ? 0 : held_; }

  struct End {
    std::uint64_t drop = 0;  // rows, the last that were added
    bool has_more = false;   // there may be another page
    bool is_wanted = false;  // it should be asked for at once
    bool is_stuck = false;   // a second has more rows than a node gives
  };
  // The page has ended.
  End Finish();

 private:
  Reading reading_;
  bool has_all_wanted_ = false;  // at the end of this page
  std::uint64_t limit_;
  std::optional<std::int64_t> from_;
  std::uint64_t skip_ = 0;  // rows that this page begins with were given out before
  std::uint64_t rows_ = 0;  // of this page
  std::int64_t last_ = 0;   // the second of its last row
  std::uint64_t seen_ = 0;  // rows of that second
  std::uint64_t held_ = 0;  // those of them that were not given out before
};

}  // namespace carillon::postgres
