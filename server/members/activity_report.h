#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "server/shell/server_core.h"

namespace carillon {

// For strings that are as clients have sent them: if `text` is not UTF-8, '?' replaces all bytes
// above ASCII.
std::string AsUtf8(std::string_view text);

// What a node is busy with, and for whom, as an object of JSON (docs/reference/HTTP.md,
// /v1/activity). Numbers in `_us` and of `uses` only grow, so that two looks tell what happened in
// between. `name`: the node's; `directories`: of its data. Cost: a look at each request under way.
std::string ActivityJson(ServerCore* core, const std::string& name,
                         const std::vector<std::string>& directories);

}  // namespace carillon
