#pragma once

#include <optional>

#include "server/node/protocol/input.h"
#include "server/node/protocol/outbox.h"
#include "server/node/write/replica_writes.h"

namespace carillon {

// Stores the seal of one commit.
//
// All seals of a writer go to the same replicas, so their answers say what the writer had sealed,
// and whether it had left. If that was later by the clock of another node, the seal is written
// again with a greater stamp. So of a leave and a seal, the one that was sent last counts.
//
// A seal for all buckets goes to the replicas of its second instead, which change each second. The
// lists of a bucket with other replicas then hear it too.
//
//   Prepare --> Start --> waiting --met--> Finish --overtaken--> waiting
//
// Pure. One owner at a time.
class SealWrite {
 public:
  // Call it when the request begins, and again when it begins anew. Requires: `commit` has a seal.
  void Prepare(const Commit& commit, const Scene& scene);
  // `adds_chunks`: the seal follows new chunks of the commit's second. Requires: the bucket exists.
  void Start(const CommitInput& input, bool adds_chunks, Outbox* out);
  void Handle(const WriteDone& done, Outbox* out);
  void HandleTime(Outbox* out);
  void AskNobodyElse() { writes_.AskNobodyElse(); }
  // Tells the node's Watermarks. False: the seal is being written again. Requires: it is met.
  bool Finish(const WriterOrigin& origin, Outbox* out);

  const ReplicaWrites& writes() const { return writes_; }
  // Whether the request's chunks came after their second was complete, or sealed by this writer.
  // A repeat knows only the second of these, and only until the writer's next seal. After Finish.
  bool is_late() const { return is_sealed_by_another_ || (adds_chunks_ && was_sealed_); }

 private:
  void Note(const SealBefore& before);

  std::optional<ReplicaCommit> write_;
  ReplicaWrites writes_;
  SealBefore newest_;  // by stamp, of all answers
  bool may_restamp_ = false;
  bool is_restamped_ = false;
  bool is_prepared_ = false;
  bool adds_chunks_ = false;
  std::uint32_t request_ = 0;  // the same in each attempt of a logger's request; 0: not known
  bool is_sealed_by_another_ = false;
  bool was_sealed_ = false;
};

}  // namespace carillon
