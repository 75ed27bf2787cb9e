#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/time/clock.h"
#include "feed/alerts/alert_state.h"
#include "query/plan/query.h"

// An alert's rows hold copies of the events' values, so a deletion must take those out too. Design:
// docs/design/0015-removal.md#jobs. Pure.
namespace carillon {

// A hash by which a string of an event is recognized in a row, although the row may have cut it.
using StringMark = std::uint64_t;
// The mark of a label or a sample.
StringMark MarkOfRowString(std::string_view text);
// Visits each mark that a row can have if it copies a string of the events `lines`.
void ForEachMarkOfEvents(std::string_view lines, const std::function<void(StringMark)>& visit);

// Decides what a deletion takes from the rows of alerts. A row goes if the condition holds for the
// fields by which the alert groups, or if a label is a *private string*: one that only the deleted
// events had. A sample is emptied in the same cases. Threads: any, once it is set up.
class ErasedRows {
 public:
  // `condition`: in SQL. If it is empty or invalid, only private strings count. It counts for the
  // rows that may be of events in `range`.
  ErasedRows(const std::string& condition, WallTime now, const EpochRange& range);

  // Tells which fields the columns of `alert` copy. Otherwise a label stands for the field of its
  // name, as for an alert that was removed.
  void AddAlert(const Alert& alert);
  // `marks` count for the rows that have changed at the second `since` or later.
  void SetPrivateStrings(std::set<StringMark> marks, Epoch since);

  // Empties the samples that must go. False: the whole row must go. `alert`: its name.
  bool Clean(const std::string& alert, AlertInstance* instance) const;
  // Cleans all rows of `state`, and drops those that must go. False: nothing has changed.
  bool Clean(const std::string& alert, AlertState* state) const;
  // The same for a line of the history. Returns what is left of it. Empty: nothing. A line that is
  // no such event stays as it is.
  std::string CleanHistoryEvent(const std::string& alert, std::string_view line) const;

 private:
  struct Copy {
    std::size_t field = 0;   // a column of `condition_`
    bool is_picked = false;  // an aggregate has taken it from one of the row's events
  };
  using Copies = std::map<std::string, Copy>;  // by the name of the label or value

  Copies CopiesOf(const std::string& alert, const AlertRow& row) const;

  std::shared_ptr<const sql::Query> condition_;  // null: it selects nothing
  EpochRange range_;
  std::map<std::string, Copies> copies_;  // by the name of the alert
  std::set<StringMark> private_;
  Epoch private_since_;
};

}  // namespace carillon
