#include "server/node/membership/identity_guard.h"

#include <algorithm>

#include "ring/changes/readmission.h"

namespace carillon {
namespace {

constexpr char kDisputed[] =
    "another process runs as this node: its data directory was copied or an old copy was restored; "
    "this process serves no requests";
constexpr char kRuledOut[] =
    "this data directory is an old copy: the cluster has chosen another process as this node; this "
    "process serves no requests";

}  // namespace

IdentityGuard::IdentityGuard(const NodeId& self, std::uint64_t life,
                             std::vector<std::uint64_t> lives, const Dispute& dispute)
    : self_(self), life_(life), lives_(std::move(lives)), dispute_(dispute) {
  Judge();
}

bool IdentityGuard::IsOwn(std::uint64_t life) const {
  return life == 0 || life == life_ ||
         std::find(lives_.begin(), lives_.end(), life) != lives_.end();
}

bool IdentityGuard::HandleState(const ClusterState& state) {
  const Member* member = state.FindMember(self_);
  if (member == nullptr) return false;
  // A revert without a start since the snapshot looks like a restart. Only the admin knows better.
  if (IsVacant(state, *member) && dispute_ == Dispute{}) dispute_.other = {.id = life_};
  if (member->life == BootId{}) return false;
  const bool was_refused = refused();
  if (member->life.id == life_) {
    verdict_ = Verdict::kPresent;
  } else {
    verdict_ = IsOwn(member->life.id) ? Verdict::kOwn : Verdict::kRuledOut;
  }
  const bool is_open = verdict_ == Verdict::kRuledOut;
  if (is_open != dispute_.open) dispute_ = {.other = member->life, .open = is_open};
  Judge();
  return was_refused != refused();
}

void IdentityGuard::Judge() {
  refusal_ = verdict_ == Verdict::kRuledOut ? kRuledOut : dispute_.open ? kDisputed : "";
  if (refused() && !remedy_.empty()) refusal_ += ": " + remedy_;
}

void IdentityGuard::SetRemedy(std::string remedy) {
  remedy_ = std::move(remedy);
  Judge();
}

std::optional<BootId> IdentityGuard::outdated_by() const {
  if (dispute_.open || dispute_.other == BootId{}) return std::nullopt;
  return dispute_.other;
}

void IdentityGuard::HandleCaughtUp() {
  if (!dispute_.open) dispute_ = {};
}

IdentityGuard::Advice IdentityGuard::HearOfOther(const BootId& other) {
  const bool is_rightful = verdict_ == Verdict::kOwn || verdict_ == Verdict::kPresent;
  if (is_rightful && !IsOwn(other.id)) dispute_.other = other;
  switch (verdict_) {
    case Verdict::kRuledOut:
      return Advice::kNothing;
    case Verdict::kOwn:
      return Advice::kContend;
    case Verdict::kPresent:
      return Advice::kInsist;
    case Verdict::kNone:
      break;
  }
  if (dispute_.open || (other.id != 0 && IsOwn(other.id))) return Advice::kNothing;
  dispute_ = {.other = other, .open = true};
  Judge();
  return Advice::kSilence;
}

StatusOr<ClusterState> WithLife(const ClusterState& state, const NodeId& node, const BootId& life) {
  if (life.counter == 0 || life.id == 0)
    return InvalidArgument(
        "cannot choose the process that acts as the node: its boot id is unknown");
  const auto index = state.IndexOf(node);
  if (!index) return NotFound("no node {} in the ring", node);
  const Member& member = state.members[*index];
  if (member.life.counter >= life.counter) {
    return AlreadyExists("the cluster has already chosen which process is {}", member.name);
  }
  ClusterState next = NextVersionOf(
      state, fmt::format("two ran as {}: its start number {} counts", member.name, life.counter));
  next.members[*index].life = life;
  return next;
}

}  // namespace carillon
