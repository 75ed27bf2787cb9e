#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "ring/state/user_section.h"
#include "server/access/access_table.h"

// The identity of a caller, and the checks of its permissions. Pure. Threads: any.
namespace carillon {

// An authenticated caller. Its permissions are looked up for each call, so a change of its
// permissions, password, or token applies at once, also to open connections and streams.
struct Caller {
  enum class Kind : std::uint8_t {
    kNobody,    // anonymous: it sent no credentials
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

// An admitted call: its caller, its name, and the caller's address.
struct Visit {
  CallerRef caller;
  std::string_view call = {};  // its name in access_table.h, a static string
  std::string object = {};     // the bucket or user that it names; may be empty
  std::string address = {};    // an IP; by gRPC with the port
  // nullptr: the call is not traced. Code that works on the call keeps this until the response.
  std::shared_ptr<RequestTrace> trace = {};
};

// Strips the port, if there is one: "10.0.0.5:4242" gives "10.0.0.5". IPv6 keeps its brackets.
std::string_view HostOf(std::string_view address);

// What a node allows anonymous callers to do.
struct Openness {
  // While there are no users, every caller may do everything. Set if the node listens only on this
  // machine, or is configured to be open.
  bool while_no_users = true;
  // Any caller that connects without TLS may act as a node of the cluster, even if there are users.
  bool any_node = false;
};

// nullptr: the caller is not a user, or its credentials have become invalid. `now`: seconds since
// 1970.
const User* UserOf(const UserSection& section, const Caller& caller, std::uint64_t now);

inline constexpr std::string_view kDictionaries = "dictionaries";  // the bucket

// The object whose permissions apply to a chunk: its bucket. A dictionary is trained on events, so
// it belongs to the bucket of those events, which is the subtype of its key
// (base/chunk/dictionary.h): "dictionaries/shop". Returns `bucket` if the key is empty or
// malformed.
std::string ObjectOf(std::string_view bucket, std::string_view key);
// The name whose permissions apply to a list of `bucket` with the filter `subtypes`. It is
// `bucket`, except for a list of the dictionaries of a single bucket: "dictionaries/shop".
std::string ObjectOfList(std::string_view bucket, std::string_view subtypes);

// Whether `caller` may do `call`, with `object`: the bucket or user that the request names.
// UNAUTHENTICATED: it has to log in first. PERMISSION_DENIED: it is logged in, and may not.
Status CheckCall(const UserSection& section, const Openness& openness, const Caller& caller,
                 std::string_view call, const std::string& object, std::uint64_t now);
// Whether `caller` has the permission `need` on `object`, a bucket or user. It is for a permission
// that becomes known only while a call runs. UNAUTHENTICATED: the caller has to log in first.
// PERMISSION_DENIED: it is logged in, and lacks the permission.
Status CheckNeed(const UserSection& section, const Openness& openness, const Caller& caller,
                 Need need, const std::string& object, std::uint64_t now);

}  // namespace carillon
