#include "server/shell/rights_watch.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <vector>

#include "base/log.h"
#include "server/access/state_check.h"

namespace carillon {
namespace {

// Answers can arrive after the watch has stopped waiting for them.
struct SharedStateCheck {
  SharedStateCheck(std::size_t voters, bool is_voter) : check(voters, is_voter) {}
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
  thread_ = std::thread(&RightsWatch::Loop, this, Renew(SystemClock().Now()));
}

void RightsWatch::CatchUp() {
  constexpr Duration kLookEvery = std::chrono::milliseconds(2);
  const std::shared_ptr<SharedStateCheck> shared = AskVoters(self_, node_->state(), peers_);
  std::optional<Instant> deadline;
  do {
    const StateVersion own = node_->state()->version;
    const std::lock_guard lock(shared->mutex);
    const StateCheck::Verdict verdict = shared->check.VerdictOn(own);
    if (verdict == StateCheck::Verdict::kAsking) continue;
    if (verdict != StateCheck::Verdict::kBehind) return;
    const Instant now = SystemClock().Now();
    if (!deadline) deadline = now + kCatchUpTimeout;
    if (now >= *deadline) {
      return LogWarning(
          "a newer cluster state exists and has not arrived: serving the users of version {}", own);
    }
  } while (Sleep(kLookEvery));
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
