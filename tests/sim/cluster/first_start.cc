#include "tests/sim/cluster/first_start.h"

#include "server/shell/ring_files.h"

namespace carillon {

void FirstStart::Begin() {
  ++process_;
  outcome_.reset();
  const auto new_uuid = [this] {
    Uuid uuid;
    for (auto& byte : uuid.bytes) byte = static_cast<std::uint8_t>(shared_->random.Next());
    return uuid;
  };
  Member self = node_->AsMember();
  if (process_ > 1) self.node = NodeId(new_uuid());  // a process remembers nothing
  files_.emplace(&node_->machine()->files, std::vector<std::string>{"/data"}, new_uuid);
  start_.emplace(NodeStartOptions{.self = self,
                                  .new_cluster = new_uuid(),
                                  .partition_bits = shared_->settings.partition_bits,
                                  .may_ask = seed_ != nullptr,
                                  .mutations = shared_->mutations.start});
  Go(start_->Begin());
}

void FirstStart::After(std::uint64_t delay, std::function<void()> act) {
  shared_->events.After(delay, [this, process = process_, act = std::move(act)] {
    if (process == process_ && !outcome_) act();
  });
}

void FirstStart::Go(const StartStep& step) {
  if (node_->machine()->files.stopped()) return Kill();
  if (const auto* refusal = std::get_if<RefuseToStart>(&step)) return End(refusal->why);
  if (const auto* open = std::get_if<OpenNode>(&step)) return Open(*open);
  if (const auto* question = std::get_if<RequestJoin>(&step)) {
    const auto pause = std::chrono::ceil<std::chrono::microseconds>(question->after).count();
    return After(static_cast<std::uint64_t>(pause),
                 [this, question = *question] { Ask(question); });
  }
  After(kMillisecond, [this, step] { Go(files_->CarryOut(step, &*start_)); });
}

bool FirstStart::IsKilledByMessage() {
  return messages_++ == kill_at_;
}

void FirstStart::Ask(const RequestJoin& question) {
  ClusterNode* seed = seed_();
  if (seed == nullptr) return Go(start_->HandleAnswer(Unavailable("nobody is there")));
  const bool dies = IsKilledByMessage();
  node_->peers()->AskToJoin(node_, seed, question.self,
                            [this, process = process_](PeerReply reply) {
                              if (process != process_ || outcome_) return;
                              if (IsKilledByMessage()) return Kill();
                              if (!reply.status.ok()) return Go(start_->HandleAnswer(reply.status));
                              Go(start_->HandleAnswer(std::get<StateReply>(reply.value).state));
                            });
  if (dies) Kill();
}

void FirstStart::Open(const OpenNode& open) {
  files_.reset();
  ClusterMachine* machine = node_->machine();
  machine->identity = {.cluster = open.identity.cluster, .node = open.identity.node};
  machine->saved = {.state = open.state};
  Status opened = machine->Open();
  if (opened.ok()) {
    opened = RingFiles(&machine->files, "/data").BeginLife(shared_->random.Next(), {}).status();
  }
  machine->store.reset();
  if (machine->files.stopped() || machine->sync_failed) return Kill();
  if (!opened.ok()) {
    machine->saved.state = {};
    return End(std::move(opened));
  }
  node_->Become(NodeId(open.identity.node));
  node_->peers()->Add(node_);
  End(OkStatus());
  machine->files.ClearFaults();
  machine->files.StopAfter(~std::uint64_t{0});
  node_->Start();
}

void FirstStart::End(Status status) {
  shared_->Tell("the first start of node {} ends: {}", node_->number(), ToString(status));
  files_.reset();
  outcome_ = std::move(status);
}

void FirstStart::Kill() {
  static constexpr CrashManner kManners[] = {CrashManner::kKeepNothing, CrashManner::kKeepAll,
                                             CrashManner::kKeepSome};
  node_->machine()->Crash(kManners[shared_->random.Below(3)], &shared_->random);
  node_->machine()->saved.state = {};
  End(Cancelled("killed"));
}

}  // namespace carillon
