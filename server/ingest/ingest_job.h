#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include <boost/asio/executor_work_guard.hpp>

#include "server/ingest/ingest_service.h"
#include "server/ingest/ingest_workers.h"
#include "server/shell/server_core.h"

namespace carillon {

// One request of an IngestService. A subclass turns the body into chunks, and this class runs their
// ChunkWrites on the node. The steps run on the workers, one at a time, and keep the job alive.
class IngestJob : public std::enable_shared_from_this<IngestJob> {
 public:
  struct Parts {
    ServerCore* core = nullptr;
    LostRepeats* lost_repeats = nullptr;
    std::shared_ptr<IngestWorkers> workers;
    std::uint64_t max_future_seconds = 0;
    PostRequest request;
    Lease memory;  // covers the body
    IngestService::Done done;
  };

  explicit IngestJob(Parts parts);
  virtual ~IngestJob() = default;

  // Call once.
  void Start();

 protected:
  // Its error ends the request.
  using Step = std::function<Status()>;

  void Then(Step step);
  void After(Duration pause, Step step);
  // `done` runs on any thread.
  template <typename Request>
  void Ask(Request input, std::function<void(Answer)> done) {
    const RequestId id = core()->node()->NewRequest();
    input.request = id;
    core()->node()->Ask(id, std::move(input), std::move(done), request().trace);
  }
  bool MayWait() const;
  // Decompresses the body.
  Status Unpack();
  // UNAVAILABLE: the bucket is not the one with which the request began.
  Status CheckGeneration() const;
  // Fills in `order.bucket` and `order.whole_from`. With `keeps_body`, the body stays charged.
  Status Write(ChunkWrites::Order order, PutTurns turns, bool keeps_body = false);
  // Ends the request. Returns OK, for the step to return.
  Status Succeed(PostCounts counts);

  ServerCore* core() const { return parts_.core; }
  IngestWorkers& workers() const { return *parts_.workers; }
  std::uint64_t max_future_seconds() const { return parts_.max_future_seconds; }
  PostRequest& request() { return parts_.request; }
  const PostRequest& request() const { return parts_.request; }
  Lease& memory() { return parts_.memory; }
  const std::string& bucket_name() const { return parts_.request.target.bucket; }
  const BucketProperties& bucket() const { return bucket_; }
  StateVersion generation() const { return generation_; }

 private:
  using ResultDone = std::function<void(ChunkWrites::Result)>;

  // The first step. The bucket exists.
  virtual Status Begin(const ClusterState& state) = 0;
  // The step that follows Write.
  virtual Status HandleWritten(const ChunkWrites::Outcome& outcome) = 0;
  // Returns the error that the client gets.
  virtual Status HandleFailure(Status error) { return error; }
  // Whether a put must pass LostRepeats, and with which OldChunk::written_at.
  virtual std::optional<std::uint64_t> RepeatWrittenAt() const = 0;

  std::function<void()> Bind(Step step);
  Status SendRound();
  Status HandleRound();
  void Send(ChunkWrites::Call call, const ResultDone& done);
  void SendToNode(ChunkWrites::Call call, const ResultDone& done);
  void Finish(StatusOr<PostCounts> result);

  Parts parts_;
  boost::asio::executor_work_guard<boost::asio::thread_pool::executor_type> busy_;  // holds Stop
  const Instant wait_until_;
  bool is_batched_ = false;
  BucketProperties bucket_;
  StateVersion generation_;
  std::optional<ChunkWrites> writes_;
  std::optional<ChunkKey> first_chunk_;  // of a request with a seal
  PutTurns turns_ = PutTurns::kNever;
  std::vector<ChunkWrites::Result> results_;  // of the round; each call fills its own
  std::atomic<std::size_t> unanswered_ = 0;
};

// For POST /v1/events.
std::shared_ptr<IngestJob> MakePostJob(IngestJob::Parts parts);
// For a blob, or a writer's second.
std::shared_ptr<IngestJob> MakeLoggerJob(IngestJob::Parts parts);

}  // namespace carillon
