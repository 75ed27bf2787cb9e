#pragma once

#include <string>
#include <vector>

#include "base/status.h"

// A context is a profile (client/login.h) with a name: the file context-NAME.json beside the
// default profile. These functions change the environment, so call them before any thread starts.
namespace carillon {

inline constexpr char kContextFlag[] = "--context";
inline constexpr char kContextVariable[] = "CARILLON_CONTEXT";

// Returns the context name from --context in `arguments`, or else from CARILLON_CONTEXT; empty if
// neither is set. The profile supplies the defaults of other flags, so this is needed before the
// arguments are parsed.
std::string ContextNamedBy(const std::vector<std::string>& arguments);

// Makes this process and its children use the named context, a saved file of node addresses and
// credentials. The context need not exist. Unsets the environment variables that name another
// cluster or its login. INVALID_ARGUMENT: the name is invalid.
Status SelectContext(const std::string& name);

// Returns the names of all saved contexts, sorted.
std::vector<std::string> ContextNames();

}  // namespace carillon
