#pragma once

#include <utility>

#include "server/node/protocol/input.h"
#include "server/node/protocol/outbox.h"
#include "server/node/protocol/state_wait.h"
#include "server/node/write/replica_writes.h"

namespace carillon {

// Carries one PUT to the homes of its chunk and decides when the client has its answer.
//
//   Start --> writing --durable--> answered --every home, or a fallback, has it--> done
//      \         \--lost--> answered (failed)
//       \--refused--> answered (failed)
//
// The successor of a chunk that a shortened ttl hides lasts for a minute. Its commit gives it that
// chunk's expiry.
//
// Under a ring that has changed meanwhile it begins again with the new one.
// Pure. One owner at a time.
class PutCoordinator {
 public:
  PutCoordinator(PutChunkInput input, std::uint64_t max_future_seconds);

  // Checks the request and asks every home to store the chunk. Call once, first.
  void Start(Outbox* out);
  // A replica's word. A second one changes nothing.
  void Handle(const WriteDone& done, Outbox* out);
  void HandleTime(Outbox* out);
  // The cluster state is another one: begins again under it.
  void HandleNewState(Outbox* out);

  bool done() const { return answered_ && writes_.settled(); }
  std::size_t value_bytes() const { return value_bytes_; }
  const std::string& bucket() const { return input_.bucket; }
  const std::string& key() const { return input_.key; }
  // It was refused, and some homes keep its bytes while others have other ones.
  bool left_other_bytes() const { return writes_.left_other_bytes(); }
  // The client has its answer; true once.
  bool TakeAnswered() { return answered_ && !std::exchange(answer_taken_, true); }
  bool met() const { return writes_.verdict() == ReplicaWrites::Verdict::kMet; }

 private:
  bool ReplacesHidden(const Scene& scene, Epoch epoch) const;
  Status Check(const Scene& scene, ChunkKey* key, StorePlace* place) const;
  void Write(Outbox* out);
  void Conclude(Outbox* out);
  void Fail(Status status, Outbox* out);

  PutChunkInput input_;
  const std::uint64_t max_future_seconds_;
  const std::size_t value_bytes_;
  ReplicaWrites writes_;
  StateWait wait_;
  bool answered_ = false;
  bool answer_taken_ = false;
};

}  // namespace carillon
