#include "server/catalog/hooks.h"

#include <algorithm>

#include "feed/follower.h"
#include "feed/hooks/delivered.h"
#include "feed/hooks/hook.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxHookBytes = std::size_t{16} << 10;

StatusOr<DefinitionSummary> SummarizeHook(std::string_view line) {
  ASSIGN_OR_RETURN(const Hook hook, DecodeHook(line));
  return DefinitionSummary{.name = hook.name,
                           .bucket = hook.bucket,
                           .target = hook.StoreBucket(),
                           .label = "hook " + hook.name};
}

void WriteHookMessage(const Hook& hook, v1::Hook* message) {
  message->set_name(hook.name);
  message->set_url(hook.url);
  message->set_bucket(hook.bucket);
  message->set_types(hook.types);
  message->set_events(hook.events);
  message->set_store(hook.store);
  message->set_since(hook.since);
  message->set_id(hook.id);
  message->set_delay_seconds(hook.delay);
  message->set_all_nodes(hook.all_nodes());
  message->set_parallel(hook.parallel);
}

// Its records of the last day, by time. For a hook that is further behind, its newest record.
StatusOr<std::vector<StoredLine>> ReadHookRecords(BucketStore* store, const Hook& hook) {
  constexpr std::uint64_t kDay = 86'400;
  const std::uint64_t now = store->NowSeconds();
  const ListFilter filter{.type = kDeliveredType, .subtype = hook.name, .takes_partial = true};
  const Epoch yesterday(now - std::min(now, kDay));
  ASSIGN_OR_RETURN(
      std::vector<StoredLine> lines,
      ReadLines(store, kHooksBucket, {.first = yesterday, .limit = Epoch(now + 1)}, filter));
  const auto is_of_earlier_hook = [&](const auto& one) {
    return one.key.cell != hook.RecordCell();
  };
  std::erase_if(lines, is_of_earlier_hook);
  if (!lines.empty() || hook.since >= yesterday.value() + Delivered::kHour) return lines;
  ASSIGN_OR_RETURN(
      std::vector<ChunkInfo> older,
      ListChunks(store, kHooksBucket, {.first = Epoch(1), .limit = yesterday}, filter));
  std::erase_if(older, is_of_earlier_hook);
  if (older.empty()) return lines;
  const Epoch newest = older.back().key.epoch;
  ASSIGN_OR_RETURN(lines, ReadLines(store, kHooksBucket,
                                    {.first = newest, .limit = Epoch(newest.value() + 1)}, filter));
  std::erase_if(lines, is_of_earlier_hook);
  return lines;
}

// The first second from `end` on that the hook is to get; `now` if there is none. An idle hook
// records its position seldom.
StatusOr<std::uint64_t> NextSecondOfHook(BucketStore* store, const Hook& hook, std::uint64_t end,
                                         std::uint64_t now) {
  if (end >= now) return now;
  ASSIGN_OR_RETURN(const SecondsAnswer page,
                   store->ListSeconds(hook.bucket, {.first = Epoch(end), .limit = Epoch(now)},
                                      {.takes_partial = true}));
  if (page.partial) return end;
  for (const Second& second : page.seconds) {
    for (const ChunkInfo& chunk : second.chunks) {
      if (hook.Wants(chunk.key)) return second.epoch.value();
    }
  }
  return page.next_from.value_or(Epoch(now)).value();
}

// The writers for whose seals the hook waits at the second `next`, or will once it has caught up.
StatusOr<std::vector<std::string>> FindAwaitedWriters(BucketStore* store, const Hook& hook,
                                                      std::uint64_t next, std::uint64_t now) {
  const EpochRange due = EpochsFrom(next, now - hook.delay);
  ListFilter filter{.takes_partial = true, .max_chunks = 1};
  ASSIGN_OR_RETURN(const SecondsAnswer page, store->ListSeconds(hook.bucket, due, filter));
  const Sealed sealed = SealedOf(page.watermarks, page.idle_dcs);
  const Epoch held = std::max({sealed.limit, page.waited_to, due.first});
  if (!sealed.has_live_writer() || held >= due.limit) return std::vector<std::string>();
  const EpochRange second = EpochsFrom(held.value(), held.value() + 1);
  filter.wait_seconds = 0;
  ASSIGN_OR_RETURN(const SecondsAnswer behind, store->ListSeconds(hook.bucket, second, filter));
  std::vector<std::string> names = NamesOfMissing(behind.without, second);
  const std::vector<std::string> given_up = NamesOfMissing(page.without, second);
  std::erase_if(names,
                [&](const auto& name) { return std::ranges::binary_search(given_up, name); });
  return names;
}

