#pragma once

#include <cstdint>
#include <optional>
#include <string>

// A node returns a limited number of rows at once, so a scan fetches them in pages. Pure.
namespace carillon::postgres {

enum class Reading : std::uint8_t {
  kGroups,       // one page, whose rows have no second
  kOldestFirst,  // by second
  kNewestFirst,  // by time
};

// Decides which page of a scan to request next, and which rows may go to PostgreSQL. Each row
// carries its second (epoch), and a later page begins with the last second of the page before it. A
// full page may end in the middle of a second: that second's rows are dropped, and the next page
// fetches them again.
class Pages {
 public:
  // `wanted`: the number of rows that the scan needs; 0: not known.
  Pages(Reading reading, std::uint64_t wanted);

  // The SQL to append after the query's WHERE conditions to request the next page, such as
  // " AND epoch >= 12 LIMIT 2000".
  std::string Tail(bool has_conditions) const;

  // Counts a received row of the second `epoch`. False: skip the row, because PostgreSQL already
  // got it from the previous page.
  bool Add(std::int64_t epoch);
  // The number of most recently received rows that must not go to PostgreSQL yet, because the page
  // may end in the middle of their second, and they would then be fetched again.
  std::uint64_t held() const { return reading_ == Reading::kGroups ? 0 : held_; }

  struct End {
    std::uint64_t drop = 0;  // how many of the last added rows to drop
    bool has_more = false;   // there may be another page
    bool is_wanted = false;  // request the next page at once
    bool is_stuck = false;   // a second has more rows than a node returns at once
  };
  // Call it after the last row of a page. Returns how many rows to drop, and whether to request
  // another page.
  End Finish();

 private:
  Reading reading_;
  bool has_all_wanted_ = false;  // at the end of this page
  std::uint64_t limit_;
  std::optional<std::int64_t> from_;
  std::uint64_t skip_ = 0;  // rows at the start of this page that were already returned
  std::uint64_t rows_ = 0;  // of this page
  std::int64_t last_ = 0;   // the second of its last row
  std::uint64_t seen_ = 0;  // rows of that second
  std::uint64_t held_ = 0;  // those of them that were not returned before
};

}  // namespace carillon::postgres
