#include "tests/sim/cluster/rack_script.h"

#include "ring/changes/staging.h"
#include "tests/sim/cluster/cluster_history.h"

namespace carillon {
namespace {

using RackChange = ClusterSettings::RackChange;

// Long enough for two members to find that all others are down, and to stand in for them.
constexpr std::uint64_t kTimeAlone = 12 * kSecond;
constexpr std::uint64_t kTimeToSettle = 15 * kSecond;

}  // namespace

void RackScript::Start() {
  if (shared_->settings.rack_script == RackChange::kNoScript) return;
  shared_->events.After(kSecond + shared_->random.Below(kSecond), [this] { Play(); });
}

void RackScript::Play() {
  const RackChange change = shared_->settings.rack_script;
  if (change == RackChange::kQuorumOn) return TurnQuorumOn();
  if (change == RackChange::kRelabel) return Relabel();
  if (change == RackChange::kNothing) return CutOff();
  CutOffOnceSaved(
      [](const ClusterState& state) { return !state.buckets.at(kSimBucket).rack_quorum; });
  SetQuorum(false);
}

void RackScript::TurnQuorumOn() {
  shared_->loses_offers = true;
  shared_->network.SplitOff({Rack()[1], Rack()[2]});
  shared_->events.After(kTimeAlone, [this] {
    shared_->network.Heal();
    shared_->events.After(kSecond, [this] { SetQuorum(true); });
    shared_->events.After(kTimeToSettle, [this] { CutOff(); });
  });
}

void RackScript::SetQuorum(bool is_on) {
  const RequestId request = Admin()->NewRequest();
  Admin()->Ask(
      request,
      SetBucketInput{.request = request, .name = kSimBucket, .change = {.rack_quorum = is_on}},
      [this](const Answer& answer) {
        shared_->Tell("script: rack_quorum is set: {}", ToString(answer.status));
      });
}

void RackScript::Relabel() {
  const StagedChange relabel{
      .kind = StagedChange::Kind::kRack, .node = (*nodes_)[Rack().back()]->id(), .rack = "r1"};
  CutOffOnceSaved([relabel](const ClusterState& state) {
    return state.FindMember(relabel.node)->rack == relabel.rack;
  });
  const auto plan_and_commit = [this] {
    const RequestId request = Admin()->NewRequest();
    Uuid id;
    id.bytes[0] = 1;
    Admin()->Ask(request, PlanInput{.request = request, .id = id, .save = true, .facts = {}},
                 [this, id](const Answer&) {
                   Change([id](const ClusterState& state) { return WithPlanCommitted(state, id); },
                          [] {});
                 });
  };
  Change([relabel](const ClusterState& state) { return WithStaged(state, relabel); },
         plan_and_commit);
}

void RackScript::Change(std::function<StatusOr<ClusterState>(const ClusterState&)> change,
                        std::function<void()> then) {
  const RequestId request = Admin()->NewRequest();
  Admin()->Ask(request,
               RingChangeInput{.request = request, .expected = {}, .change = std::move(change)},
               [this, then = std::move(then)](const Answer& answer) {
                 if (answer.status.ok()) return then();
                 shared_->Complain(fmt::format("script: {}", ToString(answer.status)));
               });
}

// The admin's node, which is in the rack, is the first to save what it has proposed.
void RackScript::CutOffOnceSaved(std::function<bool(const ClusterState&)> is_changed) {
  shared_->on_save = [this, is_changed = std::move(is_changed)](const ClusterState& state) {
    if (!is_cut_off_ && is_changed(state)) CutOff();
  };
}

void RackScript::CutOff() {
  shared_->Tell("script: the first rack is cut off");
  shared_->network.SplitOff(Rack());
  is_cut_off_ = true;
}

std::vector<std::size_t> RackScript::Rack() const {
  std::vector<std::size_t> rack;
  for (const auto& node : *nodes_) {
    if (node->AsMember().rack == Admin()->AsMember().rack) rack.push_back(node->number());
  }
  return rack;
}

}  // namespace carillon
