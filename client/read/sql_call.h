#pragma once

#include "base/status.h"
#include "client/client.h"
#include "client/routing/ring_view.h"
#include "client/sql.h"

namespace carillon {

// Runs an SQL query. Tries one node after another, with the retry settings in `options`, until one
// sends its entire response. Gives up after five responses that were interrupted.
StatusOr<SqlAnswer> AskSql(RingView* view, const ClientOptions& options,
                           const SqlQuestion& question, const SqlProgressCallback& progress);

}  // namespace carillon
