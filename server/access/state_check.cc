#include "server/access/state_check.h"

#include <algorithm>

namespace carillon {

StateCheck::StateCheck(std::size_t voters, bool is_voter)
    : voters_(voters), answered_(is_voter ? 1 : 0), pending_(voters - answered_) {}

void StateCheck::HandleAnswer(std::optional<StateVersion> version) {
  --pending_;
  if (!version) return;
  ++answered_;
  newest_ = std::max(newest_, *version);
}

StateCheck::Verdict StateCheck::VerdictOn(StateVersion own) const {
  if (own < newest_) return Verdict::kBehind;
  if (2 * answered_ > voters_) return Verdict::kCurrent;
  return pending_ > 0 ? Verdict::kAsking : Verdict::kNoMajority;
}

}  // namespace carillon
