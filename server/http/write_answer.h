#pragma once

#include "server/http/http_message.h"
#include "server/node/protocol/effects.h"

namespace carillon {

// The response to a write: 201 with what it cost, 200 when it was stored already, or the problem.
// `members`: further ones of the JSON object, each behind a comma.
HttpResponse WriteResponse(const Answer& answer, std::string_view members = {});

}  // namespace carillon
