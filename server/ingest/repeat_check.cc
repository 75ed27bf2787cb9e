#include "server/ingest/repeat_check.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/check.h"
#include "base/model/error_reason.h"
#include "base/model/removed_chunk.h"
#include "base/text/units.h"

namespace carillon {
namespace {

// Two attempts of a request must leave out the same events, or the commit of one proves nothing of
// the ids that the other has claimed. So only claims that are made within this time of the arrival
// promise their events, and a holder counts only if its claim outlives twice that time.
constexpr std::uint64_t kPromiseMs = 30'000;

}  // namespace

RepeatCheck::RepeatCheck(const CutRules& rules, CutBody cut)
    : bucket_(rules.target.bucket),
      key_(rules.idempotency_key),
      terms_(rules.terms),
      groups_(std::move(cut.ids.groups)),
      to_claim_(std::move(cut.ids.events)),
      selected_(cut.counts.accepted + cut.counts.rejected, true) {
  for (const IdentifiedEvent& event : to_claim_) selected_[event.index] = false;
  std::ranges::sort(to_claim_, {}, &IdentifiedEvent::claim);
}

std::string RepeatCheck::KeyOfBallot() const {
  return ballot_ == 0 ? key_ : fmt::format("{}\nballot {}", key_, ballot_);
}

RepeatCheck::Step RepeatCheck::Next(std::uint64_t now_ms, bool may_claim) {
  if (stage_ == Stage::kClaiming) return Claim(now_ms, may_claim);
  if (!commits_.empty()) {
    stage_ = Stage::kCommitting;
    return std::exchange(commits_, {});
  }
  stage_ = Stage::kListing;
  if (next_listed_ != held_.end()) return NextLists();
  return AfterLists(now_ms, may_claim);
}

RepeatCheck::Step RepeatCheck::Claim(std::uint64_t now_ms, bool may_claim) {
  const auto rest = to_claim_ | std::views::drop(claimed_);
  if (!rest.empty() && may_claim && ballot_ < kMaxBallots) {
    const EventHolder self{.arrival_ms = terms_.arrival_ms,
                           .request = HashOfRequest(KeyOfBallot(), terms_.fingerprint),
                           .is_in_chunks = now_ms <= terms_.arrival_ms + kPromiseMs};
    ClaimOrder order{.bucket = kEventIdBucket, .owner = OwnerOfHolder(self)};
    for (const IdentifiedEvent& event : rest | std::views::take(kMaxClaims)) {
      order.ids.push_back(event.claim);
    }
    return Calls{ClaimInput{.request = {}, .order = std::move(order), .deadline = {}}};
  }
  for (const IdentifiedEvent& event : rest) SelectUnchecked(event);
  to_claim_.clear();
  claimed_ = 0;
  stage_ = Stage::kListing;
  next_listed_ = held_.begin();
  // Own events go first: two requests that hold each other's events would wait for each other.
  return Selection{.events = std::exchange(selected_, std::vector<bool>(selected_.size())),
                   .key = KeyOfBallot()};
}

RepeatCheck::Calls RepeatCheck::NextLists() {
  Calls lists;
  round_.clear();
  for (; next_listed_ != held_.end() && lists.size() < kMaxRoundCalls; ++next_listed_) {
    const ChunkKey& key = next_listed_->first;
    round_.push_back(next_listed_);
    lists.emplace_back(ListSecondsInput{
        .request = {},
        .bucket = bucket_,
        .range = {.first = key.epoch, .limit = Epoch(key.epoch.value() + 1)},
        .filter = {.dc = key.dc, .cell = key.cell, .type = key.type, .subtype = {}},
        .allow_partial = true,  // an entry in a partial list is as good as any
        .handles_partial = true});
  }
  return lists;
}

RepeatCheck::Step RepeatCheck::AfterLists(std::uint64_t now_ms, bool may_claim) {
  constexpr Duration kFirstPause = std::chrono::milliseconds(20);
  constexpr Duration kLastPause = std::chrono::seconds(1);
  if (held_.empty()) return Result();
  auto all = held_ | std::views::values | std::views::join | std::views::values;
  const auto is_at_work = [now_ms](const Held& held) {
    return now_ms < held.arrival_ms + static_cast<std::uint64_t>(kHolderPatience.count());
  };
  const bool may_come =
      std::exchange(must_list_again_, false) || std::ranges::any_of(all, is_at_work);
  if (may_come && waited_ < kHolderPatience) {
    const Duration pause = std::clamp(waited_, kFirstPause, kLastPause);
    waited_ += pause;
    next_listed_ = held_.begin();
    return pause;
  }
  for (const Held& held : all) {
    for (IdentifiedEvent event : held.events) {
      event.claim = NextBallotOf(event.claim);
      to_claim_.push_back(event);
    }
  }
  held_.clear();
  ++ballot_;
  stage_ = Stage::kClaiming;
  return Claim(now_ms, may_claim);
}

Status RepeatCheck::Handle(const std::vector<Answer>& answers) {
  if (stage_ == Stage::kClaiming) {
    HandleClaims(answers.front());
    return OkStatus();
  }
  const std::vector<Groups::iterator> round = std::exchange(round_, {});
  CHECK(answers.size() == round.size());
  for (std::size_t i = 0; i < round.size(); ++i) {
    Status status = answers[i].status;
    if (stage_ == Stage::kCommitting) {
      status = HandleCommit(status, round[i]);
    } else if (status.ok()) {
      HandleList(std::get<SecondsAnswer>(answers[i].value), round[i]);
    }
    RETURN_IF_ERROR(Annotate(status, "cannot check whether a repeated event is stored"));
  }
  return OkStatus();
}

void RepeatCheck::SelectUnchecked(const IdentifiedEvent& event) {
  selected_[event.index] = true;
  ++unchecked_events_;
}

RepeatCheck::Done RepeatCheck::Result() const {
  Done done{.repeated_events = repeated_events_, .deleted_events = deleted_events_};
  if (unchecked_events_ > 0) {
    done.warnings.push_back(
        fmt::format("stored {} without a check for repeats, because the cluster gave no verdict on "
                    "their ids: see carillon ring status",
                    Counted(unchecked_events_, "event")));
  }
  return done;
}

void RepeatCheck::HandleClaims(const Answer& answer) {
  if (!answer.status.ok()) {  // further claims would only wait as long
    for (; claimed_ < to_claim_.size(); ++claimed_) SelectUnchecked(to_claim_[claimed_]);
    return;
  }
  const auto& claims = std::get<ClaimsAnswer>(answer.value);
  const std::uint64_t self = HashOfRequest(KeyOfBallot(), terms_.fingerprint);
  for (std::size_t i = 0; i < claims.verdicts.size(); ++i) {
    const IdentifiedEvent& event = to_claim_[claimed_++];
    if (claims.verdicts[i] == ClaimVerdict::kUndecided) {
      SelectUnchecked(event);
      continue;
    }
    const EventHolder holder = HolderOfOwner(claims.owners[i]);
    const bool lasts =
        holder.arrival_ms + (kEventIdSeconds * 1000) > terms_.arrival_ms + (2 * kPromiseMs);
    if (claims.verdicts[i] != ClaimVerdict::kTaken || holder.request == self ||
        !holder.is_in_chunks || !lasts) {
      selected_[event.index] = true;
      continue;
    }
    Held& held = held_[groups_[event.group]][FirstPlaceOf(holder.request)];
    held.arrival_ms = holder.arrival_ms;
    held.events.push_back(event);
  }
}

// A commit that has failed may be listed too, so the holder's chunks are committed again.
void RepeatCheck::HandleList(const SecondsAnswer& page, Groups::iterator group) {
  struct Place {
    std::vector<ChunkInfo> chunks;
    bool has_removed = false;
  };
  const ChunkKey& wanted = group->first;
  const auto is_of_group = [&wanted](ChunkKey key) {
    key.number = wanted.number;
    return key == wanted;
  };
  std::map<std::uint64_t, Place> places;
  for (const Second& second : page.seconds) {
    for (const ChunkInfo& chunk : second.chunks) {
      if (is_of_group(chunk.key)) places[PlaceOfPosted(chunk.key)].chunks.push_back(chunk);
    }
  }
  // A deletion also removes chunks that were never committed. Those have no checksum.
  for (const ChunkKey& key : std::views::keys(page.removed_crcs)) {
    if (is_of_group(key)) places[PlaceOfPosted(key)].has_removed = true;
  }
  Commit commit{.bucket = bucket_, .epoch = wanted.epoch, .dc = wanted.dc};
  for (auto& [first, held] : group->second) {
    std::vector<ChunkInfo> chunks;
    std::uint64_t place = first;
    for (; places.contains(place); ++place) {
      Place& found = places[place];
      chunks.insert(chunks.end(), found.chunks.begin(), found.chunks.end());
      found.chunks.clear();  // the next holder's places may follow, and a commit has each key once
      held.is_deleted = held.is_deleted || found.has_removed;
    }
    if (commit.chunks.size() + chunks.size() > kMaxChunksPerCommit) {
      must_list_again_ = true;
      break;
    }
    held.is_listed = place != first;
    commit.chunks.insert(commit.chunks.end(), chunks.begin(), chunks.end());
  }
  if (commit.chunks.empty()) return DropListed(group);
  commits_.emplace_back(CommitInput{.request = {}, .route = {}, .commit = std::move(commit)});
  round_.push_back(group);
}

Status RepeatCheck::HandleCommit(const Status& status, Groups::iterator group) {
  if (status.ok()) {
    DropListed(group);
    return OkStatus();
  }
  for (auto& [first, held] : group->second) held.is_listed = false;
  // The next list shows a removal. The events of a lost or expired chunk are stored again.
  if (KeyConflictOf(status) == KeyConflict::kRemoved) must_list_again_ = true;
  const bool is_about_chunk =
      !ErrorReasonOf(status).empty() || status.code() == StatusCode::kOutOfRange;
  return is_about_chunk ? OkStatus() : status;
}

void RepeatCheck::DropListed(Groups::iterator group) {
  for (const auto& [first, held] : group->second) {
    if (held.is_listed) repeated_events_ += held.events.size();
    if (held.is_listed && held.is_deleted) deleted_events_ += held.events.size();
  }
  std::erase_if(group->second, [](const auto& holder) { return holder.second.is_listed; });
  if (group->second.empty()) held_.erase(group);
}

}  // namespace carillon
