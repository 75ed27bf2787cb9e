#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

// The permission that each call of a node needs: RPCs, HTTP routes, and frames. Plain data.
namespace carillon {

// The permission that a call requires. In the comments below, "the bucket" is the one that the
// request names, and "all" means every bucket. The admin permission includes read and write.
enum class Need : std::uint8_t {
  kNothing,   // no login
  kLogin,     // any user; the answer has only what the user may see
  kRead,      // of the bucket
  kWrite,     //
  kWriteOwn,  // kWrite on a user's bucket whose name is now reserved; no AccessRule uses it
  kReadOrWrite,
  kAdmin,      //
  kNewBucket,  // kAdmin; writers may create dictionary and claim buckets (caller.cc)
  kReadSome,   // read on some bucket; the call checks the actual bucket later
  kWriteSome,  //
  kAdminSome,  //
  kNewHook,    // an admin of all, or of the bucket `hooks`
  kReadAll,    //
  kWriteAll,   //
  kAdminAll,   //
  kSelf,       // the user that the request names, logged in without a token; or an admin of all
  kOwner,      // kSelf, also with a token: the call checks what a token may do
  kUsers,      // kLogin; while there is no user, also any caller on this machine
  kFirstUser,  // an admin of all; while there is no user, any caller on this machine
  kMember,     // a node of the ring
};

struct AccessRule {
  // An RPC or method of frames by its name, "PutChunk"; a route by HttpRoute::name, "put_chunk".
  std::string_view call;
  Need need = Need::kMember;
  // The call is an administrative change, so the audit log records it.
  bool is_audited = false;
};

// The call name for a commit that removes chunks. Such a commit must pass both the access rule of
// an ordinary commit and the rule with this name.
inline constexpr char kRemoveChunks[] = "RemoveChunks";

// One rule for each call. A test fails if a rule is missing.
std::span<const AccessRule> AccessRules();

// nullptr: the call has no rule, so it is refused. Cost: a hash and a comparison.
const AccessRule* FindAccessRule(std::string_view call);

}  // namespace carillon
