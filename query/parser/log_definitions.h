#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/model/bucket.h"
#include "base/status.h"
#include "query/plan/query.h"

// A bucket's own definitions of `_level` and its siblings (query/events/log_columns.h).
//
// A defined column is short for `log_column('_level', event._level, DEFINITION)`, and within that
// call the names mean the built-in rules. The plan has only the long form. So column files, caches,
// and other nodes need not know of definitions, and never mix two of them. Pure.
namespace carillon::sql {

inline constexpr std::string_view kLogColumnFunction = "log_column";

// INVALID_ARGUMENT names the column: there is no such one, or its expression is invalid, too long,
// or needs more than an event with its type and subtype. Empty expressions pass.
Status CheckLogColumns(const LogColumnDefinitions& definitions);

// Returns `condition` with the long form of each defined column, for SQL that is parsed without its
// bucket or is stored. A second call changes nothing.
std::string WithLogColumnsDefined(const std::string& condition,
                                  const LogColumnDefinitions& definitions);
// Whether any definitions could change `condition`.
bool NamesLogColumn(const std::string& condition);

// Returns a query whose one output is the column `name`. If `witness` names a built-in column, the
// output is null wherever that one is, as in the unmatched rows of an outer join.
StatusOr<std::shared_ptr<const Query>> QueryOfLogColumn(std::string_view name,
                                                        std::string_view definition,
                                                        std::string_view witness = {});

// The definitions of the buckets that one statement reads. Each bucket's are looked up once.
// Threads: one caller at a time.
class StatementDefinitions {
 public:
  using Find = std::function<LogColumnDefinitions(const std::string& bucket)>;
  explicit StatementDefinitions(Find find) : find_(std::move(find)) {}

  void AddBucket(const std::string& bucket);
  // The definition of `column`; empty: there is none. An empty `bucket` stands for any that was
  // added. INVALID_ARGUMENT: these define it in different ways.
  StatusOr<std::string> Use(const std::string& bucket, const std::string& column);
  // Whether the statement's plan differs from what its SQL means without definitions.
  bool are_used() const { return are_used_; }

 private:
  Find find_;
  std::map<std::string, LogColumnDefinitions> by_bucket_;
  bool are_used_ = false;
};

}  // namespace carillon::sql
