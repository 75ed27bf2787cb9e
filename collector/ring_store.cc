#include "collector/ring_store.h"

#include <utility>

#include "client/transport/token_file.h"

namespace carillon {

StatusOr<ClientOptions> RingOptions(const CollectorConfig& config) {
  ClientOptions options{.endpoints = config.endpoint};
  options.login.certs = config.certs;
  options.login.token_file = config.token_file;
  if (config.token_file.empty()) return options;
  RETURN_IF_ERROR(TokenFile::Open(config.token_file, SystemClock().Now()).status());
  return options;
}

void RingStore::PutChunk(const std::string& bucket, const ChunkKey& key, SharedBytes value,
                         std::function<void(Status)> done) {
  client_->PutChunkAsync(
      bucket, key, std::move(value),
      [done = std::move(done)](const StatusOr<PutReply>& reply) { done(reply.status()); });
}

void RingStore::CommitSecond(const Commit& commit, std::function<void(Status)> done) {
  client_->CommitSecondAsync(commit, std::move(done));
}

void RingStore::Claim(const ClaimOrder& order, Duration timeout,
                      std::function<void(StatusOr<std::vector<ClaimVerdict>>)> done) {
  client_->ClaimAsync(order, timeout, std::move(done));
}

Status RingStore::CreateBucket(const std::string& name, const BucketChange& properties) {
  return client_->CreateBucket(name, properties).status();
}

}  // namespace carillon
