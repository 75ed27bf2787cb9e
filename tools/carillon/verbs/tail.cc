#include <algorithm>
#include <chrono>
#include <memory>

#include "base/ingest/with_second.h"
#include "base/model/shortfall.h"
#include "base/time/moment.h"
#include "client/chunk_decoder.h"
#include "feed/whole_seconds.h"
#include "query/events/event_filter.h"
#include "tools/carillon/event_question.h"
#include "tools/carillon/log_columns.h"
#include "tools/carillon/output/unfold.h"
#include "tools/carillon/stop_signal.h"
#include "tools/carillon/verbs/range_options.h"
#include "tools/carillon/verbs/type_hint.h"
#include "tools/carillon/verbs/verbs.h"
#include "tools/load/time_argument.h"

namespace carillon {
namespace {

constexpr Duration kRetryPause = std::chrono::milliseconds(250);

struct TailOptions {
  RangeOptions range;
  std::uint64_t look_back = 0;  // accepted, and not used
  std::string run_for;
  bool with_second = false;
  bool complete = false;
  std::string wait;
  std::string where;
  std::string grep;
};

const VerbText kTailText = {
    .name = "tail",
    .group = kForReading,
    .description = "Print events as they are committed, until Ctrl-C",
    .examples =
        "Prints the stored events from now, or from --from, and then each event that is added.\n"
        "Late events of any age are printed too. No event is printed twice. While the nodes are\n"
        "unreachable, the command waits for them. If events are lost, unreadable, or expire "
        "before\n"
        "they are printed, it ends with exit code 3; with --partial or --complete it goes on.\n\n"
        "With --complete, it prints each second as one line of JSON when all writers have\n"
        "finished that second. Late events follow in lines with \"late\":true.\n\n"
        "  carillon tail --type WEB\n"
        "  carillon tail --from -5m --for 60 | jq -c .type\n"
        "  carillon tail --complete | jq -c '[.second, (.events | length)]'",
};

// Prints the items of a LiveStream.
class TailPrinter {
 public:
  TailPrinter(Session* session, Client* client, const FollowQuery& query)
      : session_(session),
        out_(EventOutputOf(session)),
        decoder_(client, query.bucket),
        stream_(client->Follow(query)),
        goes_on_(query.allow_partial || query.complete) {
    if (query.complete) seconds_.emplace(query.from);
  }

  // Until `end` or a signal. Once a node has answered, it waits for unreachable nodes.
  Status Run(Instant end) {
    StopSignal stop;
    bool has_begun = false;
    Status last;
    while (!stop.IsRaised() && !has_ended_) {
      const Instant now = SystemClock().Now();
      if (now >= end && (stream_->has_caught_up() || !last.ok())) return last;
      const Status status = PrintNext();
      RETURN_IF_ERROR(session_->out().Flush());
      if (!status.ok() && (!has_begun || !IsRetryable(status))) return status;
      if (!status.ok() && last.ok())
        PrintError(session_->ExplainFailure(status) + "; trying again");
      if (!status.ok()) stop.WaitUntil(std::min(end, now + kRetryPause));
      has_begun = true;
      last = status;
    }
    return OkStatus();
  }

  void SetFilter(std::unique_ptr<EventFilter> events) { events_ = std::move(events); }
  void AddSecond() { with_second_ = std::make_unique<WithSecond>(); }
  bool is_partial() const { return is_partial_ || stream_->partial(); }

 private:
  // After an error, `item_` is the item that was not printed.
  Status PrintNext() {
    if (!item_) {
      ASSIGN_OR_RETURN(item_, stream_->Next());
    }
    has_ended_ = !item_;
    if (has_ended_) return OkStatus();
    if (!item_->notice.empty()) PrintError(item_->notice);
    if (item_->chunk) {
      RETURN_IF_ERROR(Print(item_->chunk->key, *item_));
    } else if (seconds_) {
      RETURN_IF_ERROR(session_->out().Write(seconds_->TakeLate()));
      if (item_->mark) RETURN_IF_ERROR(session_->out().Write(seconds_->Take(*item_->mark)));
    }
    item_.reset();
    return OkStatus();
  }

  Status Print(const ChunkKey& key, const LiveItem& item) {
    StatusOr<Bytes> value = item.status.ok() ? decoder_.Decode(key, item.value) : item.status;
    if (item.status.ok() && IsRetryable(value.status())) return value.status();
    if (value.ok() && events_ != nullptr) value = events_->Choose(key, *value);
    if (value.ok() && with_second_ != nullptr) value = with_second_->AddTo(key, *value);
    if (value.ok() && !seconds_) return out_.Write(*value, key);
    if (value.ok()) {
      seconds_->Add(key.epoch, *value);
      return OkStatus();
    }
    if (!goes_on_) return ShortfallOfChunk(session_->options.bucket, key, value.status()).Refusal();
    if (seconds_) seconds_->AddUnreadable(key.epoch);
    is_partial_ = true;
    PrintError(fmt::format("{}: {}", ToString(key), Explain(value.status())));
    return OkStatus();
  }

