#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

// What each call of a node needs, however it comes: RPCs, HTTP routes, and frames. Plain data.
namespace carillon {

// "The bucket" is the one that the request names; "all" are those who have the right on every
// bucket. Admins of something may do all of it.
enum class Need : std::uint8_t {
  kNothing,   // no login
  kLogin,     // any user; the answer has only what the user may see
  kRead,      // of the bucket
  kWrite,     //
  kWriteOwn,  // kWrite of a user's bucket whose name is now reserved; no call has it by itself
  kReadOrWrite,
  kAdmin,      //
  kNewBucket,  // kAdmin; writers may make those that they need themselves (caller.cc)
  kReadSome,   // of any bucket at all: which, shows while the call is answered
  kWriteSome,  //
  kAdminSome,  //
  kNewHook,    // an admin of all, or of the bucket `hooks`
  kReadAll,    //
  kWriteAll,   //
  kAdminAll,   //
  kSelf,       // the user that the request names, logged in without a token; or an admin of all
  kOwner,      // kSelf, also with a token: the call checks what a token may do
  kUsers,      // kLogin; while there is no user, also who is on this machine
  kFirstUser,  // an admin of all; while there is no user, who is on this machine
  kMember,     // a node of the ring
};

struct AccessRule {
  // An RPC or method of frames by its name, "PutChunk"; a route by HttpRoute::name, "put_chunk".
  std::string_view call;
  Need need = Need::kMember;
  // It changes what an admin sees to: the audit log has it.
  bool is_audited = false;
};

// What a commit is that takes chunks out, besides a commit.
inline constexpr char kRemoveChunks[] = "RemoveChunks";

// By call. A test fails when one is missing.
std::span<const AccessRule> AccessRules();

// nullptr: nobody has said who may do it, so nobody may. Cost: a hash and a comparison.
const AccessRule* FindAccessRule(std::string_view call);

}  // namespace carillon