// After an error, `status` has what is known.
Status ReadHookStatus(BucketStore* store, const Hook& hook, v1::HookStatus* status) {
  const std::uint64_t now = store->NowSeconds();
  const auto set_end = [&](std::uint64_t end) {
    status->set_delivered_to(std::max(end, hook.since));
    status->set_behind_seconds(now - std::min(now, status->delivered_to()));
  };
  set_end(0);
  RETURN_IF_ERROR(Validate(hook));
  ASSIGN_OR_RETURN(const std::vector<StoredLine> records, ReadHookRecords(store, hook));
  std::uint64_t end = 0;
  std::string why_postponed;  // the newest such second
  for (const StoredLine& record : records) {
    ASSIGN_OR_RETURN(const Delivered delivered, Delivered::Decode(record.line));
    status->set_postponed(status->postponed() + delivered.put_off().size());
    if (!delivered.put_off().empty()) why_postponed = delivered.put_off().rbegin()->second;
    if (delivered.end() < end) continue;
    end = delivered.end();
    status->set_trouble(delivered.trouble);
  }
  if (status->trouble().empty()) status->set_trouble(why_postponed);
  set_end(end);
  ASSIGN_OR_RETURN(const std::uint64_t next,
                   NextSecondOfHook(store, hook, status->delivered_to(), now));
  // A delay that the user has asked for is no lag.
  status->set_behind_seconds(now - std::min(now, next + hook.delay - kMinHookDelay));
  if (next + hook.delay >= now) return OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::string> awaited,
                   FindAwaitedWriters(store, hook, next, now));
  status->mutable_waits_for()->Add(awaited.begin(), awaited.end());
  return OkStatus();
}

Status DescribeHook(BucketStore* store, const Definitions& all, const Definition& one,
                    bool with_status, v1::Hook* message) {
  ASSIGN_OR_RETURN(const Hook hook, DecodeHook(one.line));
  WriteHookMessage(hook, message);
  for (const StoredLine& request : all.requests) {
    if (request.key.subtype != hook.name) continue;
    const StatusOr<Replay> replay = DecodeReplay(request.line);
    if (!replay.ok()) continue;
    v1::SecondRange* const range = message->add_replays();
    range->set_from(replay->first);
    range->set_to(replay->limit);
  }
  if (!with_status) return OkStatus();
  v1::HookStatus* const status = message->mutable_status();
  const Status read = ReadHookStatus(store, hook, status);
  if (!read.ok()) status->set_trouble(fmt::format("the status is unknown: {}", Message(read)));
  const std::uint64_t floor =
      ReadFloor(store, kHooksBucket, hook.RecordCell(), hook.name, hook.bucket).value_or(0);
  if (floor > hook.since) message->set_follows_from(floor);
  return OkStatus();
}

// A hook gets no call for a second that is gone, so its program could not notice the gap.
Status CheckHasFirstSeconds(const Hook& hook, const BucketEdges& edges) {
  if (!edges.WasRemovedEarly({Epoch(hook.since), kEveryEpoch.limit})) return OkStatus();
  return FailedPrecondition(
      "the oldest events of bucket {} were removed early to free disk space: let the hook begin "
      "with --since {} or later",
      hook.bucket, edges.removed_before);
}

// Hook::parallel of a new hook.
StatusOr<std::uint64_t> ParallelOf(const v1::CreateHookRequest& request) {
  if (!request.all_nodes()) {
    if (request.parallel() == 0) return 0;
    return InvalidArgument("only a hook on all nodes makes parallel calls: set all_nodes");
  }
  return request.parallel() == 0 ? kDefaultHookParallel : request.parallel();
}

}  // namespace

// Only admins see hooks, because a URL may contain a secret.
const DefinitionKind kHookKind = {.type = kHookType,
                                  .bucket = kHooksBucket,
                                  .request_type = kReplayType,
                                  .limit = kMaxHooks,
                                  .right_to_see = Right::kAdmin,
                                  .has_own_bucket = false,
                                  .summarize = SummarizeHook};

