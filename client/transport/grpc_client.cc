#include "client/transport/grpc_client.h"

#include <algorithm>
#include <future>
#include <mutex>
#include <thread>
#include <utility>

#include <fmt/ranges.h>

#include "base/checksum.h"
#include "base/model/shortfall.h"
#include "base/process/process_tuning.h"
#include "base/time/backoff.h"
#include "client/read/chunk_feed.h"
#include "client/read/feed_calls.h"
#include "client/read/group_call.h"
#include "client/read/grpc_live_stream.h"
#include "client/read/grpc_range_stream.h"
#include "client/read/ring_range_stream.h"
#include "client/read/sql_call.h"
#include "client/transport/conversion.h"
#include "client/transport/messages.h"
#include "client/transport/repeated_creation.h"
#include "client/transport/security.h"
#include "proto/wire.h"

namespace carillon {

StatusOr<std::unique_ptr<Client>> Client::Connect(ClientOptions options) {
  ASSIGN_OR_RETURN(options.endpoints,
                   ParseEndpoints(fmt::format("{}", fmt::join(options.endpoints, ","))));
  ASSIGN_OR_RETURN(const ClientSecurity security, ClientSecurity::Open(options.login));
  if (options.keep_freed_memory) {
    static std::once_flag tuned;
    std::call_once(tuned, TuneProcess);
  }
  return std::make_unique<GrpcClient>(std::move(options), security);
}

StatusOr<SqlAnswer> Client::Query(const SqlQuestion& /*question*/,
                                  const SqlProgressCallback& /*progress*/) {
  return Unimplemented("this client implementation does not support SQL queries");
}

StatusOr<std::optional<NamedBucket>> Client::FindBucket(const std::string& name) {
  ASSIGN_OR_RETURN(std::vector<NamedBucket> buckets, ListBuckets());
  for (NamedBucket& bucket : buckets) {
    if (bucket.name == name) return std::move(bucket);
  }
  return std::nullopt;
}

StatusOr<BatchAnswer> Client::TakeBatches(const BatchOrder& /*order*/) {
  return Unimplemented("this client implementation does not support consumer groups");
}

StatusOr<HoursPage> Client::ListHours(const std::string& /*bucket*/, const EpochRange& /*range*/) {
  return Unimplemented("this client implementation does not support listing hours");
}

StatusOr<BucketChanges> Client::ListChanges(const std::string& /*bucket*/,
                                            const std::string& /*cursor*/) {
  return Unimplemented("this client implementation does not support listing changes");
}

Status Client::ReadChunks(const std::string& /*bucket*/, const std::vector<ChunkInfo>& /*chunks*/,
                          const EachValue& /*each*/) {
  return Unimplemented("this client implementation does not support reading listed chunks");
}

StatusOr<Uuid> Client::GetClusterId() {
  return Unimplemented("this client implementation does not support cluster administration");
}

namespace {

// Waits for the ring at its first use: until then it is not known which read is the better one.
//
// A single node streams the range. That costs two messages of gRPC for each sparse second, several
// times the work of reading it. So a range that turns out to have many small chunks goes on as it
// would in a ring: with pages of manifests, and with chunks that travel together in frames.
class LazyRangeStream final : public RangeStream {
 public:
  LazyRangeStream(UnaryCalls* calls, const ClientOptions& options, RangeQuery query)
      : calls_(calls), options_(options), query_(std::move(query)) {}

  // A node ends its stream with the same error, but a stream that was resumed has forgotten it.
  StatusOr<std::optional<RangeItem>> Next() override {
    ASSIGN_OR_RETURN(std::optional<RangeItem> item, NextItem());
    if (item && item->chunk && !item->status.ok() && !shortfall_) {
      shortfall_ = ShortfallOfChunk(query_.bucket, item->chunk->key, item->status);
    }
    if (!item && shortfall_ && !query_.allow_partial) return shortfall_->Refusal();
    return item;
  }
  bool partial() const override { return shortfall_ || (stream_ && stream_->partial()); }

