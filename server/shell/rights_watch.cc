#include "server/shell/rights_watch.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <vector>

#include "base/process/log.h"
#include "base/process/work.h"

namespace carillon {
namespace {

// Answers can arrive after the watch has stopped waiting for them.
struct SharedStateCheck {
  SharedStateCheck(std::size_t voters, bool is_voter) : check(voters, is_voter) {}
  StateCheck::Verdict VerdictOn(StateVersion own) {
    const std::lock_guard lock(mutex);
    return check.VerdictOn(own);
  }
  std::mutex mutex;
  StateCheck check;
};

// Each reply has the voter's version. A voter with a newer state also sends that state to the node.
std::shared_ptr<SharedStateCheck> AskVoters(const NodeId& self, const SharedState& state,
                                            PeerTransport* peers) {
  const std::vector<NodeId> voters = VotersOf(*state);
  const bool is_voter = std::ranges::find(voters, self) != voters.end();
  auto shared = std::make_shared<SharedStateCheck>(voters.size(), is_voter);
  for (const NodeId& voter : voters) {
    if (voter == self) continue;
    peers->Ask({.to = voter,
                .address = state->FindMember(voter)->address,
                .sender = {.cluster = state->cluster,
                           .node = self,
                           .generation = state->generation,
                           .version = state->version},
                .message = RegisterMessage(FetchStateRequest{.header = HeaderAfter(state)}),
                .timeout = RightsWatch::kAskTimeout},
               [shared](const PeerReply& reply) {
                 const std::lock_guard lock(shared->mutex);
                 shared->check.HandleAnswer(reply.status.ok() ? std::optional(reply.version)
                                                              : std::nullopt);
               });
  }
  return shared;
}

}  // namespace

RightsWatch::RightsWatch(const NodeId& self, const NodeLoop* node, PeerTransport* peers,
                         AccessGate* gate)
    : self_(self), node_(node), peers_(peers), gate_(gate) {
  gate_->TrustStateUntil(Instant::min());
}

RightsWatch::~RightsWatch() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  stop_.notify_one();
  if (thread_.joinable()) thread_.join();
}

void RightsWatch::Start() {
  CatchUp();
  thread_ = StartThread(WorkKind::kUpkeep, "rights",
                        std::bind_front(&RightsWatch::Loop, this, Renew(SystemClock().Now())));
}

// Voters that refuse the connection are down, and not worth waiting for. Silent ones may be busy.
void RightsWatch::CatchUp() {
  constexpr Duration kSilentAfter = std::chrono::seconds(1);
  constexpr Duration kRest = std::chrono::milliseconds(50);
  const bool has_users = !node_->state()->users.users.empty();
  const Instant deadline = SystemClock().Now() + (has_users ? kPatience : kAskTimeout);
  bool waits_for_voters = false;
  do {
    const Instant asked_at = SystemClock().Now();
    const StateCheck::Verdict verdict = CheckOnce();
    if (verdict == StateCheck::Verdict::kCurrent) return;
    const Instant now = SystemClock().Now();
    if (verdict == StateCheck::Verdict::kNoMajority) {
      waits_for_voters = waits_for_voters || (has_users && now - asked_at >= kSilentAfter);
      if (!waits_for_voters) return;
    }
    if (now >= deadline) {
      return LogWarning("cannot fetch the current cluster state: serving the users of version {}",
                        node_->state()->version);
    }
  } while (Sleep(kRest));
}

// A voter's state comes as a message of its own, which can be lost: then it is asked for again.
StateCheck::Verdict RightsWatch::CheckOnce() {
  constexpr Duration kStateArrivesWithin = std::chrono::milliseconds(250);
  constexpr Duration kLookEvery = std::chrono::milliseconds(2);
  const Instant ask_again_at = SystemClock().Now() + kStateArrivesWithin;
  const std::shared_ptr<SharedStateCheck> shared = AskVoters(self_, node_->state(), peers_);
  while (true) {
    const StateCheck::Verdict verdict = shared->VerdictOn(node_->state()->version);
    const bool waits =
        verdict == StateCheck::Verdict::kAsking ||
        (verdict == StateCheck::Verdict::kBehind && SystemClock().Now() < ask_again_at);
    if (!waits || !Sleep(kLookEvery)) return verdict;
  }
}

// Without users there are no rights to lose, and the only voter misses no change.
Instant RightsWatch::Renew(Instant now) {
  const SharedState state = node_->state();
  const bool can_miss = !state->users.users.empty() && VotersOf(*state) != std::vector{self_};
  const Instant until = can_miss ? now + kTrustFor : Instant::max();
  gate_->TrustStateUntil(until);
  return until;
}

void RightsWatch::Loop(Instant trusted_until) {
  while (Sleep(kRenewEvery)) {
    Instant now = SystemClock().Now();
    if (now >= trusted_until) {
      CatchUp();
      now = SystemClock().Now();
    }
    trusted_until = Renew(now);
  }
}

bool RightsWatch::Sleep(Duration time) {
  std::unique_lock lock(mutex_);
  return !stop_.wait_for(lock, time, [this] { return stopping_; });
}

}  // namespace carillon
