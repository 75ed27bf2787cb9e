#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/time/clock.h"

namespace carillon {

// The totals of a group of requests, such as all PutChunk calls of one user to one bucket, since
// the node started or RequestUses last evicted the group.
struct RequestCounts {
  std::uint64_t requests = 0;  // answered
  Duration time{};             // their total time, including requests in progress
  Duration answered{};         // the part of `time` that answered requests took
  std::uint64_t bytes_in = 0;  // of chunk values
  std::uint64_t bytes_out = 0;

  void Add(const RequestCounts& other);
};

// The totals of one caller, call, and bucket.
struct RequestUse {
  std::string who;  // a user or node; the address of an anonymous caller
  std::string call;
  std::string object;
  RequestCounts counts;
};

// Counts requests by caller, call, and object. Idle entries are evicted when the table is full.
// Pure. Threads: one caller at a time.
class RequestUses {
 public:
  static constexpr std::size_t kMost = 1'000;
  static constexpr Duration kKept = std::chrono::minutes(1);  // at least, after the last request
  static constexpr std::string_view kOthers = "others";       // counts the overflow

  struct Name {
    std::string_view who;
    std::string_view call;
    std::string_view object;
    friend bool operator==(const Name&, const Name&) = default;
  };
  // Adds `counts` to the totals of the caller, call, and bucket in `name`. Cost: 50 ns.
  void Add(const Name& name, const RequestCounts& counts, Instant now);
  // The totals of each combination of caller, call, and bucket, in no particular order. One that is
  // absent begins at zero with its next request.
  std::vector<RequestUse> All() const;

 private:
  struct Key {
    std::string who;
    std::string call;
    std::string object;
    Name name() const { return {.who = who, .call = call, .object = object}; }
  };
  struct Hash {
    using is_transparent = void;
    std::size_t operator()(const Name& name) const;
    std::size_t operator()(const Key& key) const { return (*this)(key.name()); }
  };
  struct Equal {
    using is_transparent = void;
    bool operator()(const Key& a, const Key& b) const { return a.name() == b.name(); }
    bool operator()(const Key& a, const Name& b) const { return a.name() == b; }
    bool operator()(const Name& a, const Key& b) const { return a == b.name(); }
  };
  struct Use {
    RequestCounts counts;
    Instant last;
  };
  void MakeRoom(Instant now);

  std::unordered_map<Key, Use, Hash, Equal> uses_;
  Instant made_room_{};
};

}  // namespace carillon
