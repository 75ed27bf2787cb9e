#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/time/clock.h"

namespace carillon {

// What the requests of one kind come to, since the start.
struct RequestCounts {
  std::uint64_t requests = 0;  // answered
  Duration time{};             // that they took together, with those under way
  Duration answered{};         // of it, that of the answered ones
  std::uint64_t bytes_in = 0;  // of chunk values
  std::uint64_t bytes_out = 0;

  void Add(const RequestCounts& other);
};

// Who does what with which bucket.
struct RequestUse {
  std::string who;  // a user or node; the address of who does not log in
  std::string call;
  std::string object;
  RequestCounts counts;
};

// Counts requests by who does what with what. What nobody does any more is forgotten when there is
// no room. Pure. Threads: one caller at a time.
class RequestUses {
 public:
  static constexpr std::size_t kMost = 1'000;
  static constexpr Duration kKept = std::chrono::minutes(1);  // at least, after the last request
  static constexpr std::string_view kOthers = "others";       // who came when there was no room

  struct Name {
    std::string_view who;
    std::string_view call;
    std::string_view object;
    friend bool operator==(const Name&, const Name&) = default;
  };
  // Cost: 50 ns.
  void Add(const Name& name, const RequestCounts& counts, Instant now);
  // Those of the last kKept, in no order.
  std::vector<RequestUse> Latest(Instant now) const;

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
