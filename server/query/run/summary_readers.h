#pragma once

#include <string>

#include "server/query/counts/count_index.h"
#include "server/query/run/query_state.h"
#include "server/query/views/stored_groups.h"
#include "server/query/views/view_checker.h"

// The readers that answer from stored summaries instead of events.
namespace carillon {

// Answers a query from stored event counts, without reading chunks. Requires: the query only counts
// events, and uses only their second, dc, type, and subtype (BlockCounter::CanAnswer).
class CountReader final : public SecondsReader {
 public:
  CountReader(QueryState* state, CountIndex* counts) : state_(state), counts_(counts) {}

  StatusOr<EpochSet> Read(const EpochRange& range) override;

 private:
  QueryState* const state_;
  CountIndex* const counts_;
};

// Answers a query FROM a view with the view's stored results of hours and days. Call Read once, and
// before any other SecondsReader. It may round the start of the range down to use a whole stored
// hour or day; the query's conditions filter out the extra rows.
class ViewReader final : public SecondsReader {
 public:
  // `sql` is the view's SELECT. Read puts a part of the result into `groups` instead of `state`, so
  // the caller must pass `groups->finished()` to sql::Finish.
  ViewReader(QueryState* state, ViewChecker* checker, StoredGroups* groups, std::string sql)
      : state_(state), checker_(checker), groups_(groups), sql_(std::move(sql)) {}

  StatusOr<EpochSet> Read(const EpochRange& range) override;

 private:
  QueryState* const state_;
  ViewChecker* const checker_;
  StoredGroups* const groups_;
  const std::string sql_;
};

}  // namespace carillon
