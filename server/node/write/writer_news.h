#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/model/chunk_info.h"
#include "base/model/listings.h"

// What nodes tell each other of writers. Plain data. Times are seconds since 1970.
namespace carillon {

// A writer's state at one node.
struct HeardSealLine {
  std::string dc;
  Seal seal;
  std::uint64_t heard_at = 0;
  std::uint64_t shared_at = 0;  // when two processes last used the name; 0: never
};

// The writers of a bucket that have changed at a node since a position in its changes.
struct WriterNews {
  LogPosition position = {};     // for the next request
  StateVersion generation = {};  // of the bucket
  std::vector<HeardSealLine> seals = {};
  std::vector<EpochRange> listened = {};       // Outages::Listened
  std::map<std::string, Epoch> complete = {};  // by dc: a list has called it complete up to there
};

// What a node knew of a writer before it heard a seal.
struct SealBefore {
  Epoch sealed = {};
  std::uint64_t stamp = 0;  // 0: it did not know the writer
  bool has_left = false;
  std::uint32_t sealer = 0;  // Seal::process of the first seal of `sealed`, without kRepeats
};

// A bit that a node sets in Seal::process: the request has added nothing, so it is no rival.
inline constexpr std::uint32_t kRepeats = std::uint32_t{1} << 31;

}  // namespace carillon
