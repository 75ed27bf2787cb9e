#pragma once

#include <map>
#include <optional>

#include "ring/placement/list_coverage.h"
#include "server/node/protocol/outbox.h"

// Coordinates the two requests of the change feed (docs/design/0021-change-feed.md). Each asks
// every live node once, and continues without the nodes that are late. Pure. One owner at a time.
namespace carillon {

// Answers a request for the seconds that have changed (ListChangesInput) from the nodes' in-memory
// logs of their manifest writes (ChangeLog). It reads no disk.
class ChangesCoordinator {
 public:
  static constexpr Duration kPatience = std::chrono::milliseconds(300);

  explicit ChangesCoordinator(ListChangesInput input) : input_(std::move(input)) {}

  void Start(Outbox* out);
  void Handle(PeerReplied replied, Outbox* out);
  void HandleTime(Outbox* out);
  bool done() const { return done_; }

 private:
  void Add(const NodeId& member, const ChangesReply& reply);
  void Conclude(Outbox* out);

  ListChangesInput input_;
  ChangesAnswer answer_;
  std::map<OperationId, NodeId> asked_;
  std::size_t lost_logs_ = 0;  // of nodes that have a gap, or have left
  Instant give_up_at_;
  bool done_ = false;
};

// Answers a ListHoursInput from the digests of the members' stores.
//
// It returns a *token* for each hour: a hash that changes when the hour's data changes. If all
// replicas of a partition have the same digest of the hour, the token includes that digest once, so
// it does not depend on which nodes answer or store the partition. If they differ, the token
// includes each node's digest, so that a write to any of them changes it.
class HoursCoordinator {
 public:
  // How long to wait for a node's digests: kPatience if the nodes that have replied are sure to
  // have every acknowledged commit between them, otherwise kLongestWait.
  static constexpr Duration kPatience = std::chrono::milliseconds(500);
  static constexpr Duration kLongestWait = std::chrono::seconds(10);

  explicit HoursCoordinator(ListHoursInput input) : input_(std::move(input)) {}

  void Start(Outbox* out);
  void Handle(PeerReplied replied, Outbox* out);
  void Handle(HoursDone done, Outbox* out);
  void HandleTime(Outbox* out);
  void HandleNewState(Outbox* out);
  bool done() const { return done_; }

 private:
  void Take(OperationId operation, std::optional<HoursReply> reply, Outbox* out);
  Coverage CoverageOf(const Scene& scene) const;
  HoursAnswer Merge(const Scene& scene) const;
  void Conclude(Outbox* out);
  void Fail(Status status, Outbox* out);

  ListHoursInput input_;
  std::map<OperationId, MemberIndex> asked_;
  std::map<MemberIndex, HoursReply> replies_;
  Instant started_;
  bool done_ = false;
};

}  // namespace carillon
