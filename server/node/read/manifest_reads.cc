#include "server/node/read/manifest_reads.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <limits>
#include <utility>

#include "base/invariant.h"
#include "base/model/shortfall.h"
#include "ring/placement/bucket_replicas.h"
#include "ring/state/early_removal.h"
#include "server/node/protocol/request_checks.h"

namespace carillon {
namespace {

// The lines of a second are in one partition: a few partitions may have the first ones by chance.
constexpr std::size_t kShareSlack = 256;
constexpr Duration kLookAgainAfter = std::chrono::milliseconds(500);

bool Has(const std::vector<MemberIndex>& members, MemberIndex member) {
  return std::find(members.begin(), members.end(), member) != members.end();
}

// How many of the members are homes of the quorum.
std::size_t HomesAmong(const std::vector<MemberIndex>& members, const Quorum& quorum) {
  return static_cast<std::size_t>(
      std::count_if(members.begin(), members.end(),
                    [&](MemberIndex member) { return Has(quorum.homes, member); }));
}

// Sorts by key. Of several lines with one key the first stays. Appends the chunks whose removal is
// there fewer than `confirmations` times to `unconfirmed`.
void KeepEachOnce(std::vector<ChunkInfo>* chunks, std::size_t confirmations,
                  std::vector<ChunkKey>* unconfirmed) {
  const auto is_before = [](const ChunkInfo& a, const ChunkInfo& b) { return a.key < b.key; };
  const auto is_same = [](const ChunkInfo& a, const ChunkInfo& b) { return a.key == b.key; };
  if (!std::is_sorted(chunks->begin(), chunks->end(), is_before)) {
    std::stable_sort(chunks->begin(), chunks->end(), is_before);
  }
  for (auto line = chunks->begin(); line != chunks->end();) {
    if (!IsRemoval(line->key)) {
      ++line;
      continue;
    }
    const auto next =
        std::find_if_not(line, chunks->end(), std::bind_front(is_same, std::cref(*line)));
    if (std::cmp_less(next - line, confirmations)) unconfirmed->push_back(RemovedBy(line->key));
    line = next;
  }
  chunks->erase(std::unique(chunks->begin(), chunks->end(), is_same), chunks->end());
}

}  // namespace

void ManifestReads::Start(const std::string& bucket, EpochRange range, const std::string& dc,
                          std::size_t max_chunks, Outbox* out) {
  *this = ManifestReads();
  bucket_ = bucket;
  range_ = range;
  dc_ = dc;
  max_chunks_ = max_chunks;
  const Scene& scene = out->scene();
  started_ = scene.time.now;
  version_ = scene.state->version;
  if (range.first < RemovalEdgeOf(*scene.state, bucket)) AskAllHomes(out);
  BucketRules rules = scene.RulesOf(bucket);
  if (scene.mutations.reads_by_new_rule) rules.before.reset();
  for (std::size_t p = 0; p < scene.state->partitions(); ++p) {
    const PartitionHomes& homes = scene.state->placement[p];
    partitions_.push_back(
        {.candidates = HomesToAsk(scene, PartitionId(static_cast<std::uint16_t>(p)), bucket),
         .quorums = ReadQuorumsOf(homes, rules),
         .homes = ReadHomesOf(homes, rules.MostHomes())});
  }
  for (std::size_t m = 0; m < scene.state->members.size(); ++m) {
    const auto index = static_cast<MemberIndex>(m);
    const bool may_hold = !scene.mutations.hints_not_asked && MayHoldForOthers(scene, index);
    const bool given_up = IsGoneForGood(scene.state->members[m]) && !scene.IsUp(index);
    members_.push_back(
        {.may_hold = may_hold, .doubtful = !scene.IsUp(index), .given_up = given_up});
  }
  heard_ = expected_ = ListCoverage(*scene.state, rules, scene.removed_racks);
  const Quorum& quorum = partitions_.front().quorums.back();
  confirmations_ = std::min<std::size_t>(quorum.wanted, quorum.homes.size() - quorum.wanted + 1);
  UpdatePresence();
  Asks asks = TakeAsks(scene);
  if (!scene.mutations.reads_by_new_rule) AddFormer(scene, rules, &asks);
  AddStandIns(scene, &asks);
  if (former_until_) out->WakeAt(*former_until_);
  Send(std::move(asks), out);
  AskMore(out);
  Conclude();
}

void ManifestReads::AskAllHomes(Outbox* out) {
  if (std::exchange(asks_all_, true)) return;
  all_until_ = out->scene().time.now + kPatienceWithAllHomes;
  out->WakeAt(*all_until_);
}

void ManifestReads::UpdatePresence() {
  for (std::size_t m = 0; m < members_.size(); ++m) {
    const OfMember& member = members_[m];
    const auto presence = [&](bool is_silent) {
      if (member.given_up) return Presence::kGone;
      return is_silent ? Presence::kSilent : Presence::kHeard;
    };
    const bool is_untold = member.may_hold && !member.told;
    heard_.SetPresence(static_cast<MemberIndex>(m), presence(is_untold));
    expected_.SetPresence(static_cast<MemberIndex>(m), presence(is_untold && member.doubtful));
  }
}

// Whether the home has answered for the partition, or is asked and not late.
bool ManifestReads::IsExpected(const OfPartition& partition, MemberIndex home) const {
  return Has(partition.answered, home) ||
         (Has(partition.waiting, home) && !members_[home].doubtful);
}

Coverage ManifestReads::CoverageOf(const OfPartition& partition) const {
  return heard_.Of({.quorums = partition.quorums,
                    .has_answered = [&](MemberIndex home) { return Has(partition.answered, home); },
                    .gaps = partition.given_away + partition.lost_for_others});
}

bool ManifestReads::HasHomes(const OfPartition& partition) const {
  return CoverageOf(partition) != Coverage::kTooFewHomes;
}

bool ManifestReads::IsWhole(const OfPartition& partition) const {
  return CoverageOf(partition) == Coverage::kComplete;
}

// Whom to ask for the sake of a quorum that has too few; nullopt: there is none, or nobody is left.
std::optional<MemberIndex> ManifestReads::Choose(const OfPartition& partition,
                                                 const Scene& scene) const {
  const PartitionReplies replies{
      .quorums = partition.quorums,
      .has_answered = [&](MemberIndex home) { return IsExpected(partition, home); },
      .gaps = partition.given_away + partition.lost_for_others};
  for (const Quorum& quorum : partition.quorums) {
    if (!asks_all_ && expected_.OfQuorum(replies, quorum) == Coverage::kComplete) continue;
    const auto next = std::find_if(
        partition.candidates.begin(), partition.candidates.end(), [&](MemberIndex member) {
          return Has(quorum.homes, member) && (asks_dead_ || scene.IsUp(member));
        });
    if (next != partition.candidates.end()) return *next;
  }
  return std::nullopt;
}

// One request a node, for all partitions that still want an answer it may give.
ManifestReads::Asks ManifestReads::TakeAsks(const Scene& scene) {
  Asks asks;
  for (std::size_t p = 0; p < partitions_.size(); ++p) {
    OfPartition& partition = partitions_[p];
    while (const auto member = Choose(partition, scene)) {
      std::erase(partition.candidates, *member);
      partition.waiting.push_back(*member);
      asks[*member].push_back(PartitionId(static_cast<std::uint16_t>(p)));
    }
  }
  return asks;
}

// Those that are asked for nothing else tell what they hold for others with the answer for any
// partition that is not theirs.
void ManifestReads::AddStandIns(const Scene& scene, Asks* asks) const {
  for (std::size_t m = 0; m < members_.size(); ++m) {
    const auto member = static_cast<MemberIndex>(m);
    if (!members_[m].may_hold || members_[m].asked || asks->contains(member)) continue;
    if (!asks_dead_ && !scene.IsUp(member)) continue;
    const auto other =
        std::find_if(partitions_.begin(), partitions_.end(),
                     [&](const OfPartition& one) { return !Has(one.homes, member); });
    if (other == partitions_.end()) continue;
    (*asks)[member] = {PartitionId(static_cast<std::uint16_t>(other - partitions_.begin()))};
  }
}

void ManifestReads::AddFormer(const Scene& scene, const BucketRules& rules, Asks* asks) {
  for (std::size_t p = 0; p < partitions_.size(); ++p) {
    OfPartition& partition = partitions_[p];
    for (const Quorum& quorum : FormerQuorumsOf(scene.state->placement[p], rules)) {
      std::size_t asked =
          HomesAmong(partition.waiting, quorum) + HomesAmong(partition.former, quorum);
      for (const MemberIndex member : quorum.homes) {
        const bool is_asked = Has(partition.waiting, member) || Has(partition.former, member);
        if (asked >= quorum.wanted || is_asked || !scene.IsUp(member)) continue;
        partition.former.push_back(member);
        (*asks)[member].push_back(PartitionId(static_cast<std::uint16_t>(p)));
        former_until_ = scene.time.now + kHedgeAfter;
        ++asked;
      }
    }
  }
}

// How many lines to ask for of so many partitions, that the page has about max_chunks of all: no
// more than that is kept, and the shortest answer ends the page.
std::size_t ManifestReads::ShareOf(std::size_t partitions) const {
  const std::size_t even = max_chunks_ * partitions / partitions_.size();
  return std::min(max_chunks_, even + even / 4 + kShareSlack);
}

void ManifestReads::Send(Asks asks, Outbox* out) {
  const Scene& scene = out->scene();
  for (auto& [member, partitions] : asks) {
    std::sort(partitions.begin(), partitions.end());
    const OperationId operation = out->Scan(member, {.bucket = bucket_,
                                                     .partitions = partitions,
                                                     .range = range_,
                                                     .dc = dc_,
                                                     .max_chunks = ShareOf(partitions.size())});
    members_[member].asked = true;
    asked_.emplace(
        operation,
        Asked{.member = member, .partitions = std::move(partitions), .when = scene.time.now});
  }
  if (look_at_ || members_.size() < 2 || asked_.empty()) return;
  look_at_ = scene.time.now + kHedgeAfter;
  out->WakeAt(*look_at_);
}

bool ManifestReads::WaitsForNobodyElse() const {
  return std::all_of(asked_.begin(), asked_.end(),
                     [&](const auto& one) { return members_[one.second.member].doubtful; });
}

// Makes the homes that have answered candidates again. Their next answers have what was handed off.
void ManifestReads::ForgetAnswersBeforeHandoffs() {
  for (OfPartition& partition : partitions_) {
    if (partition.given_away == 0 || partition.is_asked_again || IsWhole(partition)) continue;
    OfPartition without_handoffs = partition;
    without_handoffs.given_away = 0;
    if (!IsWhole(without_handoffs)) continue;
    partition.candidates.insert(partition.candidates.begin(), partition.answered.begin(),
                                partition.answered.end());
    partition.answered.clear();
    partition.waiting.clear();
    partition.given_away = 0;
    partition.is_asked_again = true;
    // Two copies of a removal may now come from one home.
    confirmations_ = std::numeric_limits<std::size_t>::max();
  }
}

// In the place of those that have failed or are late. The dead are asked when a partition has too
// few homes without them: for what they may hold for others nobody waits.
void ManifestReads::AskMore(Outbox* out) {
  if (stale_ring_) return;
  UpdatePresence();
  Send(TakeAsks(out->scene()), out);
  if (!WaitsForNobodyElse()) return;
  ForgetAnswersBeforeHandoffs();
  Send(TakeAsks(out->scene()), out);
  if (asks_dead_ || !WaitsForNobodyElse()) return;
  if (std::all_of(partitions_.begin(), partitions_.end(),
                  [&](const OfPartition& one) { return HasHomes(one); })) {
    return;
  }
  asks_dead_ = true;
  Asks asks = TakeAsks(out->scene());
  AddStandIns(out->scene(), &asks);
  Send(std::move(asks), out);
}

// Nobody waits any more for what was asked there.
void ManifestReads::Forget(const Asked& asked) {
  for (const PartitionId partition : asked.partitions) {
    OfPartition& one = partitions_[partition.value()];
    if (std::erase(one.waiting, asked.member) == 0) std::erase(one.former, asked.member);
  }
}

void ManifestReads::GiveUpOnDead(const Scene& scene) {
  for (auto asked = asked_.begin(); asked != asked_.end();) {
    const bool is_dead = !scene.IsUp(asked->second.member) &&
                         scene.time.now >= asked->second.when + kPatienceWithDead;
    if (!is_dead) {
      ++asked;
      continue;
    }
    last_error_ = Unavailable("node {} is down", scene.state->members[asked->second.member].name);
    Forget(asked->second);
    asked = asked_.erase(asked);
  }
}

void ManifestReads::HandleTime(Outbox* out) {
  if (done_) return;
  const Scene& scene = out->scene();
  if (former_until_ && scene.time.now >= *former_until_) {
    former_until_.reset();
    for (OfPartition& one : partitions_) one.former.clear();
  }
  if (all_until_ && scene.time.now >= *all_until_) all_until_.reset();
  if (look_at_ && scene.time.now >= *look_at_) {
    for (const auto& [operation, asked] : asked_) {
      if (scene.time.now >= asked.when + kHedgeAfter) members_[asked.member].doubtful = true;
    }
    GiveUpOnDead(scene);
    look_at_ = scene.time.now + kLookAgainAfter;
    out->WakeAt(*look_at_);
    AskMore(out);
  }
  Conclude();
}

void ManifestReads::Merge(ScanDone done, MemberIndex member, const ClusterState& state) {
  if (done.next_from && (!next_from_ || *done.next_from < *next_from_)) {
    next_from_ = done.next_from;
  }
  for (Second& second : done.seconds) {
    std::vector<ChunkInfo>& chunks = found_[{second.epoch, second.dc}];
    if (chunks.empty()) {
      chunks = std::move(second.chunks);
      continue;
    }
    // Replicas mostly agree, which saves a sort. Only the copies of removals are counted.
    const auto agree = [](const ChunkInfo& a, const ChunkInfo& b) {
      return a.value_crc == b.value_crc && a.key == b.key;
    };
    if (std::ranges::equal(chunks, second.chunks, agree)) {
      std::erase_if(second.chunks, [](const ChunkInfo& line) { return !IsRemoval(line.key); });
    } else if (IsReplica(state,
                         PlaceOf(state, bucket_, ManifestKey(second.epoch, second.dc)).partition,
                         bucket_, state.members[member].node)) {
      // Of two entries of one key, the replica's comes first: it outlasts that of a fallback.
      chunks.swap(second.chunks);
    }
    std::move(second.chunks.begin(), second.chunks.end(), std::back_inserter(chunks));
  }
}

// What is missing in the answer of a member, as far as it may have been missed elsewhere too.
void ManifestReads::HandleGaps(const Asked& asked, const ScanGaps& gaps, const Scene& scene) {
  const bool was_told = members_[asked.member].told;
  members_[asked.member].told = was_told || !gaps.hints_unknown;
  members_[asked.member].doubtful = gaps.hints_unknown;
  for (const PartitionId lost : gaps.lost) {
    // With what it held for the homes.
    if (was_told || lost.value() >= partitions_.size() || scene.mutations.losses_ignored) continue;
    OfPartition& partition = partitions_[lost.value()];
    if (members_[asked.member].may_hold && !Has(partition.homes, asked.member)) {
      ++partition.lost_for_others;
    }
  }
  for (const ScanGaps::GivenAway& one : gaps.given_away) {
    // Its homes have it since: they may have answered before that.
    const bool is_new = one.ago <= scene.time.now - started_;
    if (!is_new || was_told || one.partition.value() >= partitions_.size()) continue;
    OfPartition& partition = partitions_[one.partition.value()];
    if (members_[asked.member].may_hold && !Has(partition.homes, asked.member)) {
      ++partition.given_away;
    }
  }
}

void ManifestReads::Handle(ScanDone done, Outbox* out) {
  const auto found = asked_.find(done.operation);
  if (done_ || found == asked_.end()) return;
  const Asked asked = std::move(found->second);
  asked_.erase(found);
  stale_ring_ = stale_ring_ || done.stale_ring;
  if (done.status.ok() && done.next_from && *done.next_from <= range_.first) {
    done.status =
        Internal("a node returned a page of manifests whose continuation does not advance");
  }
  if (done.status.ok()) {
    const Scene& scene = out->scene();
    const auto& lost = done.gaps.lost;
    for (const PartitionId partition : asked.partitions) {
      OfPartition& one = partitions_[partition.value()];
      if (!Has(one.waiting, asked.member)) continue;
      const bool has_lost = std::find(lost.begin(), lost.end(), partition) != lost.end() &&
                            !scene.mutations.losses_ignored;
      INVARIANT(!Has(one.answered, asked.member));  // a replica counts once
      if (!has_lost) one.answered.push_back(asked.member);
      if (!has_lost) continue;
      last_error_ = DataLoss(
          "node {} has lost commits of these seconds (carillon segment losses, on that node)",
          scene.state->members[asked.member].name);
    }
    HandleGaps(asked, done.gaps, scene);
    if (done.gaps.is_catching_up) AskAllHomes(out);
    anybody_answered_ = true;
    if (asked.member != scene.self) {
      scene.watermarks->HearNews(bucket_, scene.NodeOf(asked.member), done.writers);
    }
    Merge(std::move(done), asked.member, *scene.state);
  } else {
    members_[asked.member].doubtful = true;
    last_error_ = std::move(done.status);
  }
  Forget(asked);
  AskMore(out);
  Conclude();
}

void ManifestReads::Conclude() {
  const bool awaits_last_copy = asks_all_ && (all_until_ ? !asked_.empty() : !WaitsForNobodyElse());
  if (done_ || (awaits_last_copy && !stale_ring_)) return;
  const auto is_settled = [&](const OfPartition& one) {
    return one.former.empty() && (asked_.empty() || IsWhole(one));
  };
  done_ = stale_ring_ || std::all_of(partitions_.begin(), partitions_.end(), is_settled);
  if (!done_ || stale_ring_) return;
  partial_ = !std::all_of(partitions_.begin(), partitions_.end(),
                          [&](const OfPartition& one) { return IsWhole(one); });
  has_homes_ = std::all_of(partitions_.begin(), partitions_.end(),
                           [&](const OfPartition& one) { return HasHomes(one); });
  if (!anybody_answered_) status_ = Unavailable("no node responds: {}", Message(last_error_));
}

Status ManifestReads::StatusUnlessPartial(bool allowed) const {
  if (!status_.ok() || has_homes_ || allowed) return status_;
  return ShortfallOfReplicas(bucket_, range_, last_error_).Refusal();
}

std::vector<Second> ManifestReads::TakeSeconds() {
  std::vector<Second> seconds;
  std::size_t taken = 0;
  for (auto& [key, chunks] : found_) {
    if (next_from_ && key.first >= *next_from_) break;
    if (taken >= max_chunks_ && key.first != seconds.back().epoch) {
      next_from_ = key.first;
      break;
    }
    KeepEachOnce(&chunks, confirmations_, &unconfirmed_);
    taken += chunks.size();
    Second second{.epoch = key.first, .dc = key.second, .chunks = std::move(chunks)};
    second.revision = RevisionOf(second.chunks);
    seconds.push_back(std::move(second));
  }
  found_.clear();
  return seconds;
}

}  // namespace carillon
