// What a node does while one of its disks hangs (DiskHealth), or drops a removed bucket.
#include <algorithm>
#include <cstddef>
#include <iterator>

#include "ring/report/ring_summary.h"
#include "server/node/node.h"
#include "server/node/node_run.h"

namespace carillon {
namespace {

template <typename Completion>
Input FailedCompletion(OperationId operation, const Status& status) {
  Completion completion;
  completion.operation = operation;
  completion.status = status;
  return completion;
}

struct DiskOperation {
  OperationId id = {};
  Operations::MakeFailure make_failure = nullptr;  // null: the effect is none
};

// The disk operations for which clients wait. Those of repair and of the ring keep waiting: they
// are few, and nobody else could do them.
struct DiskOperationOf {
  template <typename Completion>
  static DiskOperation Of(OperationId id) {
    return {.id = id, .make_failure = FailedCompletion<Completion>};
  }
  DiskOperation operator()(const StoreChunk& it) const { return Of<WriteDone>(it.operation); }
  DiskOperation operator()(const StoreCommit& it) const { return Of<WriteDone>(it.operation); }
  DiskOperation operator()(const StoreClaims& it) const { return Of<ClaimsDone>(it.operation); }
  DiskOperation operator()(const StatChunks& it) const { return Of<StatDone>(it.operation); }
  DiskOperation operator()(const ReadChunk& it) const { return Of<ReadDone>(it.operation); }
  DiskOperation operator()(const ScanSeconds& it) const { return Of<ScanDone>(it.operation); }
  DiskOperation operator()(const ListHourDigests& it) const { return Of<HoursDone>(it.operation); }
  DiskOperation operator()(const MeasureHeld& it) const { return Of<MeasuredDone>(it.operation); }
  DiskOperation operator()(const auto& /*other*/) const { return {}; }
};

// Null: the effect touches no chunk.
const std::string* BucketOfChunkAccess(const Effect& effect) {
  if (const auto* write = std::get_if<StoreChunk>(&effect)) return &write->bucket;
  if (const auto* read = std::get_if<ReadChunk>(&effect)) return &read->bucket;
  if (const auto* stat = std::get_if<StatChunks>(&effect)) return &stat->bucket;
  return nullptr;
}

// These two return null unless their argument reads a bucket for a client.
const std::string* BucketOfRead(const Effect& effect) {
  if (const auto* read = std::get_if<ReadChunk>(&effect)) return &read->bucket;
  if (const auto* scan = std::get_if<ScanSeconds>(&effect)) return &scan->bucket;
  return nullptr;
}
const std::string* BucketOfRead(const PeerMessage& message) {
  if (const auto* read = std::get_if<ReplicaRead>(&message)) return &read->bucket;
  if (const auto* scan = std::get_if<ReplicaScan>(&message)) return &scan->bucket;
  return nullptr;
}

// Whether one replica acknowledges the writes of `bucket`, which may be null. Each replica may then
// have the only copy of a chunk.
bool HasOnlyCopies(const ClusterState& state, const std::string* bucket) {
  const BucketProperties* const properties =
      bucket == nullptr ? nullptr : state.FindBucket(*bucket);
  return properties != nullptr && properties->AcksWanted() == 1;
}

}  // namespace

void Node::Handle(DiskStallInput input) {
  Outbox out = OutboxOf(kDisks);
  disks_.HandleStall(input.waited, &out);
  AbandonDiskOperations();
}

// To its request, an abandoned operation is like one at another node that has timed out. The node
// still takes its completion, so that the change feed and the handoff learn of a late write.
void Node::AbandonDiskOperations() {
  if (!disks_.has_withdrawn() && !disks_.is_overdue()) return;
  const Duration patience = disks_.has_withdrawn() ? Duration::zero() : DiskStall::kGiveUpAfter;
  const Status error = DiskHangsError(NameOf(*state_, options_.self));
  for (const auto& [operation, owner] :
       operations_.Abandon(scene_.time.now - patience, scene_.time.now - DiskStall::kGiveUpAfter)) {
    const auto deliver = [&, request = owner.request](auto failure) {
      if constexpr (requires { failure.status; }) Deliver(request, std::move(failure));
    };
    std::visit(deliver, owner.make_failure(operation, error));
  }
}

// Notes the disk operations among the effects from `first` on, or takes them out. They then fail in
// the next step, so that a machine that retries at once cannot loop within this one.
void Node::ScreenDiskEffects(std::size_t first) {
  constexpr Duration kFailAfter = std::chrono::milliseconds(1);
  // Each abandoned operation stays in a queue of the disk.
  const bool is_jammed = operations_.abandoned() > options_.max_requests;
  const auto is_refused = [&](const Effect& effect) {
    const DiskOperation operation = std::visit(DiskOperationOf(), effect);
    if (operation.make_failure == nullptr) return false;
    const bool is_needed = HasOnlyCopies(*state_, BucketOfRead(effect));
    const bool refuses = is_jammed || (disks_.has_withdrawn() && !is_needed);
    if (refuses) {
      refused_.push_back(
          operation.make_failure(operation.id, DiskHangsError(NameOf(*state_, options_.self))));
    } else {
      operations_.MarkOnDisk(operation.id, operation.make_failure, is_needed);
    }
    return refuses;
  };
  const auto begin = effects_->begin() + static_cast<std::ptrdiff_t>(first);
  // The other nodes take such a reply, and still count this node as degraded (AnsweredForDisks).
  for (auto effect = begin; disks_.has_withdrawn() && effect != effects_->end(); ++effect) {
    auto* const answer = std::get_if<AnswerPeer>(&*effect);
    if (answer != nullptr && (std::holds_alternative<ReadReply>(answer->reply.value) ||
                              std::holds_alternative<ScanReply>(answer->reply.value))) {
      answer->reply.version = {};
    }
  }
  effects_->erase(std::remove_if(begin, effects_->end(), is_refused), effects_->end());
  if (!refused_.empty()) alarms_.emplace(scene_.time.now + kFailAfter, kDisks);
}

// Takes out the effects from `first` on that must wait for a BucketSweep, and puts back those whose
// sweep has ended.
void Node::DelayBehindSweeps(std::size_t first) {
  if (swept_.empty() && delayed_.empty()) return;
  const auto begin = effects_->begin() + static_cast<std::ptrdiff_t>(first);
  std::move(begin, effects_->end(), std::back_inserter(delayed_));
  effects_->erase(begin, effects_->end());
  for (Effect& effect : std::exchange(delayed_, {})) {
    const std::string* const bucket = BucketOfChunkAccess(effect);
    const bool waits = bucket != nullptr && swept_.contains(*bucket);
    (waits ? delayed_ : *effects_).push_back(std::move(effect));
  }
}

// A reply without a version counts as none, so nodes of every release mark its sender as degraded.
bool Node::AnsweredForDisks(const PeerRequest& input) {
  if (input.sender.cluster != state_->cluster ||
      std::holds_alternative<RegisterMessage>(input.message) ||
      std::holds_alternative<JoinCluster>(input.message)) {
    return false;
  }
  if (disks_.has_withdrawn() && !HasOnlyCopies(*state_, BucketOfRead(input.message))) {
    effects_->emplace_back(AnswerPeer{
        .request = input.request,
        .reply = {.status = DiskHangsError(NameOf(*state_, options_.self)), .version = {}}});
    return true;
  }
  const auto* echo = std::get_if<EchoRequest>(&input.message);
  if (echo == nullptr || echo->payload != kDiskProbe || !disks_.IsHealthy(scene_.time.now)) {
    return false;
  }
  Reply(input.request, OkStatus(), EchoReply{.payload = Bytes(kDisksHealthy)});
  return true;
}

}  // namespace carillon
