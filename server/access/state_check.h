#pragma once

#include <cstddef>
#include <optional>

#include "base/ids.h"

namespace carillon {

// Decides whether a node that may have missed changes of users has caught up. The node asks each
// other voter for the version of its cluster state. A majority chose every change, so the newest
// version that a majority reports includes all of them.
//
// Pure. One owner at a time.
class StateCheck {
 public:
  enum class Verdict {
    kAsking,      // more answers are needed, and may come
    kBehind,      // a voter has a newer state than this node
    kCurrent,     // a majority has no newer state
    kNoMajority,  // too few voters answered, and none of them has a newer state
  };

  // `voters` is the number of voters in the cluster, including this node if `is_voter`.
  StateCheck(std::size_t voters, bool is_voter);

  // Call it once for each other voter, with the version of that voter's cluster state. nullopt: the
  // voter did not answer.
  void HandleAnswer(std::optional<StateVersion> version);

  Verdict VerdictOn(StateVersion own) const;

 private:
  const std::size_t voters_;
  std::size_t answered_;
  std::size_t pending_;
  StateVersion newest_;
};

}  // namespace carillon
