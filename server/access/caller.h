#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "ring/state/user_section.h"
#include "server/access/access_table.h"

// Who asks, and whether it may. Pure. Threads: any.
namespace carillon {

// As it was identified. What it may do is looked up with each call, so that a change of its rights,
// password, or token counts at once, also on connections and streams that are open.
struct Caller {
  enum class Kind : std::uint8_t {
    kNobody,    // has said nothing
    kPassword,  // a user
    kToken,     // likewise
    kCertificate,
    kMember,  // a node of the ring
  };
  Kind kind = Kind::kNobody;
  std::string name;             // of the user or the node
  std::string password;         // of kPassword: User::password as it was when it matched
  TokenHash token{};            // of kToken
  bool is_local = false;        // of kNobody: on this machine
  bool is_vouched_for = false;  // has a certificate of the cluster
};
using CallerRef = std::shared_ptr<const Caller>;

class RequestTrace;  // request_trace.h

// A call that was let in: who asks what, and from where.
struct Visit {
  CallerRef caller;
  std::string_view call = {};  // its name in access_table.h, which is there forever
  std::string object = {};     // the bucket or user that it names; may be empty
  std::string address = {};    // an IP; by gRPC with the port
  // Nullptr: nobody watches it. Whoever works on the call for it keeps this until it is answered.
  std::shared_ptr<RequestTrace> trace = {};
};

// "10.0.0.5" of "10.0.0.5:4242"; what has no port stays. An IPv6 address keeps its brackets.
std::string_view HostOf(std::string_view address);

// How a node takes those who are nobody.
struct Openness {
  // Without users everybody may do everything: it listens to this machine alone, or was told so.
  bool while_no_users = true;
  // Likewise whoever connects without TLS may speak as a node.
  bool any_node = false;
};

// nullptr: it is no user, or what it logged in with is no longer good. `now`: seconds since 1970.
const User* UserOf(const UserSection& section, const Caller& caller, std::uint64_t now);

inline constexpr std::string_view kDictionaries = "dictionaries";  // the bucket

// What a request about a chunk is about: its bucket. Dictionaries are trained on events, so each
// belongs to the bucket of these events, which is the subtype of its key (base/chunk/dictionary.h):
// "dictionaries/shop". Without a key, or with a malformed one: `bucket`.
std::string ObjectOf(std::string_view bucket, std::string_view key);
// The same of a list, whose filter names `subtypes`.
std::string ObjectOfList(std::string_view bucket, std::string_view subtypes);

// Whether `caller` may do `call`, with `object`: the bucket or user that the request names.
// UNAUTHENTICATED: it has to log in first. PERMISSION_DENIED: it is logged in, and may not.
Status CheckCall(const UserSection& section, const Openness& openness, const Caller& caller,
                 std::string_view call, const std::string& object, std::uint64_t now);
// The same for a need that shows while the call is being answered.
Status CheckNeed(const UserSection& section, const Openness& openness, const Caller& caller,
                 Need need, const std::string& object, std::uint64_t now);

}  // namespace carillon
