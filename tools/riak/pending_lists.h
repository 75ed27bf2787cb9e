#pragma once

#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/ids.h"

namespace carillon::riak {

// The lists of keys that a gateway has received and not committed yet. A seal also covers all
// earlier seconds, so a list that overtakes another one of its `writer` must postpone its
// seal. Any string that is unique to a dc and cell serves as `writer`.
//
// Pure. One caller at a time. Memory: an entry for each request in progress, and one for each
// second that has overtaken such a request.
class PendingLists {
 public:
  void Begin(const std::string& writer, Epoch epoch) { pending_.emplace(writer, epoch); }

  // Ends a list. `owes_seal`: it is committed, and seals. Returns the greatest postponed seal
  // that is true from now on. Requires: Begin was called with the same arguments.
  std::optional<Epoch> End(const std::string& writer, Epoch epoch, bool owes_seal) {
    pending_.erase(pending_.find({writer, epoch}));
    if (owes_seal) postponed_.emplace(writer, epoch);
    const auto oldest = pending_.lower_bound({writer, Epoch()});
    const bool is_held = oldest != pending_.end() && oldest->first == writer;
    std::optional<Epoch> seal;
    auto next = postponed_.lower_bound({writer, Epoch()});
    while (next != postponed_.end() && next->first == writer && (!is_held || *next < *oldest)) {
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
