#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/time/clock.h"
#include "feed/groups/window.h"

namespace carillon {

// Which member works at which batch. A member that is not heard for kLease has lost its batches.
// A batch that has changed is the old one's until its member is done or lost: nobody writes over
// the new one then. Pure. One caller at a time.
class BatchLeases {
 public:
  static constexpr Duration kLease = std::chrono::seconds(30);

  // The member has a free batch for kLease from now. False: somebody works at it.
  bool Take(const BatchId& id, const std::string& member, Instant now);
  // It works on at what it has, or had when nobody else has taken it. False: another one has it.
  bool Renew(const BatchId& id, const std::string& member, Instant now);
  // Another member works at it.
  bool IsOthers(const BatchId& id, const std::string& member, Instant now) const;
  // Nothing, if it is another one's.
  void GiveBack(const BatchId& id, const std::string& member);

  // What a member says of itself: why it does not get on, and since which second.
  struct Trouble {
    std::string text;  // empty: nothing is wrong
    std::uint64_t since = 0;
  };
  // A member is there, with or without a batch. Forgets who was not heard for kLease.
  void Hear(const std::string& member, Instant now, Trouble trouble);
  // It says goodbye: what it had is free.
  void Leave(const std::string& member);

  struct MemberWork {
    std::string member;
    std::size_t batches = 0;
    Trouble trouble;
  };
  // Who was heard within kLease, by name.
  std::vector<MemberWork> Members(Instant now) const;

 private:
  struct Lease {
    std::string member;
    Instant until;
  };
  using Key = std::pair<std::uint64_t, std::uint32_t>;  // window, number
  static Key KeyOf(const BatchId& id) { return {id.window, id.number}; }
  std::map<Key, Lease> leases_;
  struct Heard {
    Instant at;
    Trouble trouble;
  };
  std::map<std::string, Heard> heard_;
};

}  // namespace carillon
