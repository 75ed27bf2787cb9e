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

// The users in the cluster state: the permissions and credentials of each. Every node has a copy,
// so a login is checked on the node where it arrives. Plain data. It holds only the hashes of
// passwords and tokens (net/login/).
namespace carillon {

inline constexpr std::size_t kMaxUsers = 2'000;
inline constexpr std::size_t kMaxTokensOfUser = 64;
inline constexpr std::size_t kMaxGrantsOfUser = 256;
inline constexpr std::size_t kMaxTokenNoteBytes = 64;
inline constexpr std::size_t kMaxPasswordTextBytes = 256;
// The limit for all users together, because every change sends the whole state to every node.
inline constexpr std::size_t kMaxUserSectionBytes = std::size_t{1} << 20;

// What a user may do with a bucket.
enum class Right : std::uint8_t {
  kRead = 1,
  kWrite = 2,
  kAdmin = 4,  // includes read and write, deleting events, and changing the bucket
};
std::string_view ToString(Right right);

// A set of rights: the sum of their numbers.
using Rights = std::uint8_t;
inline constexpr Rights kAllRights = 7;
constexpr Rights RightsOf(Right right) {
  return static_cast<Rights>(right);
}

// As a bucket name: every bucket, and everything outside buckets, such as the ring.
inline constexpr char kEveryBucket[] = "*";

using TokenHash = std::array<std::uint8_t, 32>;  // SHA-256; the token is not stored

struct TokenRecord {
  std::string note;           // for display: where it is used
  std::uint64_t created = 0;  // seconds since 1970
  std::uint64_t expires = 0;  // refused from then on; 0: never
  friend bool operator==(const TokenRecord&, const TokenRecord&) = default;
};

using Grants = std::map<std::string, Rights>;  // by bucket, or kEveryBucket; no value is 0

struct User {
  std::string password;  // a hash (net/login/password.h); empty: no login by password
  Grants grants;
  std::map<TokenHash, TokenRecord> tokens;

  // Whether the user has `right` on `bucket`, or on kEveryBucket.
  bool May(Right right, const std::string& bucket) const;
  friend bool operator==(const User&, const User&) = default;
};

struct UserSection {
  StateVersion changed;  // the state version of the last change; 0: there never was a user
  std::map<std::string, User> users;
  friend bool operator==(const UserSection&, const UserSection&) = default;
};

// INVALID_ARGUMENT: a field is too long or malformed.
Status CheckUser(const std::string& name, const User& user);
Status CheckToken(const TokenRecord& token);
// Checks a grant of `rights` on `bucket`, which may be kEveryBucket. INVALID_ARGUMENT: the bucket
// name is invalid, or `rights` is empty or has unknown bits.
Status CheckGrant(const std::string& bucket, Rights rights);

// An upper bound for the size of EncodeUserSection's result.
std::size_t SectionBytes(const UserSection& section);

// Checks the limits on the number and size of all users, and the fields of each user. `version` is
// the version of the cluster state that contains `section`; the last change of the users must not
// have a higher one. INVALID_ARGUMENT says what is wrong.
Status Validate(const UserSection& section, StateVersion version);

// Serializes the users; equal sections give equal bytes (docs/FORMATS.md, "Users in the cluster
// state").
Bytes EncodeUserSection(const UserSection& section);
// Parses the output of EncodeUserSection. DATA_LOSS: the bytes are malformed, or exceed a limit. It
// does not check the decoded users as Validate does.
StatusOr<UserSection> DecodeUserSection(ByteSpan bytes);

}  // namespace carillon
