#pragma once

#include <cstdint>
#include <string_view>

// The constants of Sereal, the binary serialization format of Perl programs.
namespace carillon::riak::sereal {

inline constexpr std::string_view kOldMagic = "=srl";  // versions 1 and 2
inline constexpr std::string_view kNewMagic = "=\xf3rl";

// The compression of a document: the upper four bits of the byte after the magic. The lower four
// bits are the version.
inline constexpr unsigned kPlain = 0;
inline constexpr unsigned kSnappyToEnd = 1;
inline constexpr unsigned kSnappy = 2;
inline constexpr unsigned kZlib = 3;
inline constexpr unsigned kZstd = 4;

// Each value begins with a tag. Its highest bit only says that a later tag refers to it.
inline constexpr std::uint8_t kTagMask = 0x7f;
inline constexpr std::uint8_t kFirstNegative = 0x10;  // below it: 0 to 15; from it: -16 to -1
inline constexpr std::uint8_t kVarint = 0x20;
inline constexpr std::uint8_t kZigzag = 0x21;
inline constexpr std::uint8_t kFloat = 0x22;
inline constexpr std::uint8_t kDouble = 0x23;
inline constexpr std::uint8_t kUndef = 0x25;
inline constexpr std::uint8_t kBinary = 0x26;
inline constexpr std::uint8_t kUtf8 = 0x27;
inline constexpr std::uint8_t kReferenceToNext = 0x28;
inline constexpr std::uint8_t kReferenceToEarlier = 0x29;
inline constexpr std::uint8_t kHash = 0x2a;
inline constexpr std::uint8_t kArray = 0x2b;
inline constexpr std::uint8_t kObject = 0x2c;
inline constexpr std::uint8_t kObjectOfEarlierClass = 0x2d;
inline constexpr std::uint8_t kAlias = 0x2e;
inline constexpr std::uint8_t kCopy = 0x2f;
inline constexpr std::uint8_t kWeaken = 0x30;
inline constexpr std::uint8_t kNo = 0x34;
inline constexpr std::uint8_t kYes = 0x35;
inline constexpr std::uint8_t kCanonicalUndef = 0x39;
inline constexpr std::uint8_t kFalse = 0x3a;
inline constexpr std::uint8_t kTrue = 0x3b;
inline constexpr std::uint8_t kPad = 0x3f;
// The tags of short arrays, hashes, and strings, which hold the length in their lower bits.
inline constexpr std::uint8_t kShortArray = 0x40;
inline constexpr std::uint8_t kShortHash = 0x50;
inline constexpr std::uint8_t kShortBinary = 0x60;
inline constexpr std::uint8_t kMaxShortCount = 15;
inline constexpr std::uint8_t kMaxShortBytes = 31;

}  // namespace carillon::riak::sereal
