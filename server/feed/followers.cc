#include "server/feed/followers.h"

#include <utility>

#include "query/parser/sql.h"

namespace carillon {

Followers::Followers(Parts parts)
    : parts_(std::move(parts)),
      set_(parts_.store, parts_.feed, parts_.executor, parts_.mutations),
      views_(parts_.store, {kViewsBucket, kViewType, "", ""}),
      hooks_(parts_.store, {kHooksBucket, kHookType, kDeliveredType, kReplayType}),
      groups_(parts_.store, {kGroupsBucket, kGroupType, kGroupWindowType, kGroupRangeType}),
      alerts_(parts_.store, {kAlertRulesBucket, kAlertType, "", ""}) {
  parts_.feed->SetListener(this, [this](const Feed::News& news, std::uint64_t asked_at) {
    set_.HandleNews(news, asked_at);
    for (Shelf* const shelf : {&views_, &hooks_, &groups_, &alerts_}) {
      const bool may_differ =
          news.has_gap || news.Of(shelf->kind.bucket).Overlaps(kDefinitionsSecond);
      if (may_differ) shelf->is_stale = true;
    }
  });
}

Followers::~Followers() {
  parts_.feed->SetListener(this, nullptr);
}

void Followers::Tick() {
  (void)Refresh(/*needs_news=*/set_.FindOwners());  // a failed read is repeated by the next tick
  set_.Dispatch();
}

void Followers::Take(std::vector<GroupCall> calls) {
  const Status refreshed = Refresh(/*needs_news=*/true);
  for (GroupCall& call : calls) {
    const auto found = groups_.running.find(call.request.group());
    if (found == groups_.running.end()) {
      call.done(refreshed.ok() ? NotFound("no group '{}'", call.request.group()) : refreshed);
      continue;
    }
    static_cast<GroupSink&>(*found->second.sink).Take(std::move(call));
    set_.Wake(found->second.name);
  }
}

Status Followers::Refresh(bool needs_news) {
  std::vector<Shelf*> shelves;
  for (Shelf* const shelf : {&groups_, &hooks_, &views_}) {
    if (!shelf->running.empty() || parts_.store->FindBucket(shelf->kind.bucket)) {
      shelves.push_back(shelf);
    }
  }
  const std::optional<BucketProperties> alerts = parts_.store->FindBucket(kAlertRulesBucket);
  if (parts_.alerts.run_query && alerts && IsSystemBucket(kAlertRulesBucket, *alerts)) {
    shelves.push_back(&alerts_);
  }
  if (shelves.empty()) return OkStatus();
  RETURN_IF_ERROR(needs_news ? parts_.feed->Poll() : parts_.feed->PollUnlessRecent(kTickEvery));
  Status first_failure;
  for (Shelf* const shelf : shelves) {
    if (!shelf->is_stale.exchange(false)) continue;
    StatusOr<DefinitionCache::Lines> lines = shelf->lines.Read();
    if (!lines.ok()) {
      shelf->is_stale = true;
      if (first_failure.ok()) first_failure = lines.status();
    } else if (*lines != shelf->applied) {
      shelf->applied = *std::move(lines);
      Apply(shelf);
    }
  }
  return first_failure;
}

// nullopt: it is damaged, or of a later version. It hinders no other.
std::optional<Followers::Definition> Followers::ParseOne(const StoredLine& line) const {
  if (line.key.type == kGroupType) {
    const StatusOr<Group> group = DecodeGroup(line.line);
    if (!group.ok() || !Validate(*group).ok()) return std::nullopt;
    return Definition{GroupSink::SpecOf(*group), line.line, group->generation, [this, group] {
                        return std::make_shared<GroupSink>(parts_.store, parts_.feed, *group,
                                                           parts_.mutations);
                      }};
  }
  if (line.key.type == kHookType) {
    const StatusOr<Hook> hook = DecodeHook(line.line);
    if (!hook.ok() || !Validate(*hook).ok()) return std::nullopt;
    return Definition{HookSink::SpecOf(*hook), line.line, 0, [this, hook] {
                        return std::make_shared<HookSink>(parts_.store, parts_.feed, *hook,
                                                          parts_.post, parts_.hook_peers);
                      }};
  }
  if (line.key.type == kAlertType) {
    const StatusOr<Alert> alert = DecodeAlert(line.line);
    if (!alert.ok()) return std::nullopt;
    return Definition{AlertSink::SpecOf(*alert), line.line, 0, [this, alert] {
                        return std::make_shared<AlertSink>(parts_.store, *alert, parts_.alerts);
                      }};
  }
  const auto decoded = sql::DecodeView(line.line);
  if (!decoded.ok()) return std::nullopt;
  const auto query = sql::ParseSql(decoded->second.sql, {.was_accepted = true});
  if (!query.ok()) return std::nullopt;
  const MaintainedView view{.name = decoded->first,
                            .sql = decoded->second.sql,
                            .bucket = (*query)->bucket,
                            .since = decoded->second.since};
  const std::string cell = fmt::format("v{:x}", line.key.number);
  return Definition{ViewSink::SpecOf(view, cell), cell, 0, [this, view] {
                      return std::make_shared<ViewSink>(parts_.store, parts_.computer, view);
                    }};
}

Followers::Definitions Followers::Parse(const std::vector<StoredLine>& lines,
                                        const std::string& type) const {
  Definitions definitions;
  for (const StoredLine& line : lines) {
    if (line.key.type != type) continue;
    if (auto definition = ParseOne(line)) definitions.emplace(line.key, *std::move(definition));
  }
  return definitions;
}

void Followers::Apply(Shelf* shelf) {
  const std::size_t most = shelf == &hooks_ ? kMaxHooks : shelf == &groups_ ? kMaxGroups : SIZE_MAX;
  std::map<std::string, Definition> wanted;
  for (auto& [key, definition] : Parse(*shelf->applied, shelf->kind.definition_type)) {
    const std::string name = definition.spec.checkpoint_key.subtype;
    const auto known = wanted.find(name);
    // Of two groups of one name the later generation counts, else the last definition.
    const bool counts = known == wanted.end()
                            ? wanted.size() < most
                            : shelf != &groups_ || known->second.generation < definition.generation;
    if (counts) wanted.insert_or_assign(name, std::move(definition));
  }
  const std::size_t ended = std::erase_if(shelf->running, [&](const auto& one) {
    const auto found = wanted.find(one.first);
    if (found != wanted.end() && found->second.identity == one.second.identity) return false;
    set_.Remove(one.second.name);
    if (shelf == &hooks_ && parts_.on_hook_ended) parts_.on_hook_ended(one.first);
    return true;
  });
  for (const auto& [name, definition] : wanted) {
    if (shelf->running.contains(name)) continue;
    const Running running{definition.spec.name, definition.identity, definition.make()};
    set_.Add(definition.spec, running.sink);
    shelf->running.emplace(name, running);
  }
  // The records of alerts expire by themselves.
  const bool needs_sweep = !std::exchange(shelf->has_janitor, true) || ended > 0;
  if (needs_sweep && shelf != &alerts_) AddJanitor(shelf);
  set_.FindOwners();
  PassRequests(*shelf);
}

// It takes the place of the one before, and so works soon.
void Followers::AddJanitor(Shelf* shelf) {
  const auto specs = [this, shelf]() -> StatusOr<std::map<ChunkKey, FollowerSpec>> {
    ASSIGN_OR_RETURN(const DefinitionCache::Lines lines, shelf->lines.Read());
    std::map<ChunkKey, FollowerSpec> all;
    for (const auto& [key, one] : Parse(*lines, shelf->kind.definition_type)) all[key] = one.spec;
    return all;
  };
  set_.Add(RecordJanitor::SpecOf(shelf->kind),
           std::make_shared<RecordJanitor>(parts_.store, shelf->kind, specs));
}

// The ranges of groups, and the replays of hooks and whether they seal.
void Followers::PassRequests(const Shelf& shelf) {
  if (shelf.kind.request_type.empty()) return;
  std::map<std::string, std::map<ChunkKey, EpochRange>> requests;
  for (const StoredLine& one : *shelf.applied) {
    if (one.key.type != shelf.kind.request_type) continue;
    if (&shelf == &groups_) {
      const StatusOr<EpochRange> range = DecodeGroupRange(one.line);
      if (range.ok()) requests[one.key.subtype][one.key] = *range;
    } else if (const StatusOr<Replay> replay = DecodeReplay(one.line); replay.ok()) {
      requests[one.key.subtype][one.key] = EpochsFrom(replay->first, replay->limit);
    }
  }
  std::vector<Hook> hooks;
  for (const auto& [name, running] : shelf.running) {
    if (&shelf == &hooks_) hooks.push_back(static_cast<HookSink&>(*running.sink).hook());
  }
  for (const auto& [name, running] : shelf.running) {
    if (&shelf == &groups_) {
      static_cast<GroupSink&>(*running.sink).SetRanges(requests[name]);
    } else {
      auto& sink = static_cast<HookSink&>(*running.sink);
      sink.SetReplays(requests[name]);
      sink.AllowSeals(MaySealResults(sink.hook(), hooks));
    }
    if (!requests[name].empty()) set_.Wake(running.name);
  }
}

}  // namespace carillon
