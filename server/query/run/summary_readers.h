#pragma once

#include <string>

#include "server/query/counts/count_index.h"
#include "server/query/run/query_state.h"
#include "server/query/views/stored_groups.h"
#include "server/query/views/view_checker.h"

// The readers that answer from stored summaries instead of events.
namespace carillon {

// Answers from blocks of counts. Requires: BlockCounter::CanAnswer.
class CountReader final : public SecondsReader {
 public:
  CountReader(QueryState* state, CountIndex* counts) : state_(state), counts_(counts) {}

  StatusOr<EpochSet> Read(const EpochRange& range) override;

 private:
  QueryState* const state_;
  CountIndex* const counts_;
};

// Answers from the stored hours and days of the view that the query names. It reads once, as the
// first reader. It may add earlier seconds to the range, which the query's conditions leave out.
class ViewReader final : public SecondsReader {
 public:
  // `sql`: the view's SELECT. sql::Finish needs `groups->finished()` afterwards.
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