 private:
  static constexpr std::uint64_t kSampledChunks = 500;
  static constexpr std::uint64_t kSmallChunkBytes = 4096;

  StatusOr<std::optional<RangeItem>> NextItem() {
    if (!stream_) stream_ = Open();
    ASSIGN_OR_RETURN(std::optional<RangeItem> item, stream_->Next());
    if (!may_switch_ || !item) return item;
    if (item->epoch != epoch_ && HasSeenSmallChunks()) return SwitchAt(item->epoch);
    epoch_ = item->epoch;
    if (item->chunk) {
      if (chunks_++ == 0) expiry_.NoteDelivery(SystemClock().Now());
      events_ += item->chunk->events;
      bytes_ += item->chunk->value_bytes;
    }
    return item;
  }

  bool HasSeenSmallChunks() const {
    const bool wants_more = query_.max_events == 0 || events_ < query_.max_events;
    return wants_more && chunks_ >= kSampledChunks && bytes_ < chunks_ * kSmallChunkBytes;
  }

  // Requires: nothing of the second `first` has been returned.
  StatusOr<std::optional<RangeItem>> SwitchAt(Epoch first) {
    RangeQuery rest = query_;
    rest.range.first = first;
    if (rest.max_events != 0) rest.max_events -= events_;
    may_switch_ = false;
    stream_ = std::make_unique<RingRangeStream>(calls_, options_, std::move(rest), expiry_);
    return stream_->Next();
  }

  std::unique_ptr<RangeStream> Open() {
    calls_->view()->WaitUntilReady();
    if (calls_->view()->ring()) {
      return std::make_unique<RingRangeStream>(calls_, options_, query_);
    }
    // A stream reports only at its end that it was partial.
    may_switch_ = options_.ring_aware && !query_.allow_partial;
    return std::make_unique<GrpcRangeStream>(calls_->view(), options_, query_);
  }

