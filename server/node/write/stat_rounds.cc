#include "server/node/write/stat_rounds.h"

#include <algorithm>

#include "server/node/protocol/request_checks.h"

namespace carillon {

StatRounds::OfPartition StatRounds::PartitionOf(PartitionId partition, Scope scope,
                                                const Scene& scene) const {
  const PartitionHomes& homes = scene.state->placement[partition.value()];
  const std::vector<MemberIndex> holders = WriteSetsOf(homes, kMaxReplicas).members;
  OfPartition of{.candidates = SearchOrderOf(scene, partition, bucket_)};
  if (scope == Scope::kHolders) {
    std::erase_if(of.candidates, [&](MemberIndex member) {
      return std::find(holders.begin(), holders.end(), member) != holders.end();
    });
    of.candidates.insert(of.candidates.begin(), holders.begin(), holders.end());
    if (of.candidates.size() > kMaxSearched) of.candidates.resize(kMaxSearched);
  }
  const auto bits_of = [&](const std::vector<MemberIndex>& members) {
    Members bits = 0;
    for (std::size_t i = 0; i < of.candidates.size(); ++i) {
      const bool is_in =
          std::find(members.begin(), members.end(), of.candidates[i]) != members.end();
      if (is_in) bits |= Members{1} << i;
    }
    return bits;
  };
  for (const Quorum& quorum : WriteQuorumsOf(homes, scene.RulesOf(bucket_))) {
    of.votes.push_back({.homes = bits_of(quorum.homes), .wanted = static_cast<int>(quorum.wanted)});
    of.voters |= of.votes.back().homes;
  }
  of.homes = scope == Scope::kHolders ? bits_of(holders) : of.voters;
  for (std::size_t i = 0; i < of.candidates.size(); ++i) {
    const auto bit = Members{1} << i;
    if (scene.IsUp(of.candidates[i])) of.up |= bit;
  }
  of.first = of.homes & of.up;
  if (of.first == 0) of.first = 1;
  return of;
}

void StatRounds::Start(const std::string& bucket, std::vector<ChunkInfo> chunks, Scope scope,
                       Outbox* out) {
  *this = StatRounds();
  bucket_ = bucket;
  scope_ = scope;
  infos_ = std::move(chunks);
  tallies_.resize(infos_.size());
  Questions questions;
  for (std::uint32_t i = 0; i < infos_.size(); ++i) {
    const PartitionId partition =
        PlaceOf(*out->scene().state, bucket, ToString(infos_[i].key)).partition;
    places_.push_back(partition);
    auto [it, fresh] = partitions_.try_emplace(partition);
    if (fresh) it->second = PartitionOf(partition, scope, out->scene());
    const OfPartition& of = it->second;
    tallies_[i].partition = &of;
    tallies_[i].asked = tallies_[i].waiting = of.first;
    tallies_[i].unclaimed = scope == Scope::kContestedHomes || infos_[i].key.number >> 32 == 0;
    for (std::size_t member = 0; member < of.candidates.size(); ++member) {
      const auto bit = Members{1} << member;
      if ((of.first & bit) == 0) continue;
      questions[of.candidates[member]].push_back({.chunk = i, .member = bit});
    }
  }
  const bool asks_others = std::any_of(questions.begin(), questions.end(), [&](const auto& one) {
    return one.first != out->scene().self;
  });
  Send(std::move(questions), out);
  if (!asks_others) return;  // its own store is not waited for any less
  hedge_at_ = out->scene().time.now + kHedgeAfter;
  out->WakeAt(*hedge_at_);
}

void StatRounds::Send(Questions questions, Outbox* out) {
  for (auto& [member, of_member] : questions) {
    std::vector<ChunkPlace> places;
    places.reserve(of_member.size());
    for (const Question& question : of_member) {
      places.push_back({.partition = places_[question.chunk], .key = infos_[question.chunk].key});
    }
    asked_.emplace(out->Stat(member, bucket_, std::move(places)), std::move(of_member));
  }
}

void StatRounds::AskNext(std::uint32_t chunk, Tally* tally, Questions* questions) {
  const std::vector<MemberIndex>& candidates = tally->partition->candidates;
  for (std::size_t i = 0; i < candidates.size(); ++i) {
    const auto bit = Members{1} << i;
    // Who is down is waited for only when nothing at all is known.
    const bool is_worth_it = tally->differs == 0 || (tally->partition->up & bit) != 0;
    if ((tally->asked & bit) != 0 || !is_worth_it) continue;
    tally->asked |= bit;
    tally->waiting |= bit;
    (*questions)[candidates[i]].push_back({.chunk = chunk, .member = bit});
    return;
  }
}

bool StatRounds::HasVotes(const Tally& tally, Members members) {
  return std::all_of(
      tally.partition->votes.begin(), tally.partition->votes.end(), [&](const Vote& vote) {
        const int majority = std::popcount(vote.homes) / 2 + 1;
        const int wanted = tally.differs == 0 ? vote.wanted : std::max(vote.wanted, majority);
        return std::popcount(members & vote.homes) >= wanted;
      });
}

bool StatRounds::IsAgreed(std::size_t chunk) const {
  return HasVotes(tallies_[chunk], tallies_[chunk].has);
}

bool StatRounds::MayBeAgreed(std::size_t chunk) const {
  const Tally& tally = tallies_[chunk];
  return HasVotes(tally, ~tally.differs);
}

// Whether what is known of a chunk is enough.
bool StatRounds::IsSettled(const Tally& tally) const {
  if (scope_ == Scope::kAnyBytes) return tally.waiting == 0 || (late_ && tally.has != 0);
  if (HasVotes(tally, tally.has)) return true;
  if (tally.has == 0) return false;
  return tally.waiting == 0 || (late_ && tally.differs == 0 && !tally.unclaimed);
}

void StatRounds::GoOn(Outbox* out) {
  if (done()) return;
  Questions questions;
  bool all = true;
  for (std::uint32_t i = 0; i < tallies_.size(); ++i) {
    Tally& tally = tallies_[i];
    if (IsSettled(tally)) continue;
    const bool searches = scope_ != Scope::kAnyBytes && tally.has == 0;
    if (searches && (tally.waiting == 0 || late_)) AskNext(i, &tally, &questions);
    all = all && tally.waiting == 0;
  }
  done_ = all;
  Send(std::move(questions), out);
}

void StatRounds::HandleTime(Outbox* out) {
  if (!hedge_at_ || out->scene().time.now < *hedge_at_) return;
  hedge_at_.reset();
  late_ = true;
  if (done()) return;
  hedge_at_ = out->scene().time.now + kHedgeAfter;
  out->WakeAt(*hedge_at_);
  GoOn(out);
}

void StatRounds::Handle(StatDone done, Outbox* out) {
  const auto asked = asked_.find(done.operation);
  if (asked == asked_.end()) return;
  const std::vector<Question> questions = std::move(asked->second);
  asked_.erase(asked);
  stale_ring_ = stale_ring_ || done.stale_ring;
  const bool answered = done.status.ok() && done.found.size() == questions.size();
  if (!done.status.ok()) doubt_ = done.status;
  for (std::size_t i = 0; i < questions.size(); ++i) {
    Tally& tally = tallies_[questions[i].chunk];
    const Members member = questions[i].member;
    tally.waiting &= ~member;
    if (!answered) continue;
    const std::optional<ChunkFound>& found = done.found[i];
    const ChunkInfo& info = infos_[questions[i].chunk];
    if (!found) {
      tally.lacks |= member;
    } else if (scope_ == Scope::kAnyBytes ||
               (found->value_crc == info.value_crc && found->value_bytes == info.value_bytes)) {
      tally.has |= member;
      if (const auto at = found->expire_at) Widen(ExpirySpan{*at, *at}, &tally.expiry);
    } else {
      tally.differs |= member;
      tally.others.emplace_back(Named(tally, member).front(), *found);
    }
  }
  GoOn(out);
}

std::optional<ExpirySpan> StatRounds::Expiry() const {
  std::optional<ExpirySpan> span;
  for (const Tally& tally : tallies_) Widen(tally.expiry, &span);
  return span;
}

void StatRounds::AskAgain(Outbox* out) {
  Questions questions;
  for (std::uint32_t i = 0; i < tallies_.size(); ++i) {
    Tally& tally = tallies_[i];
    const std::vector<MemberIndex>& candidates = tally.partition->candidates;
    for (std::size_t member = 0; member < candidates.size(); ++member) {
      const auto bit = Members{1} << member;
      if ((tally.lacks & tally.partition->homes & bit) == 0) continue;
      tally.lacks &= ~bit;
      tally.waiting |= bit;
      questions[candidates[member]].push_back({.chunk = i, .member = bit});
    }
  }
  Send(std::move(questions), out);
}

std::vector<MemberIndex> StatRounds::Named(const Tally& tally, Members members) {
  std::vector<MemberIndex> named;
  for (std::size_t i = 0; i < tally.partition->candidates.size(); ++i) {
    if ((members & Members{1} << i) != 0) named.push_back(tally.partition->candidates[i]);
  }
  return named;
}

std::vector<MemberIndex> StatRounds::Homes(std::size_t chunk) const {
  return Named(tallies_[chunk], tallies_[chunk].partition->voters);
}

std::vector<MemberIndex> StatRounds::Having(std::size_t chunk) const {
  return Named(tallies_[chunk], tallies_[chunk].has);
}

std::vector<MemberIndex> StatRounds::HomesLacking(std::size_t chunk) const {
  const Tally& tally = tallies_[chunk];
  return Named(tally, tally.lacks & tally.partition->homes);
}

std::vector<MemberIndex> StatRounds::HomesDiffering(std::size_t chunk) const {
  const Tally& tally = tallies_[chunk];
  return Named(tally, tally.differs & tally.partition->homes);
}

void StatRounds::NoteSent(std::size_t chunk, MemberIndex home, bool stored) {
  Tally& tally = tallies_[chunk];
  const std::vector<MemberIndex>& candidates = tally.partition->candidates;
  const auto at = std::find(candidates.begin(), candidates.end(), home) - candidates.begin();
  const auto bit = Members{1} << at;
  tally.has = stored ? tally.has | bit : tally.has & ~bit;
  tally.differs = stored ? tally.differs & ~bit : tally.differs | bit;
  tally.lacks &= ~bit;
}

}  // namespace carillon
