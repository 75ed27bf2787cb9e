#include "server/feed/view_keeper.h"

#include <map>
#include <utility>

#include "base/log.h"
#include "net/frames/call.h"
#include "query/sql.h"

namespace carillon {
namespace {

constexpr auto kViewPollEvery = std::chrono::seconds(1);
constexpr auto kDefinitionsAge = std::chrono::seconds(3);  // what changes is in force by then
constexpr auto kTellTimeout = std::chrono::seconds(5);
constexpr std::uint64_t kWarmEvery = 5;  // seconds, of the hour that has begun
constexpr std::uint64_t kWarmSeconds = 120;
constexpr std::uint64_t kWarmDelay = 5;  // for what is on its way: it would be computed twice
constexpr std::uint64_t kLongestPast = 400 * ViewPiece::kDay;
constexpr std::uint64_t kMargin = 10;  // seconds before events expire

// From `since` on. Those that cannot be read are of a later version, whose members keep them.
std::vector<MaintainedView> ParseViews(const sql::Views& defined) {
  std::vector<MaintainedView> views;
  for (const auto& [name, view] : defined) {
    const auto query = sql::ParseSql(view.sql, {});
    if (!query.ok()) continue;
    views.push_back(
        {.name = name, .sql = view.sql, .bucket = (*query)->bucket, .first = view.since});
  }
  return views;
}

// nullopt: one of its buckets is not there.
std::optional<MaintainedView> WithoutExpired(MaintainedView view, const ClusterState& state,
                                             std::uint64_t now) {
  const BucketProperties* const events = state.FindBucket(view.bucket);
  const BucketProperties* const own = state.FindBucket(view.name);
  if (events == nullptr || own == nullptr) return std::nullopt;
  const auto oldest = [&](const BucketProperties& bucket) {
    const std::uint64_t ttl = bucket.ttl_seconds == 0 ? kLongestPast : bucket.ttl_seconds;
    return now - std::min(now, ttl) + kMargin;
  };
  view.first = std::max({oldest(*events), oldest(*own), view.first});
  return view;
}

}  // namespace

ViewKeeper::ViewKeeper(const NodeContext& parts, ChangedHours* told)
    : parts_(parts), told_(told), thread_([this] { Loop(); }) {}

ViewKeeper::~ViewKeeper() {
  Stop();
}

void ViewKeeper::Stop() {
  {
    const std::lock_guard lock(mutex_);
    *stopping_ = true;
    wake_.notify_all();
  }
  if (thread_.joinable()) thread_.join();
}

void ViewKeeper::Loop() {
  std::unique_lock lock(mutex_);
  Duration pause = kViewPollEvery;
  while (!wake_.wait_for(lock, pause, [this] { return stopping_->load(); })) {
    lock.unlock();
    const StatusOr<bool> has_more = KeepAll();  // what cannot be read now is read the next time
    pause = has_more.ok() && *has_more ? Duration::zero() : Duration(kViewPollEvery);
    lock.lock();
  }
}

StatusOr<bool> ViewKeeper::KeepAll() {
  const Instant began = parts_.clock->Now();
  RETURN_IF_ERROR(FollowDefinitions());
  if (views_.empty()) {
    (void)parts_.node->changed_hours()->Take();
    return false;
  }
  FollowRing();
  WarmUp(Now());
  while (!stopping_->load()) {
    // Views that were made, removed, or moved meanwhile do not wait until a long past is made.
    if (parts_.clock->Now() - began > kDefinitionsAge) return true;
    HearChanges();
    const auto is_ours = [this](const ViewUpkeep::Piece& piece) {
      const std::size_t owner = places_->Of(piece.view, KeyOf(piece.piece, 0, 0));
      return owner != ChunkOwners::kNobody && places_->IsSelf(owner);
    };
    const std::optional<ViewUpkeep::Piece> piece = upkeep_.Next(Now(), is_ours);
    if (!piece) break;
    LookAt(*piece);
  }
  return false;
}

Status ViewKeeper::FollowDefinitions() {
  ASSIGN_OR_RETURN(DefinitionCache::Lines lines, parts_.views->Read(kDefinitionsAge));
  if (lines != definitions_) defined_ = ParseViews(ViewsOf(*lines));
  definitions_ = std::move(lines);
  const SharedState state = parts_.node->state();
  views_.clear();
  for (const MaintainedView& view : defined_) {
    if (auto kept = WithoutExpired(view, *state, Now())) views_.push_back(*std::move(kept));
  }
  upkeep_.SetViews(views_);
  return OkStatus();
}

void ViewKeeper::FollowRing() {
  ChunkOwners places = parts_.store->Owners();
  if (places_ && !places.IsSameAs(*places_)) upkeep_.HandleNewHomes();
  places_ = std::move(places);
}

// What was written here, and what others tell. Whoever makes the pieces is told, until it answers.
// A word that dies with a node is made good when it is the pieces' turn.
void ViewKeeper::HearChanges() {
  for (const HourName& hour : told_->Take()) upkeep_.HandleChange(hour);
  std::map<std::size_t, std::set<HourName>> to_tell;
  for (const HourName& hour : parts_.node->changed_hours()->Take()) {
    for (const ViewUpkeep::Piece& piece : upkeep_.PiecesOf(hour)) {
      to_tell[places_->Of(piece.view, KeyOf(piece.piece, 0, 0))].insert(hour);
    }
  }
  to_tell.erase(ChunkOwners::kNobody);
  for (const auto& [member, hours] : to_tell) {
    if (places_->IsSelf(member)) {
      for (const HourName& hour : hours) upkeep_.HandleChange(hour);
      continue;
    }
    const Member& to = places_->MemberOf(member);
    parts_.links->Ask(
        to.address, 0, FrameKind::kCall, EncodeCall(CallMethod::kHoursChanged, Rope(Encode(hours))),
        kTellTimeout,
        [node = parts_.node, untold = hours](const StatusOr<SharedBytes>& answer) {
          if (!answer.ok()) node->changed_hours()->Add(untold);
        },
        MarkOf(to.node));
  }
}

void ViewKeeper::LookAt(const ViewUpkeep::Piece& piece) {
  const Instant began = parts_.clock->Now();
  const Status status = CarryOut(*upkeep_.Find(piece.view), piece.piece);
  if (!status.ok() && !stopping_->load() && warned_.insert(piece.view).second) {
    LogWarning("view {}: {}; queries read the events instead", piece.view, Message(status));
  }
  const auto took = std::chrono::duration_cast<std::chrono::seconds>(parts_.clock->Now() - began);
  upkeep_.HandleLooked(piece, status, Now(), static_cast<std::uint64_t>(took.count()));
}

Status ViewKeeper::CarryOut(const MaintainedView& view, const ViewPiece& piece) {
  ViewRefresh look(view, piece);
  ViewRefresh::Step step = look.Start();
  while (true) {
    if (const auto* list = std::get_if<ViewRefresh::List>(&step)) {
      step = look.HandleListed(parts_.store->ListSeconds(list->bucket, list->range, {}));
    } else if (const auto* make = std::get_if<ViewRefresh::Make>(&step)) {
      step = look.HandleMade(Make(view, make->range));
    } else if (const auto* merge = std::get_if<ViewRefresh::Merge>(&step)) {
      QueryRun run(parts_, {.sql = view.sql, .all = true}, stopping_, {});
      StatusOr<Bytes> partial = run.MergeParts(view.name, merge->kept);
      using Made = ViewRefresh::Made;
      step = look.HandleMade(partial.ok() ? StatusOr<Made>(Made{.partial = *std::move(partial)})
                                          : StatusOr<Made>(partial.status()));
    } else if (const auto* store = std::get_if<ViewRefresh::Store>(&step)) {
      step = look.HandleStored(
          StoreLine(parts_.store, view.name, store->key, store->partial.view(), store->replaced));
    } else {
      return std::get<Status>(step);
    }
  }
}

StatusOr<ViewRefresh::Made> ViewKeeper::Make(const MaintainedView& view, const EpochRange& range) {
  QueryRun run(parts_, {.sql = view.sql, .all = true}, stopping_, {});
  ASSIGN_OR_RETURN(QueryRun::Part part, run.MakePart(range));
  return ViewRefresh::Made{.partial = std::move(part.partial), .listed = part.listed};
}

// The seconds since the last time. Once a minute also those before, for events that came late: the
// rest of them is in memory.
void ViewKeeper::WarmUp(std::uint64_t now) {
  const std::uint64_t limit = (now - kWarmDelay) / kWarmEvery * kWarmEvery;
  const std::uint64_t warmed = std::exchange(warmed_, limit);
  const ViewPiece begun{.start = now / ViewPiece::kHour * ViewPiece::kHour};
  const bool is_new_minute = warmed / 60 != limit / 60;
  const std::uint64_t first =
      std::max(begun.start, is_new_minute ? (now - kWarmSeconds) / 60 * 60 : warmed);
  if (limit <= first) return;
  for (const MaintainedView& view : views_) {
    const std::size_t owner = places_->Of(view.name, KeyOf(begun, 0, 0));
    if (owner == ChunkOwners::kNobody || !places_->IsSelf(owner)) continue;
    (void)Make(view, {.first = Epoch(first), .limit = Epoch(limit)});
  }
}

}  // namespace carillon
