#pragma once

#include <iterator>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/ids.h"

namespace carillon::riak {

// The lists of keys that a gateway has received and not committed yet. A seal also covers all
// earlier seconds, so a list that overtakes another one of its dc must postpone its seal.
//
// Pure. One caller at a time. Memory: an entry for each request in progress, and one for each
// second that has overtaken such a request.
class PendingLists {
 public:
  void Begin(const std::string& dc, Epoch epoch) { pending_.emplace(dc, epoch); }

  // Whether the pending list of `epoch` is the only one up to that second.
  bool MaySeal(const std::string& dc, Epoch epoch) const {
    return std::distance(pending_.lower_bound({dc, Epoch()}), pending_.upper_bound({dc, epoch})) ==
           1;
  }

  // Ends a list. `owes_seal`: it is committed without its seal. Returns the greatest postponed seal
  // that is true from now on. Requires: Begin was called with the same arguments.
  std::optional<Epoch> End(const std::string& dc, Epoch epoch, bool owes_seal) {
    pending_.erase(pending_.find({dc, epoch}));
    if (owes_seal) postponed_.emplace(dc, epoch);
    const auto oldest = pending_.lower_bound({dc, Epoch()});
    const bool is_held = oldest != pending_.end() && oldest->first == dc;
    std::optional<Epoch> seal;
    auto next = postponed_.lower_bound({dc, Epoch()});
    while (next != postponed_.end() && next->first == dc && (!is_held || *next < *oldest)) {
      seal = next->second;
      next = postponed_.erase(next);
    }
    return seal;
  }

 private:
  using Second = std::pair<std::string, Epoch>;

  std::multiset<Second> pending_;
  std::set<Second> postponed_;
};

}  // namespace carillon::riak
