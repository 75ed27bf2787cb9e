#pragma once

#include <string>
#include <string_view>

// The names under which the users of a cluster log in to the service. Pure.
namespace carillon::postgres {

// The user's role and database. That is the user's name, unless PostgreSQL reserves it: then it is
// "~" and the name. A result beyond 63 bytes ends in "~" and a hash. No user's name has a "~".
std::string RoleOfUser(std::string_view user);

// The reverse, except for a role with a hash, which therefore needs a token to log in.
std::string_view UserOfRole(std::string_view role);

}  // namespace carillon::postgres
