#include "server/http/events_route.h"

#include <limits>

#include "query/events/expired_range.h"
#include "query/functions/work_budget.h"
#include "query/parser/log_definitions.h"
#include "server/http/accept_header.h"
#include "server/http/complete_stream.h"
#include "server/http/event_stream.h"
#include "server/http/follow_stream.h"
#include "server/http/problem_json.h"
#include "server/http/range_parameters.h"
#include "server/http/warning_header.h"
#include "server/node/protocol/request_checks.h"

namespace carillon {

namespace {

// A condition runs on a thread that serves other clients too.
constexpr Duration kMaxConditionTime = std::chrono::seconds(5);

StatusOr<EventLines> ParseLines(const QueryString& parameters, const BucketProperties* bucket,
                                const EventFilter::Warn& warn) {
  EventLines lines;
  if (const auto written = parameters.Find("where")) {
    const std::string where =
        bucket == nullptr ? *written : sql::WithLogColumnsDefined(*written, bucket->log_columns);
    const Clock* const clock = &SystemClock();
    auto filter = sql::WithPoll(TimeLimitOfCondition(clock, kMaxConditionTime),
                                [&] { return EventFilter::Make(where, clock->WallNow(), warn); });
    if (!filter.ok()) return Annotate(filter.status(), "where");
    (*filter)->LimitTime(clock, kMaxConditionTime);
    if (Follows(parameters)) (*filter)->FollowClock(clock);
    lines.where = *std::move(filter);
  }
  if (const auto with = parameters.Find("with")) {
    if (*with != "key")
      return InvalidArgument("parameter 'with' is '{}'; expected with=key", *with);
    lines.with_key = true;
  }
  return lines;
}

// Requires: the rest of `order` is parsed.
Status ParseMarks(const QueryString& parameters, bool is_complete, EventsOrder* order) {
  order->with_notices = true;
  order->lines.checks_events = !is_complete;
  order->marks = {
      .dc = order->range.filter.dc, .waits_for_complete = is_complete, .replaces = is_complete};
  if (const auto wait = parameters.Find("wait")) {
    ASSIGN_OR_RETURN(order->marks->wait_seconds, ParseWait("wait", *wait));
  }
  if (!parameters.Find("to")) return OkStatus();
  const EpochRange& range = order->range.range;
  order->marks->to = range.limit;
  if (range.limit > (order->resumes ? Epoch(0) : range.first)) return OkStatus();
  return InvalidArgument("to ({}) is not after from ({}), which is now by default", range.limit,
                         range.first);
}

// The parameters of a stream that follows. Requires: the others are parsed.
Status ParseFollowing(const QueryString& parameters, EventsOrder* order) {
  ASSIGN_OR_RETURN(const bool is_complete, parameters.Flag("complete"));
  ASSIGN_OR_RETURN(const bool with_marks, parameters.Flag("marks"));
  ASSIGN_OR_RETURN(order->with_notices, parameters.Flag("notices"));
  const std::optional<std::string> cursor = parameters.Find("cursor");
  if (is_complete && (with_marks || order->with_notices || order->max_events != 0)) {
    return InvalidArgument("marks, notices, and limit have no meaning with complete=1");
  }
  order->with_cursors = cursor.has_value();
  order->with_notices = order->with_notices || with_marks || cursor;
  if (order->with_notices && !order->follows) {
    return InvalidArgument("marks, notices, and cursor need follow=1");
  }
  // Without the key around each event, a line of the node would look like one.
  if (order->with_notices && !is_complete) order->lines.with_key = true;
  if (cursor && !cursor->empty()) {
    ASSIGN_OR_RETURN(order->resumes, ParseTailPosition(*cursor));
    if (order->resumes->sent.has_value() != is_complete) {
      return InvalidArgument("the cursor is of a stream {} complete=1",
                             is_complete ? "without" : "with");
    }
  }
  if (is_complete || with_marks) return ParseMarks(parameters, is_complete, order);
  if (parameters.Find("wait")) return InvalidArgument("wait needs complete=1 or marks=1");
  if (order->follows && parameters.Find("to")) {
    return InvalidArgument("to has no meaning with follow");
  }
  return OkStatus();
}

}  // namespace

StatusOr<EventsOrder> ParseEvents(std::string_view query, std::uint64_t now_seconds,
                                  const ClusterState* state) {
  ASSIGN_OR_RETURN(
      const QueryString parameters,
      QueryString::Parse(query, {"bucket", "from", "to", "dc", "cell", "type", "subtype", "limit",
                                 "partial", "where", "with", "follow", "notices", "strict",
                                 "cursor", "marks", "compress", "complete", "wait"}));
  ASSIGN_OR_RETURN(const std::string bucket_name, BucketOf(parameters));
  EventsOrder order;
  const auto warnings = std::make_shared<std::vector<std::string>>();
  const auto warn = [warnings](const std::string& warning) { warnings->push_back(warning); };
  const BucketProperties* const bucket =
      state == nullptr ? nullptr : state->FindBucket(bucket_name);
  ASSIGN_OR_RETURN(order.lines, ParseLines(parameters, bucket, warn));
  ASSIGN_OR_RETURN(RangeParameters range,
                   ParseRange(parameters, now_seconds, order.lines.where.get()));
  order.warnings = warnings;
  RETURN_IF_ERROR(parameters.Flag("follow").status());
  order.follows = Follows(parameters);
  ASSIGN_OR_RETURN(order.may_compress, parameters.Flag("compress"));
  order.range.bucket = std::move(range.bucket);
  order.range.range = range.range;
  order.range.filter = std::move(range.filter);
  order.range.allow_partial = range.allow_partial;
  if (const auto limit = parameters.Find("limit")) {
    ASSIGN_OR_RETURN(order.max_events,
                     ParseDecimal("limit", *limit, std::numeric_limits<std::uint32_t>::max()));
    if (order.max_events == 0) return InvalidArgument("limit is 0, want 1 or more");
  }
  // What is left of them after a condition, the node cannot know.
  if (order.lines.where == nullptr) order.range.max_events = order.max_events;
  if (order.follows && !parameters.Find("from")) order.range.range.first = Epoch(now_seconds);
  RETURN_IF_ERROR(ParseFollowing(parameters, &order));
  if (order.follows) RETURN_IF_ERROR(Validate(order.range.filter));  // no list will
  return order;
}

void HandleEvents(const RouteContext& context, HttpRequest request, Reply reply) {
  NodeLoop* node = context.core->node();
  const SharedState state = node->state();
  auto order = ParseEvents(request.query, WallSeconds(context.clock->WallNow()), state.state.get());
  if (!order.ok()) return reply(Problem(order.status()));
  Lease permit(order->follows ? context.followers : context.streams);
  if (const Status room = permit.Resize(1); !room.ok()) return reply(Problem(room));
  HttpResponse response;
  response.content_type = kNdjsonType;
  // The header alone is not enough: some libraries offer zstd by default, and silently stop after
  // the first frame.
  const bool compresses =
      order->may_compress && AcceptWeight(request.accept_encoding, "zstd").value_or(0) > 0;
  if (compresses) response.headers.emplace_back("Content-Encoding", "zstd");
  if (order->may_compress) response.headers.emplace_back("Vary", "Accept-Encoding");
  if (order->follows) {
    response.is_endless = true;
    response.headers.emplace_back("X-Accel-Buffering", "no");  // nginx would hold events back
    FollowRequest follow{.tail = {.bucket = std::move(order->range.bucket),
                                  .filter = std::move(order->range.filter),
                                  .from = order->range.range.first,
                                  .resumes = std::move(order->resumes),
                                  .marks = std::move(order->marks),
                                  .goes_on = order->with_notices || order->range.allow_partial},
                         .max_events = order->max_events,
                         .lines = std::move(order->lines),
                         .with_notices = order->with_notices,
                         .with_cursors = order->with_cursors,
                         .compresses = compresses,
                         .trace = request.visit.trace};
    if (follow.tail.marks && follow.tail.marks->replaces) {
      response.stream =
          std::make_unique<CompleteStream>(context, std::move(follow), std::move(permit));
    } else {
      response.stream =
          std::make_unique<FollowStream>(context, std::move(follow), std::move(permit));
    }
    return reply(std::move(response));
  }
  if (const auto* bucket = state ? state->FindBucket(order->range.bucket) : nullptr) {
    const std::string warning = ExpiredRangeWarning(
        order->range.bucket, *bucket, order->range.range, WallSeconds(context.clock->WallNow()));
    if (!warning.empty()) response.headers.push_back(WarningHeader(warning));
  }
  const bool allows_partial = order->range.allow_partial;
  order->range.request = node->NewRequest();
  const RequestId id = order->range.request;
  response.stream =
      std::make_unique<EventStream>(context, id, std::move(order->range),
                                    EventStream::Wishes{.max_events = order->max_events,
                                                        .lines = std::move(order->lines),
                                                        .passes_over_unreadable = allows_partial,
                                                        .compresses = compresses,
                                                        .trace = request.visit.trace,
                                                        .warnings = std::move(order->warnings)},
                                    std::move(permit));
  reply(std::move(response));
}

}  // namespace carillon
