#include "collector/ring_store.h"

#include <utility>

#include <boost/asio/post.hpp>
#include <boost/asio/thread_pool.hpp>

#include "base/process/environment.h"
#include "client/admin/catalog.h"
#include "client/transport/token_file.h"
#include "feed/services/cluster/send_refill.h"

namespace carillon {

StatusOr<ClientOptions> RingOptions(const CollectorConfig& config) {
  ClientOptions options{.endpoints = config.endpoint};
  options.login.certs = config.certs;
  options.login.token_file = config.token_file;
  if (config.token_file.empty()) return options;
  RETURN_IF_ERROR(TokenFile::Open(config.token_file, SystemClock().Now()).status());
  return options;
}

// A refill blocks, so it has threads of its own.
class RingStore::Refills {
 public:
  explicit Refills(const ClientOptions& options) : catalog_(Catalog::Connect(options)) {}

  void Send(std::string bucket, OldChunk chunk, std::function<void(Status)> done) {
    if (!catalog_.ok()) return done(catalog_.status());
    RefillRequest request{.bucket = std::move(bucket), .source = RefillRequest::Source::kUnsent};
    boost::asio::post(threads_, [this, request = std::move(request), chunk = std::move(chunk),
                                 done = std::move(done)] {
      done(SendRefill(SystemEnvironment(), catalog_->get(), request, {&chunk, 1}).front().status());
    });
  }

 private:
  const StatusOr<std::unique_ptr<Catalog>> catalog_;
  boost::asio::thread_pool threads_{4};
};

RingStore::RingStore(std::unique_ptr<Client> client, ClientOptions options)
    : client_(std::move(client)), options_(std::move(options)) {}

RingStore::~RingStore() = default;

void RingStore::RefillChunk(const std::string& bucket, const ChunkInfo& chunk,
                            const SharedBytes& value, std::uint64_t made_at,
                            const std::function<void(Status)>& done) {
  std::call_once(refills_begun_, [this] { refills_ = std::make_unique<Refills>(options_); });
  refills_->Send(bucket, {.info = chunk, .value = value, .written_at = made_at}, done);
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
