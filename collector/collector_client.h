#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/process/log_pace.h"
#include "collector/chunk_client.h"
#include "collector/edge/http_pool.h"
#include "collector/peer_config.h"
#include "collector/peer_turn.h"

namespace carillon {

// Other collectors in the place of the ring: what an agent's pipeline sends goes to them by
// PUT /v1/chunks/KEY, to one after the other of those that answer. A collector answers when it
// has committed the chunk (AgentWrites), so a commit only passes its seal on. Sent again, to
// whichever, it is the same chunk. Nothing else can be asked of them: UNIMPLEMENTED.
//
// Collectors take no chunk that needs a dictionary. The pipeline makes none for them; one that it
// made when it sent to the ring itself waits until it does so again, or is too old.
//
// Threads: as ChunkStore.
class CollectorClient final : public ChunkClient {
 public:
  // INVALID_ARGUMENT: a URL, or the key file.
  static StatusOr<std::unique_ptr<CollectorClient>> Open(const SendConfig& config,
                                                         std::size_t max_in_flight);

  Contact contact() const override;

  // OK: it is committed. INVALID_ARGUMENT: it refuses it for good. OUT_OF_RANGE: its second is
  // too old there. UNIMPLEMENTED: it needs a dictionary, and was not sent. Others: to be tried
  // again.
  void PutChunk(const std::string& bucket, const ChunkKey& key, SharedBytes value,
                std::function<void(Status)> done) override;
  void CommitSecond(const Commit& commit, std::function<void(Status)> done) override;

 private:
  CollectorClient(const SendConfig& config, std::string key, std::size_t max_in_flight);
  Status HandleAnswer(std::size_t peer, const ChunkKey& key, const StatusOr<HttpAnswer>& answer);

  const std::vector<std::string> urls_;
  const std::string key_;
  LogPace seal_refusals_{1, std::chrono::minutes(10)};
  mutable std::mutex mutex_;  // guards what follows
  PeerTurn turn_;
  PeerTurn seal_turn_;
  // The peers that have kept a chunk without committing it yet. Its repeats go to the same peer,
  // because another one would archive it too.
  std::map<ChunkKey, std::size_t> keepers_;
  PeerNews news_;
  Contact contact_;
  // Last: they call back until they are gone. Seals do not wait behind chunks.
  HttpPool pool_;
  HttpPool seal_pool_;
};

// What an answer to PUT /v1/chunks/KEY says of the chunk: as CollectorClient::PutChunk.
Status StatusOfAnswer(const HttpAnswer& answer);

}  // namespace carillon
