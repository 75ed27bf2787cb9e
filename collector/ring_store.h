#pragma once

#include <memory>
#include <mutex>

#include "client/client.h"
#include "collector/config.h"
#include "collector/pipeline/chunk_store.h"

namespace carillon {

// The endpoints and the login with which this collector connects to the cluster. INVALID_ARGUMENT:
// the token's file is unusable.
StatusOr<ClientOptions> RingOptions(const CollectorConfig& config);

// The ChunkStore that sends a collector's chunks to the cluster. Threads: any, at once.
class RingStore final : public ChunkStore {
 public:
  // `options` are those of `client`. A further connection is made for the first refill.
  RingStore(std::unique_ptr<Client> client, ClientOptions options);
  ~RingStore() override;  // waits for a refill that is under way

  void PutChunk(const std::string& bucket, const ChunkKey& key, SharedBytes value,
                std::function<void(Status)> done) override;
  void RefillChunk(const std::string& bucket, const ChunkInfo& chunk, const SharedBytes& value,
                   std::uint64_t made_at, const std::function<void(Status)>& done) override;
  void CommitSecond(const Commit& commit, std::function<void(Status)> done) override;
  void Claim(const ClaimOrder& order, Duration timeout,
             std::function<void(StatusOr<std::vector<ClaimVerdict>>)> done) override;
  Status CreateBucket(const std::string& name, const BucketChange& properties) override;

 private:
  class Refills;

  const std::unique_ptr<Client> client_;
  const ClientOptions options_;
  std::once_flag refills_begun_;
  std::unique_ptr<Refills> refills_;
};

}  // namespace carillon
