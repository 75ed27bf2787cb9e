#pragma once

#include "client/client.h"

namespace carillon {

// A Client that refuses every call. A test overrides the calls that it serves.
class UnimplementedClient : public Client {
 public:
  StatusOr<PutReply> PutChunk(const std::string&, const ChunkKey&, SharedBytes) override {
    return Refusal();
  }
  // These two call `done` before they return.
  void PutChunkAsync(const std::string& bucket, const ChunkKey& key, SharedBytes value,
                     std::function<void(StatusOr<PutReply>)> done) override {
    done(PutChunk(bucket, key, std::move(value)));
  }
  void CommitSecondAsync(const Commit& commit, std::function<void(Status)> done) override {
    done(CommitSecond(commit));
  }
  Status CommitSecond(const Commit&) override { return Refusal(); }
  StatusOr<std::vector<ClaimVerdict>> Claim(const ClaimOrder&) override { return Refusal(); }
  void ClaimAsync(const ClaimOrder&, Duration,
                  std::function<void(StatusOr<std::vector<ClaimVerdict>>)> done) override {
    done(Refusal());
  }
  StatusOr<SecondsPage> ListSeconds(const ListQuery&) override { return Refusal(); }
  StatusOr<Bytes> GetChunk(const std::string&, const ChunkKey&) override { return Refusal(); }
  Status GetChunks(const std::string&, const std::vector<ChunkKey>&,
                   const std::function<void(const ChunkKey&, StatusOr<Bytes>)>&) override {
    return Refusal();
  }
  std::unique_ptr<RangeStream> ReadRange(const RangeQuery&) override { return nullptr; }
  StatusOr<std::vector<NamedBucket>> ListBuckets() override { return Refusal(); }
  StatusOr<NamedBucket> CreateBucket(const std::string&, const BucketChange&) override {
    return Refusal();
  }
  StatusOr<NamedBucket> SetBucket(const std::string&, const BucketChange&) override {
    return Refusal();
  }
  ClientCounters counters() const override { return {}; }

 private:
  static Status Refusal() { return Unimplemented("the test's client does not serve this call"); }
};

}  // namespace carillon
