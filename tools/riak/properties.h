#pragma once

#include <cstdint>

// The bucket properties that the gateway reports besides n_val. They are Riak's defaults, and have
// no effect. Riak's Java client fails if one of them is missing.
namespace carillon::riak {

struct ErlangFunction {
  const char* module;
  const char* name;
};
inline constexpr ErlangFunction kKeyFunction = {"riak_core_util", "chash_std_keyfun"};
inline constexpr ErlangFunction kLinkFunction = {"riak_kv_wm_link_walker", "mapreduce_linkfun"};

inline constexpr std::uint32_t kOldVectorClock = 86'400;
inline constexpr std::uint32_t kYoungVectorClock = 20;
inline constexpr std::uint32_t kVectorClockSize = 50;  // both the small and the big one

}  // namespace carillon::riak
