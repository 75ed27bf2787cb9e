#pragma once

#include <cstdint>
#include <string_view>

// A ring's *level* says which formats, sections of the cluster state, and calls between nodes its
// members may use. A newer program uses none of them before an admin has finished the upgrade of
// the ring (`carillon ring upgrade --finish`): until then, every member can be downgraded.
//
// A node serves only from kLowestServedLevel on, and raises a lower level at its start
// (ring/changes/migration.h). docs/design/0013-upgrades.md says how to add a level.
namespace carillon {

using RingLevel = std::uint8_t;

inline constexpr RingLevel kLevelUnknown = 0;  // of a member that was not heard yet

// Level N is that of release 0.N; docs/FORMATS.md lists what each has added. Only the codec of the
// cluster state, its validation, and the migration may name these levels.
inline constexpr RingLevel kLevel1 = 1;
inline constexpr RingLevel kLevel2 = 2;
inline constexpr RingLevel kLevel3 = 3;
inline constexpr RingLevel kLevel4 = 4;
inline constexpr RingLevel kLevel5 = 5;
inline constexpr RingLevel kLevel6 = 6;
inline constexpr RingLevel kLevel7 = 7;
inline constexpr RingLevel kLevel8 = 8;
inline constexpr RingLevel kLevel9 = 9;
inline constexpr RingLevel kLevel10 = 10;
// From it on, a manifest entry may have a CRC of its lines (ChunkInfo::lines_crc). Nodes of 0.10.0
// refuse such an entry in a list.
inline constexpr RingLevel kLevelOfLinesCrcs = 11;

inline constexpr RingLevel kLowestServedLevel = kLevel10;
// The highest level that this program supports, and that of a new cluster.
inline constexpr RingLevel kNewestLevel = 11;

// The first version that knows a level, for people: "0.2". A level that this program does not
// know: "newer"; kLevelUnknown: "?".
std::string_view VersionOfLevel(RingLevel level);

}  // namespace carillon