  UnaryCalls* const calls_;
  const ClientOptions options_;
  const RangeQuery query_;
  std::unique_ptr<RangeStream> stream_;
  std::optional<Shortfall> shortfall_;  // of the first chunk with an error
  bool may_switch_ = false;
  // Of the items that were returned before the switch.
  ExpiryWatch expiry_;
  Epoch epoch_;
  std::uint64_t chunks_ = 0;
  std::uint64_t events_ = 0;
  std::uint64_t bytes_ = 0;
};

// What a value of the bucket takes in a window when nothing is known of it.
std::size_t ExpectedBytes(const Router::Ring& ring, const std::string& bucket) {
  if (!ring) return 0;  // one stream for all
  const BucketProperties* properties = ring->FindBucket(bucket);
  return (properties == nullptr ? BucketProperties() : *properties).max_chunk_bytes / 4;
}

// For one attempt that must not wait long: what it does not get is asked for in another way.
ClientOptions OneQuickAttempt(ClientOptions options) {
  options.retry.max_attempts = 1;
  options.attempt_timeout = std::min(options.attempt_timeout, ChunkBatch::kFirstPatience);
  return options;
}

// What a put with a call of its own counts in the PutWindow. The least weight limits the calls to a
// node, which always admits 1,000. Small puts are such calls where frames are not spoken.
std::size_t WeightOfPut(std::size_t bytes) {
  constexpr std::size_t kMaxLargePuts = 128;
  constexpr std::size_t kMaxSmallPuts = 2 * PutBatches::kMaxChunksUnderWay;
  const std::size_t most = bytes <= PutBatches::kMaxValueBytes ? kMaxSmallPuts : kMaxLargePuts;
  return std::max(bytes, PutWindow::kMaxBytes / most);
}

// Alone, with all that UnaryCalls does: also by a newer ring.
bool MayBeTriedAgain(const Status& status) {
  return IsRetryable(status) || status.code() == StatusCode::kFailedPrecondition;
}

}  // namespace

GrpcClient::GrpcClient(ClientOptions options, const ClientSecurity& security)
    : options_(std::move(options)),
      view_(options_, security),
      calls_(&view_, options_),
      first_gets_(&view_, OneQuickAttempt(options_)),
      small_puts_(&view_, std::min(options_.attempt_timeout, options_.timeout / 2)) {}

StatusOr<PutReply> GrpcClient::PutChunk(const std::string& bucket, const ChunkKey& key,
                                        SharedBytes value) {
  std::promise<StatusOr<PutReply>> promise;
  PutChunkAsync(bucket, key, std::move(value),
                [&promise](StatusOr<PutReply> reply) { promise.set_value(std::move(reply)); });
  return promise.get_future().get();
}

void GrpcClient::PutChunkAsync(const std::string& bucket, const ChunkKey& key, SharedBytes value,
                               std::function<void(StatusOr<PutReply>)> done) {
  if (Status valid = Validate(key); !valid.ok()) return done(std::move(valid));
  const std::uint32_t crc = Crc32c(value.view());
  if (value.size() > PutBatches::kMaxValueBytes) {
    return PutAlone(bucket, ToString(key), crc, std::move(value), std::move(done), {});
  }
  PutSmall(bucket, ToString(key), crc, std::move(value), std::move(done));
}

// With others; and what fails so that it may be tried again is tried alone.
void GrpcClient::PutSmall(const std::string& bucket, std::string key, std::uint32_t crc,
                          SharedBytes value, std::function<void(StatusOr<PutReply>)> done) {
  SmallPut put{.bucket = bucket, .key = key, .crc = crc, .value = value, .done = {}};
  put.done = [this, bucket, key = std::move(key), crc, value = std::move(value),
              done = std::move(done),
              past = UnaryCalls::Past{.attempts = 1}](StatusOr<PutReply> reply) mutable {
    if (reply.status().code() == StatusCode::kUnimplemented) {
      return PutAlone(bucket, std::move(key), crc, std::move(value), std::move(done), {});
    }
    const bool is_tried_again = MayBeTriedAgain(reply.status()) ||
                                (IsOneNodesWord(reply.status()) && HasAnotherHome(bucket, key));
    if (reply.ok() || !is_tried_again || options_.retry.max_attempts <= 1) {
      return done(std::move(reply));
    }
    view_.CountRetry(/*elsewhere=*/IsAway(reply.status()));
    past.failure = reply.status();
    PutAlone(bucket, std::move(key), crc, std::move(value), std::move(done), std::move(past));
  };
  small_puts_.Put(std::move(put));
}

bool GrpcClient::HasAnotherHome(const std::string& bucket, const std::string& key) {
  const Aim aim{.kind = Aim::Kind::kWrite, .bucket = bucket, .key = key};
  return !view_.NextHome(aim, {view_.Find(aim).endpoint}).empty();
}

void GrpcClient::PutAlone(const std::string& bucket, std::string key, std::uint32_t crc,
                          SharedBytes value, std::function<void(StatusOr<PutReply>)> done,
                          UnaryCalls::Past past) {
  wire::PutChunkRequest request{.bucket = bucket, .key = std::move(key)};
  const std::size_t weight = WeightOfPut(value.size());
  request.value_crc = crc;
  request.value = Rope(std::move(value));
  Aim aim{.kind = Aim::Kind::kWrite, .bucket = bucket, .key = request.key};
  calls_.StartPut(
      std::move(aim), weight,
      [request = std::move(request)](const Target& target) mutable {
        request.state_version = target.version.value();
        request.partition = target.partition.value();
        return wire::Encode(request);
      },
      [this, done = std::move(done)](StatusOr<UnaryCalls::Answer> answer) {
        auto response = ParseAnswer<v1::PutChunkResponse>(&view_, std::move(answer));
        if (!response.ok()) return done(response.status());
        done(FromMessage(*response));
      },
      std::move(past));
}

Status GrpcClient::CommitSecond(const Commit& commit) {
  std::promise<Status> promise;
  CommitSecondAsync(commit, [&promise](Status status) { promise.set_value(std::move(status)); });
  return promise.get_future().get();
}

void GrpcClient::CommitSecondAsync(const Commit& commit, std::function<void(Status)> done) {
  constexpr std::size_t kMaxCommitsAlone = 4;  // a live writer has fewer under way
  if (Status valid = Validate(commit); !valid.ok()) return done(std::move(valid));
  auto counted = [this, done = std::move(done)](Status status) {
    --commits_;
    done(std::move(status));
  };
  if (++commits_ > kMaxCommitsAlone && PutBatches::Takes(commit)) {
    return CommitInBatch(commit, std::move(counted));
  }
  CommitAlone(commit, std::move(counted), {});
}

// A commit that fails is repeated alone, which is harmless: that call knows what each error means.
void GrpcClient::CommitInBatch(const Commit& commit, std::function<void(Status)> done) {
  SmallPut put{.bucket = commit.bucket,
               .key = ManifestKey(commit.epoch, commit.dc),
               .commit = std::make_shared<const Commit>(commit)};
  put.done = [this, commit = put.commit, done = std::move(done),
              past = UnaryCalls::Past()](const StatusOr<PutReply>& reply) mutable {
    if (reply.ok()) return done(OkStatus());
    if (IsRetryable(reply.status())) {
      if (options_.retry.max_attempts <= 1) return done(reply.status());
      view_.CountRetry(/*elsewhere=*/IsAway(reply.status()));
      past.attempts = 1;
      past.failure = reply.status();
    }
    CommitAlone(*commit, std::move(done), std::move(past));
  };
  small_puts_.Put(std::move(put));
}

void GrpcClient::CommitAlone(const Commit& commit, std::function<void(Status)> done,
                             UnaryCalls::Past past) {
  Aim aim{.kind = Aim::Kind::kWrite,
          .bucket = commit.bucket,
          .key = ManifestKey(commit.epoch, commit.dc)};
  calls_.Start(
      "/carillon.v1.EventsService/CommitSecond", std::move(aim),
      [message = ToMessage(commit)](const Target& target) mutable {
        message.mutable_route()->set_state_version(target.version.value());
        message.mutable_route()->set_partition(target.partition.value());
        return Serialize(message);
      },
      [this, done = std::move(done)](StatusOr<UnaryCalls::Answer> answer) {
        done(ParseAnswer<v1::CommitSecondResponse>(&view_, std::move(answer)).status());
      },
      std::move(past));
}

StatusOr<std::vector<ClaimVerdict>> GrpcClient::Claim(const ClaimOrder& order) {
  std::promise<StatusOr<std::vector<ClaimVerdict>>> promise;
  ClaimAsync(order, options_.timeout, [&promise](StatusOr<std::vector<ClaimVerdict>> verdicts) {
    promise.set_value(std::move(verdicts));
  });
  return promise.get_future().get();
}

// For any node: the ids have homes everywhere.
void GrpcClient::ClaimAsync(const ClaimOrder& order, Duration timeout,
                            std::function<void(StatusOr<std::vector<ClaimVerdict>>)> done) {
  if (Status valid = Validate(order); !valid.ok()) return done(std::move(valid));
  UnaryCalls::Past past;
  past.began -= options_.timeout - std::min(timeout, options_.timeout);
  calls_.Start(
      "/carillon.v1.EventsService/Claim", Aim{.kind = Aim::Kind::kAnyNode},
      [message = ToMessage(order)](const Target&) { return Serialize(message); },
      [this, wanted = order.ids.size(),
       done = std::move(done)](StatusOr<UnaryCalls::Answer> answer) {
        auto response = ParseAnswer<v1::ClaimResponse>(&view_, std::move(answer));
        if (!response.ok()) return done(response.status());
        done(FromMessage(*response, wanted));
      },
      std::move(past));
}

StatusOr<SqlAnswer> GrpcClient::Query(const SqlQuestion& question,
                                      const SqlProgressCallback& progress) {
  if (options_.endpoints.size() > 1) view_.WaitUntilReady();  // which finds one that answers
  return AskSql(&view_, options_, question, progress);
}

StatusOr<BatchAnswer> GrpcClient::TakeBatches(const BatchOrder& order) {
  return CallTakeBatches(&calls_, order);
}

StatusOr<SecondsPage> GrpcClient::ListSeconds(const ListQuery& query) {
  ASSIGN_OR_RETURN(const auto response,
                   Invoke<v1::ListSecondsResponse>(
                       &calls_, "/carillon.v1.EventsService/ListSeconds", ToMessage(query)));
  return FromMessage(response);
}

StatusOr<HoursPage> GrpcClient::ListHours(const std::string& bucket, const EpochRange& range) {
  return CallListHours(&calls_, bucket, range);
}

StatusOr<BucketChanges> GrpcClient::ListChanges(const std::string& bucket,
                                                const std::string& cursor) {
  return CallListChanges(&calls_, bucket, cursor);
}

StatusOr<Uuid> GrpcClient::GetClusterId() {
  return CallGetClusterId(&calls_);
}

// One quick call to the first home; a miss, a failure, or a node that is slow is looked into by
// GetChunks, which asks others too.
StatusOr<Bytes> GrpcClient::GetChunk(const std::string& bucket, const ChunkKey& key) {
  RETURN_IF_ERROR(Validate(key));
  view_.WaitUntilReady();
  const std::string name = ToString(key);
  v1::GetChunkRequest request;
  request.set_bucket(bucket);
  request.set_key(name);
  std::promise<StatusOr<UnaryCalls::Answer>> promise;
  first_gets_.Start(
      "/carillon.v1.EventsService/GetChunk",
      {.kind = Aim::Kind::kRead, .bucket = bucket, .key = name},
      [&request](const Target&) { return Serialize(request); },
      [&promise](StatusOr<UnaryCalls::Answer> answer) { promise.set_value(std::move(answer)); });
  const StatusOr<UnaryCalls::Answer> answer = promise.get_future().get();
  if (answer.ok()) {
    const auto found = wire::DecodeGetChunksResponse(answer->message);
    if (found.ok() && found->code == 0 && Crc32c(found->value) == found->value_crc) {
      return found->value.Flatten();
    }
  }
  StatusOr<Bytes> value = Internal("no answer");
  RETURN_IF_ERROR(GetChunks(bucket, {key}, [&value](const ChunkKey&, StatusOr<Bytes> found) {
    value = std::move(found);
  }));
  return value;
}

Status GrpcClient::GetChunks(const std::string& bucket, const std::vector<ChunkKey>& keys,
                             const std::function<void(const ChunkKey&, StatusOr<Bytes>)>& each) {
  if (keys.size() > kMaxKeysPerGet) {
    return InvalidArgument("{} keys in one call, at most {} are allowed", keys.size(),
                           kMaxKeysPerGet);
  }
  for (const ChunkKey& key : keys) RETURN_IF_ERROR(Validate(key));
  view_.WaitUntilReady();
  const std::size_t expected_bytes = ExpectedBytes(view_.ring(), bucket);
  ChunkFeed feed(&view_, options_, bucket);
  for (const ChunkKey& key : keys) feed.Add({.key = key}, expected_bytes);
  for (std::size_t i = 0; i < keys.size(); ++i) {
    ASSIGN_OR_RETURN(ChunkAnswer answer, feed.Next());
    each(keys[i], std::move(answer.value));
  }
  return OkStatus();
}

Status GrpcClient::ReadChunks(const std::string& bucket, const std::vector<ChunkInfo>& chunks,
                              const EachValue& each) {
  for (const ChunkInfo& chunk : chunks) RETURN_IF_ERROR(Validate(chunk.key));
  view_.WaitUntilReady();
  ChunkFeed feed(&view_, options_, bucket);
  for (const ChunkInfo& chunk : chunks) {
    feed.Add({.key = chunk.key, .listed_crc = chunk.value_crc}, chunk.value_bytes);
  }
  for (std::size_t i = 0; i < chunks.size(); ++i) {
    ASSIGN_OR_RETURN(ChunkAnswer answer, feed.Next());
    if (!each(i, std::move(answer.value))) break;
  }
  return OkStatus();
}

std::unique_ptr<RangeStream> GrpcClient::ReadRange(const RangeQuery& query) {
  return std::make_unique<LazyRangeStream>(&calls_, options_, query);
}

std::unique_ptr<LiveStream> GrpcClient::Follow(const FollowQuery& query) {
  return std::make_unique<GrpcLiveStream>(this, &view_, &options_, query);
}

StatusOr<std::vector<NamedBucket>> GrpcClient::ListBuckets() {
  ASSIGN_OR_RETURN(const auto response, Invoke<v1::ListBucketsResponse>(
                                            &calls_, "/carillon.v1.ClusterService/ListBuckets",
                                            v1::ListBucketsRequest()));
  std::vector<NamedBucket> buckets;
  for (const v1::Bucket& bucket : response.buckets()) buckets.push_back(FromMessage(bucket));
  return buckets;
}

StatusOr<std::optional<NamedBucket>> GrpcClient::FindBucket(const std::string& name) {
  v1::ListBucketsRequest request;
  request.set_name(name);
  ASSIGN_OR_RETURN(
      const auto response,
      Invoke<v1::ListBucketsResponse>(&calls_, "/carillon.v1.ClusterService/ListBuckets", request));
  const auto found = std::ranges::find(response.buckets(), name, &v1::Bucket::name);
  if (found == response.buckets().end()) return std::nullopt;
  return FromMessage(*found);
}

// A write that follows carries the version that has the bucket, and no node takes it before it
// has that version too.
void GrpcClient::WaitForVersion(StateVersion version) {
  for (int i = 0; i < UnaryCalls::kMaxRefreshes; ++i) {
    const Router::Ring ring = view_.ring();
    if (!ring || ring->version >= version) return;
    std::promise<bool> refreshed;
    view_.Refresh("", [&refreshed](bool fetched) { refreshed.set_value(fetched); });
    if (!refreshed.get_future().get()) std::this_thread::sleep_for(RingView::kMinFetchInterval);
  }
}

StatusOr<NamedBucket> GrpcClient::CreateBucket(const std::string& name,
                                               const BucketChange& properties) {
  v1::CreateBucketRequest request;
  request.mutable_bucket()->set_name(name);
  *request.mutable_bucket()->mutable_properties() = ToMessage(properties);
  ASSIGN_OR_RETURN(
      const auto response,
      ParseAnswer<v1::CreateBucketResponse>(
          &view_, AskAndFindOwnCreation(&calls_, "/carillon.v1.ClusterService/CreateBucket",
                                        request, options_.timeout)));
  WaitForVersion(StateVersion(response.state_version()));
  return FromMessage(response.bucket());
}

StatusOr<NamedBucket> GrpcClient::SetBucket(const std::string& name, const BucketChange& change) {
  v1::SetBucketRequest request;
  request.mutable_bucket()->set_name(name);
  *request.mutable_bucket()->mutable_properties() = ToMessage(change);
  ASSIGN_OR_RETURN(
      const auto response,
      Invoke<v1::SetBucketResponse>(&calls_, "/carillon.v1.ClusterService/SetBucket", request));
  WaitForVersion(StateVersion(response.state_version()));
  return FromMessage(response.bucket());
}

}  // namespace carillon
