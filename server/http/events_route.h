#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "feed/tail.h"
#include "feed/tail_position.h"
#include "query/events/event_lines.h"
#include "ring/state/cluster_state.h"
#include "server/http/router.h"

// GET /v1/events: the events of a range as NDJSON. With follow=1, new ones until the client goes,
// and with complete=1, each second when it is complete.
namespace carillon {

inline constexpr std::uint64_t kDefaultRangeSeconds = 300;

struct EventsOrder {
  ReadRangeInput range;  // without its id
  std::uint64_t max_events = 0;
  EventLines lines = {};
  bool follows = false;  // without an end: from now on, unless told otherwise
  bool with_notices = false;
  bool with_cursors = false;
  std::optional<TailPosition> resumes = {};
  std::optional<MarkOptions> marks = {};
  bool may_compress = false;  // the client can decompress several zstd frames in a row
  // Those of `lines.where`, which adds them while it is used.
  std::shared_ptr<const std::vector<std::string>> warnings = {};
};
// `to` is not in the range. INVALID_ARGUMENT names the parameter. `state` has the definitions of
// log columns, and may be null.
StatusOr<EventsOrder> ParseEvents(std::string_view query, std::uint64_t now_seconds,
                                  const ClusterState* state = nullptr);

void HandleEvents(const RouteContext& context, HttpRequest request, Reply reply);

}  // namespace carillon
