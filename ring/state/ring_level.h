#pragma once

#include <cstdint>
#include <string_view>

// A ring's *level* says which formats, sections of the cluster state, and calls between nodes its
// members may use. A newer program uses none of them before an admin has finished the upgrade of
// the ring (`carillon ring upgrade --finish`): until then, every member can be downgraded.
//
// Code asks one question, of the cluster state in force: `state.level >= kLevelX`. Fields that old
// programs skip need no level. docs/design/0013-upgrades.md says how to add one.
namespace carillon {

using RingLevel = std::uint8_t;

inline constexpr RingLevel kLevelUnknown = 0;  // of a member that was not heard yet

// The level of version 0.1: all features that no later level introduces.
inline constexpr RingLevel kLevel1 = 1;

// Version 0.2 switches on:
// - the level itself in the cluster state (format 6)
// - removed chunks: lines of manifests (IsRemoval) and empty values
// - users in the cluster state (format 7)
inline constexpr RingLevel kLevel2 = 2;

// Version 0.3 switches on:
// - ReplicaChanges, ReplicaHours, and CancelCompute between nodes; checkpoints of subscriptions
// - stored jobs, the marks of retired dictionaries, and format 2 of partial results
inline constexpr RingLevel kLevel3 = 3;

// Version 0.4 switches on:
// - the SQL of this version in requests between nodes, and in stored definitions
// - in the cluster state: RackSpread, the generations of buckets, and their `rack_quorum`,
//   `columns`, and `pinned_fields`
// - FetchCounts between nodes
inline constexpr RingLevel kLevel4 = 4;

// Version 0.5 switches on:
// - the changes of buckets' ttls in the cluster state, by which a longer ttl keeps stored events
// - a sum of all digests in SyncDigests, which a repair compares before the single digests
// - this version's rules for reading event times, also in posts with an Idempotency-Key
inline constexpr RingLevel kLevel5 = 5;

// Version 0.6 switches on what docs/FORMATS.md marks "from level 6".
inline constexpr RingLevel kLevel6 = 6;

// Version 0.7 switches on what docs/FORMATS.md marks "from level 7".
inline constexpr RingLevel kLevel7 = 7;

// Version 0.8 switches on what docs/FORMATS.md marks "from level 8".
inline constexpr RingLevel kLevel8 = 8;

// Version 0.9 switches on what docs/FORMATS.md marks "from level 9".
inline constexpr RingLevel kLevel9 = 9;

// The highest level that this program supports. It also works in a ring of any lower level.
inline constexpr RingLevel kNewestLevel = kLevel9;

// The first version that knows a level, for people: "0.2". A level that this program does not
// know: "newer"; kLevelUnknown: "?".
std::string_view VersionOfLevel(RingLevel level);

}  // namespace carillon