Status CreateHook(const CatalogCall& call, const v1::CreateHookRequest& request,
                  v1::CreateHookResponse* response) {
  Hook hook{.name = request.name(),
            .url = request.url(),
            .bucket = request.bucket(),
            .types = request.types(),
            .events = request.events(),
            .store = request.store(),
            .since = request.has_since() ? request.since() : call.store()->NowSeconds()};
  if (request.delay_seconds() != 0) hook.delay = request.delay_seconds();
  ASSIGN_OR_RETURN(hook.parallel, ParallelOf(request));
  RETURN_IF_ERROR(Validate(hook));
  RETURN_IF_ERROR(CheckSecond("since", hook.since));
  if (EncodeHook(hook).size() > kMaxHookBytes) {
    return InvalidArgument("a hook's definition can have at most {} bytes", kMaxHookBytes);
  }
  // A hook reaches any port of the nodes' machines, so the admin of one bucket may not create it.
  RETURN_IF_ERROR(RequireAdmin(call, kHookKind, kEveryBucket));
  RETURN_IF_ERROR(call.allowed_hosts.Check(hook.url));
  RETURN_IF_ERROR(CheckBucketOpen(call, hook.bucket));
  if (!hook.store.empty()) {
    RETURN_IF_ERROR(CheckBucketOpen(call, hook.StoreBucket()));
    ASSIGN_OR_RETURN(const bool is_system, HoldsSystemData(call.store(), hook.StoreBucket()));
    if (is_system) {
      return InvalidArgument("a hook cannot store events in the system bucket '{}'",
                             hook.StoreBucket());
    }
  }
  Hook stored;
  const auto decide = [&](const Definitions& all,
                          std::uint64_t serial) -> StatusOr<std::optional<std::string>> {
    stored = hook;
    stored.id = serial;
    const auto found = all.by_name.find(hook.name);
    if (!request.replace() || found == all.by_name.end()) {
      RETURN_IF_ERROR(CheckRoomFor(kHookKind, all, hook.name));
      RETURN_IF_ERROR(CheckHasFirstSeconds(hook, call.store()->Edges(hook.bucket)));
      return EncodeHook(stored);
    }
    ASSIGN_OR_RETURN(const Hook old, DecodeHook(found->second.line));
    if (old.bucket == hook.bucket) {  // the records of its deliveries still hold
      stored.id = old.id;
      stored.since = old.since;
    }
    return stored == old ? std::nullopt : std::optional(EncodeHook(stored));
  };
  RETURN_IF_ERROR(StoreDefinition(call, kHookKind, hook.name, decide));
  WriteHookMessage(stored, response->mutable_hook());
  return OkStatus();
}

Status ListHooks(const CatalogCall& call, const v1::ListHooksRequest& request,
                 v1::ListHooksResponse* response) {
  ASSIGN_OR_RETURN(const Definitions all, ReadDefinitions(call.store(), kHookKind));
  for (const Definition* one : VisibleDefinitions(call, kHookKind, all, request.bucket())) {
    RETURN_IF_ERROR(DescribeHook(call.store(), all, *one, request.status(), response->add_hooks()));
  }
  return OkStatus();
}

Status GetHook(const CatalogCall& call, const v1::GetHookRequest& request,
               v1::GetHookResponse* response) {
  ASSIGN_OR_RETURN(const Definitions all, ReadDefinitions(call.store(), kHookKind));
  ASSIGN_OR_RETURN(const Definition* const one,
                   FindDefinition(call, kHookKind, all, request.name()));
  return DescribeHook(call.store(), all, *one, request.status(), response->mutable_hook());
}

Status ReplayHook(const CatalogCall& call, const v1::ReplayHookRequest& request,
                  v1::ReplayHookResponse* response) {
  if (!request.has_from())
    return InvalidArgument("from is missing: give the start of the time range");
  const Replay replay{.first = request.from(),
                      .limit = request.has_to() ? request.to() : call.store()->NowSeconds()};
  RETURN_IF_ERROR(CheckSecond("to", replay.limit));
  if (replay.first >= replay.limit) return InvalidArgument("from must be before to");
  ASSIGN_OR_RETURN(const Definitions all, ReadDefinitions(call.store(), kHookKind));
  ASSIGN_OR_RETURN(const Definition* const one,
                   FindDefinition(call, kHookKind, all, request.name()));
  RETURN_IF_ERROR(RequireAdmin(call, kHookKind, one->bucket));
  RETURN_IF_ERROR(StoreRequest(call, kHookKind, one->name, EncodeReplay(replay)));
  response->mutable_replay()->set_from(replay.first);
  response->mutable_replay()->set_to(replay.limit);
  return OkStatus();
}

Status RemoveHook(const CatalogCall& call, const v1::RemoveHookRequest& request,
                  v1::RemoveHookResponse* /*response*/) {
  return RemoveDefinition(call, kHookKind, request.name());
}

}  // namespace carillon
