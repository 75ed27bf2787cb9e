// Where this node is, when it was started at another address than the ring knows; and where others
// are, until the ring knows it.
#include "ring/changes/staging.h"
#include "server/node/node.h"

namespace carillon {
namespace {

constexpr Duration kTellAgain = std::chrono::seconds(1);

}  // namespace

// Another member proposes the change: votes go to the address that the ring knows, so this node
// would not hear them. Whoever is asked answers on the connection that asks, and knows from then
// on where this node's own vote is to be had.
void Node::TellAddress() {
  if (!tell_address_at_ || scene_.time.now < *tell_address_at_) return;
  tell_address_at_.reset();
  const Member& self = state_->members[scene_.self];
  if (self.address == options_.address) return;
  Outbox out = OutboxOf(kRing);
  const std::optional<NodeId> node = NextToTellAddress();
  if (!node) return ProposeAddress(&out);
  Member moved{.node = self.node, .name = self.name, .address = options_.address};
  telling_address_ = out.Ask(*node, JoinCluster{.member = std::move(moved)});
}

// One of those that are up, in turns, or of all if nobody is. Where another member was, nobody but
// this node is found: that member may be where this one was. nullopt: there is nobody else.
std::optional<NodeId> Node::NextToTellAddress() {
  std::vector<NodeId> up;
  std::vector<NodeId> others;
  for (std::size_t i = 1; i <= state_->members.size(); ++i) {
    const Member& member = state_->members[(scene_.self + i) % state_->members.size()];
    const auto told = new_addresses_.find(member.node);
    const std::string& at = told == new_addresses_.end() ? member.address : told->second;
    const bool is_self = member.node == options_.self;
    if (at == options_.address) others.push_back(options_.self);
    if (at == options_.address || is_self) continue;
    others.push_back(member.node);
    if (ring_.reachability().IsUp(member.node)) up.push_back(member.node);
  }
  const std::vector<NodeId>& from = up.empty() ? others : up;
  if (from.empty()) return std::nullopt;
  return from[address_told_++ % from.size()];
}

NewAddresses Node::ToldAddresses() const {
  NewAddresses told = told_addresses_;
  if (!options_.address.empty()) told[options_.self] = options_.address;
  return told;
}

void Node::ProposeAddress(Outbox* out) {
  ring_.Propose(
      std::nullopt, std::nullopt,
      [self = options_.self, address = options_.address](const ClusterState& state) {
        return WithAddress(state, self, address);
      },
      [this](const RingControl::Outcome& outcome, Outbox* done) {
        if (!outcome.status.ok()) HandleUntold(outcome.status, done);
      },
      out);
}

void Node::HandleAddressTold(const NodeId& member, const PeerReply& reply, Outbox* out) {
  telling_address_.reset();
  const auto* told = std::get_if<StateReply>(&reply.value);
  if (!reply.status.ok() || told == nullptr || !told->state) return HandleUntold(reply.status, out);
  tell_address_at_ = out->scene().time.now + kTellAgain;  // whether it is known here by then
  ring_.HandleMessage(member, StateNotice{.header = HeaderAfter(told->state), .state = told->state},
                      out);
}

void Node::HandleUntold(const Status& why, Outbox* out) {
  tell_address_at_ = out->scene().time.now + kTellAgain;
  const Member* const self = ring_.committed()->FindMember(options_.self);
  if (self != nullptr && self->address == options_.address) return;  // a seed has told the ring
  // Who is not reached says nothing new.
  const bool is_taken = why.code() == StatusCode::kAlreadyExists;
  if (!untold_address_.ok() && !(is_taken && untold_address_.code() != why.code())) return;
  constexpr std::string_view kTaken =
      "; start that node at its new address, or give this node another address";
  untold_address_ =
      MakeStatus(why.code(), fmt::format("the ring does not know that this node is at {}: {}{}",
                                         options_.address, Message(why), is_taken ? kTaken : ""));
  out->Do(Alarm{.text = std::string(Message(untold_address_))});
}

// `node` says where it is. Where another member is for the ring, it is believed only when that one
// says that it is elsewhere.
void Node::HearOfAddress(const NodeId& node, const std::string& address) {
  if (address.empty()) return;
  told_addresses_[node] = address;
  auto moves = MovesOf(*state_, node, address, ToldAddresses());
  if (!moves.ok()) return;
  for (const auto& [member, at] : *moves) {
    if (member != options_.self) new_addresses_[member] = at;
  }
}

// What the ring says since `before` is newer than what was heard.
void Node::ForgetKnownAddresses(const ClusterState& before) {
  const auto is_old = [&](const auto& one) {
    const Member* member = state_->FindMember(one.first);
    const Member* was = before.FindMember(one.first);
    return member == nullptr || was == nullptr || member->address != was->address ||
           member->address == one.second;
  };
  std::erase_if(told_addresses_, is_old);
  std::erase_if(new_addresses_, is_old);
  const Member* self = state_->FindMember(options_.self);
  if (self == nullptr || self->address == options_.address) untold_address_ = OkStatus();
}

}  // namespace carillon
