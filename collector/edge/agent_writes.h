#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "collector/pipeline/chunk_store.h"
#include "collector/pipeline/intake.h"
#include "collector/tenant/tenant.h"

namespace carillon {

// An agent with [send] posts each seal here, as AgentSealJson, with its write key.
inline constexpr char kAgentSealPath[] = "/v1/agent-seal";
inline constexpr std::string_view kSealedBody = R"({"sealed":true})";
// Such an agent sends its chunks with this header (PackedChunk::is_sealed_by_sender).
inline constexpr std::string_view kSealsHeader = "X-Carillon-Seals";

// Requires: `commit` has a seal.
std::string AgentSealJson(const Commit& commit);

// Makes agents writers of the cluster, although they reach only collectors.
//
// An agent hears that a chunk is kept only when the chunk is committed, or a dead letter. So the
// agent's seal is true whichever collectors have taken its chunks, and any collector can pass it
// on. A chunk that the agent repeats meanwhile is not spooled again.
//
// The seal goes to the tenant's bucket alone. The writer's name ends in a digest of the tenant and
// the write key, so a key reaches no writer of the cluster except those that it has made.
//
// Threads: any, at once. Memory: about 300 bytes for each call that has not ended.
class AgentWrites final : public ChunkIntake {
 public:
  using Done = std::function<void(Status)>;

  static constexpr Duration kPatience = std::chrono::seconds(10);  // of one request
  // While so many chunks of a tenant have outlasted their requests, its further chunks are refused.
  static constexpr std::size_t kMaxOverdue = 64;
  // So many chunks are remembered that have ended while no request waited for them.
  static constexpr std::size_t kMaxEnded = 10'000;

  // All outlive it. `dc`: of this collector.
  AgentWrites(ChunkIntake* chunks, ChunkStore* store, const Clock* clock, std::string dc);

  // As ChunkIntake. DEADLINE_EXCEEDED: the chunk is kept here, and not committed yet.
  void KeepChunk(const PackedChunk& chunk, Done done) override;
  // `key`: the one that the agent has shown; null: the tenant is open. INVALID_ARGUMENT: `json` is
  // malformed, or of another dc. DEADLINE_EXCEEDED, and those of the store: it may be repeated.
  void PassSeal(const Tenant& tenant, const TenantKey* key, std::string_view json, Done done);

  // Ends the requests that have waited for kPatience. Call it about once a second.
  void Tick();
  // Refuses new requests, waits for the others at most for `grace`, and ends them.
  void Stop(Duration grace);

 private:
  class Calls;

  ChunkIntake* const chunks_;
  ChunkStore* const store_;
  const Clock* const clock_;
  const std::string dc_;
  const std::shared_ptr<Calls> calls_;  // callbacks may outlive this object
};

}  // namespace carillon
