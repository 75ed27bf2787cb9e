#pragma once

#include <memory>

#include "net/frames/call.h"
#include "server/access/access_gate.h"
#include "server/feed/group_service.h"
#include "server/members/member_reports.h"
#include "server/peer/call_sink.h"
#include "server/query/query_service.h"
#include "server/shell/metrics.h"
#include "server/shell/node_loop.h"

namespace carillon {

// What clients ask by frames: the same as their gRPC calls of EventsService, translated by the same
// code. Threads: any.
class FrameCalls final : public CallSink {
 public:
  // All outlive it, and every call. Without `queries` nothing is computed for other nodes.
  // Without `members` this node says nothing of itself, without `groups` it shares no batches.
  // Without `hooks` it calls no program for other nodes.
  // `responses` is charged for the chunks that clients have not received yet; null: nothing is.
  FrameCalls(NodeLoop* node, Metrics* metrics, AccessGate* gate, QueryService* queries = nullptr,
             MemberReports* members = nullptr, GroupService* groups = nullptr,
             std::shared_ptr<Budget> responses = nullptr, HookCalls* hooks = nullptr)
      : node_(node),
        metrics_(metrics),
        gate_(gate),
        queries_(queries),
        members_(members),
        groups_(groups),
        responses_(std::move(responses)),
        hooks_(hooks) {}

  void HandleCall(SharedBytes call, const FrameCaller& caller,
                  std::function<void(StatusOr<Rope>)> done) override;

 private:
  class Pending;
  using Done = std::function<void(StatusOr<Rope>)>;

  // What nodes ask of each other.
  void AnswerNode(CallMethod method, const SharedBytes& message, const FrameCaller& caller,
                  const Shown& shown, Done done);
  void PutChunk(SharedBytes message, const Shown& shown, Done done);
  void CommitSecond(const SharedBytes& message, const Shown& shown, Done done);
  void GetChunk(const SharedBytes& message, const Shown& shown, Done done);
  void PutChunks(const SharedBytes& message, const Shown& shown, Done done);

  NodeLoop* const node_;
  Metrics* const metrics_;
  AccessGate* const gate_;
  QueryService* const queries_;
  MemberReports* const members_;
  GroupService* const groups_;
  const std::shared_ptr<Budget> responses_;
  HookCalls* const hooks_;
};

}  // namespace carillon