  Session* const session_;
  const EventOutput out_;
  ChunkDecoder decoder_;
  const std::unique_ptr<LiveStream> stream_;
  const bool goes_on_;  // it passes missing events, which bare events cannot name
  std::optional<LiveItem> item_;
  std::unique_ptr<EventFilter> events_;      // nullptr: all
  std::unique_ptr<WithSecond> with_second_;  // nullptr: events stay as they are
  std::optional<WholeSeconds> seconds_;      // nullopt: events are printed as they come
  bool has_ended_ = false;
  bool is_partial_ = false;
};

StatusOr<FollowQuery> FollowQueryOf(const TailOptions& options, const std::string& bucket,
                                    Epoch now) {
  FollowQuery query{.bucket = bucket,
                    .from = now,
                    .complete = options.complete,
                    .allow_partial = options.range.partial};
  if (!options.range.from.empty()) {
    ASSIGN_OR_RETURN(query.from, ParseMoment("--from", options.range.from, now));
  }
  ASSIGN_OR_RETURN(query.filter, options.range.MakeFilter());
  if (!options.wait.empty()) {
    if (!query.complete) return InvalidArgument("--wait needs --complete");
    ASSIGN_OR_RETURN(query.wait_seconds, ParseWait("--wait", options.wait));
  }
  if (options.range.to.empty()) return query;
  if (!query.complete) return InvalidArgument("--to needs --complete; --for ends any tail");
  ASSIGN_OR_RETURN(query.to, ParseMoment("--to", options.range.to, now, Edge::kLimit));
  if (query.to > query.from) return query;
  return InvalidArgument("--to is not after --from, which is now by default");
}

Outcome RunTail(Session* session, const TailOptions& options) {
  const Epoch now = Now();
  ASSIGN_OR_USAGE(const FollowQuery query, FollowQueryOf(options, session->options.bucket, now));
  Instant end = Instant::max();
  if (!options.run_for.empty()) {
    ASSIGN_OR_USAGE(const double seconds, ParseSecondsArgument("--for", options.run_for));
    end = SystemClock().Now() +
          std::chrono::duration_cast<Duration>(std::chrono::duration<double>(seconds));
  }
  ASSIGN_OR_RETURN(Client* const client, session->client());
  TailPrinter printer(session, client, query);
  if (options.with_second) printer.AddSecond();
  ASSIGN_OR_RETURN(const std::string condition,
                   ConditionForBucket(session, session->options.bucket,
                                      ConditionOfOptions(options.where, options.grep)));
  if (!condition.empty()) {
    ASSIGN_OR_USAGE(auto where,
                    EventFilter::Make(condition, SystemClock().WallNow(), PrintWarning));
    where->FollowClock(&SystemClock());
    printer.SetFilter(std::move(where));
  }
  constexpr std::uint64_t kHintSeconds = 300;
  const Epoch lately{
      std::min(query.from.value(), now.value() - std::min(now.value(), kHintSeconds))};
  TypeHint(query.filter.type)
      .Give(client, session->options.bucket, {lately, Epoch{now.value() + 1}});
  RETURN_IF_ERROR(printer.Run(end));
  return printer.is_partial() ? ExitCode::kPartial : ExitCode::kDone;
}

}  // namespace

void AddTail(CommandParser* parser, Session* session) {
  auto options = std::make_shared<TailOptions>();
  Command verb = parser->root().AddVerb(kTailText);
  verb.Value("--from", &options->range.from, "first second (now)");
  verb.Flag("--complete", &options->complete, "print each second as one line when it is complete");
  verb.Value("--to", &options->range.to,
             "with --complete: end when the seconds before this time are printed");
  verb.Value("--wait", &options->wait,
             "with --complete: print a second without a slow writer after this time (2m)");
  AddFilter(&verb, &options->range);
  AddPartial(&verb, &options->range);
  verb.TimeSpan("--look-back", &options->look_back,
                "has no effect: late events of any age are printed");
  verb.Value("--for", &options->run_for, "stop after this many seconds");
  verb.Value("--where", &options->where, kWhereHelp);
  verb.Value("--grep", &options->grep, kGrepHelp);
  verb.Flag("--with-second", &options->with_second, kWithSecondHelp);
  verb.OnRun([=] { return OutcomeOfRead(RunTail(session, *options)); });
}

}  // namespace carillon
