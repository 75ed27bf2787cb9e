#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "query/columns/block_filters.h"
#include "query/plan/query.h"

// Prepares the patterns on the whole event, such as `event::text ILIKE '%timeout%'`, for a search
// in columns (event_search.h). Pure; threads: any, at once.
namespace carillon::sql {

// A literal part of a pattern that can only lie within one token of an event: a name, a decoded
// string, a number, true, false, or null.
class Needle {
 public:
  // Requires: `text` is not empty.
  Needle(std::string_view text, bool ignores_case);

  const std::string& text() const { return text_; }
  const WordSearch& search() const { return search_; }
  // Whether `token` has the needle. It may err towards true.
  bool IsIn(std::string_view token) const;
  bool MayBeInNumber() const;

 private:
  std::string text_;
  bool ignores_case_;
  WordSearch search_;
  std::shared_ptr<const Pattern> like_;  // only for the case of letters beyond ASCII
};

struct EventPattern {
  std::shared_ptr<const Pattern> pattern;
  // An event that matches has all needles of at least one inner list. No list is empty, and each
  // begins with its longest needle.
  std::vector<std::vector<Needle>> alternatives;
};

// A query whose patterns on the whole event have become boolean input columns, with the source
// kResult. That covers its conditions, keys, and aggregates, but not its outputs and its order.
struct SearchingQuery {
  static constexpr std::size_t kMaxPatterns = 32;  // further ones stay as they are

  // nullopt: `source` has no such pattern with a needle.
  static std::optional<SearchingQuery> Of(const Query& source);

  Query query;
  std::uint32_t first_slot = 0;        // the number of columns of the source
  std::vector<EventPattern> patterns;  // of the slots from `first_slot` on
};

}  // namespace carillon::sql
