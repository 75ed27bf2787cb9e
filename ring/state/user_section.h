#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/status.h"

// What the cluster state keeps of users: what each may do, and how it logs in. Every member has it,
// so that a login is checked where it arrives. Plain data; passwords and tokens are not in it, but
// what they are checked against (net/login/).
namespace carillon {

inline constexpr std::size_t kMaxUsers = 2'000;
inline constexpr std::size_t kMaxTokensOfUser = 64;
inline constexpr std::size_t kMaxGrantsOfUser = 256;
inline constexpr std::size_t kMaxTokenNoteBytes = 64;
inline constexpr std::size_t kMaxPasswordTextBytes = 256;
// Of all users: the state goes whole to every member with every change.
inline constexpr std::size_t kMaxUserSectionBytes = std::size_t{1} << 20;

// What a user may do with a bucket.
enum class Right : std::uint8_t {
  kRead = 1,
  kWrite = 2,
  kAdmin = 4,  // all of it: reads and writes, deletes events, and changes the bucket
};
std::string_view ToString(Right right);

// A set of rights: the sum of their numbers.
using Rights = std::uint8_t;
inline constexpr Rights kAllRights = 7;
constexpr Rights RightsOf(Right right) {
  return static_cast<Rights>(right);
}

// Instead of a bucket's name: every bucket, and what belongs to none, such as the ring.
inline constexpr char kEveryBucket[] = "*";

using TokenHash = std::array<std::uint8_t, 32>;  // SHA-256; the token itself is nowhere

struct TokenRecord {
  std::string note;           // for people: where it is used
  std::uint64_t created = 0;  // seconds since 1970
  std::uint64_t expires = 0;  // refused from then on; 0: never
  friend bool operator==(const TokenRecord&, const TokenRecord&) = default;
};

using Grants = std::map<std::string, Rights>;  // by bucket, or kEveryBucket; none is 0

struct User {
  std::string password;  // as of net/login/password.h; empty: none is right
  Grants grants;
  std::map<TokenHash, TokenRecord> tokens;

  // Whether it may do so with `bucket`, or with kEveryBucket.
  bool May(Right right, const std::string& bucket) const;
  friend bool operator==(const User&, const User&) = default;
};

struct UserSection {
  StateVersion changed;  // the version of the state that made it so; 0: there never was a user
  std::map<std::string, User> users;
  friend bool operator==(const UserSection&, const UserSection&) = default;
};

// INVALID_ARGUMENT: a field that is too long, or not as it must be.
Status CheckUser(const std::string& name, const User& user);
Status CheckToken(const TokenRecord& token);
// `bucket` may be kEveryBucket.
Status CheckGrant(const std::string& bucket, Rights rights);

// At least as many as EncodeUserSection makes.
std::size_t SectionBytes(const UserSection& section);

// Of the state of `version`. INVALID_ARGUMENT says what is wrong.
Status Validate(const UserSection& section, StateVersion version);

// Canonical (docs/FORMATS.md, "Users in the cluster state").
Bytes EncodeUserSection(const UserSection& section);
// DATA_LOSS: malformed, or beyond a limit. What Validate says is not looked at.
StatusOr<UserSection> DecodeUserSection(ByteSpan bytes);

}  // namespace carillon
