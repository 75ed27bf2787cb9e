#include "server/api/put_batch.h"

#include <atomic>
#include <mutex>
#include <utility>

#include "base/checksum.h"
#include "base/model/error_reason.h"
#include "base/process/failure_watch.h"
#include "base/process/flush_scope.h"
#include "server/api/codec.h"

namespace carillon {
namespace {

v1::PutChunksResponse RefusalOf(int chunks, std::uint64_t number) {
  v1::PutChunksResponse response;
  response.set_number(number);
  const Status why =
      InvalidArgument("the batch has {} chunks; expected 1 to {}", chunks, kMaxBatchChunks);
  auto* refused = response.add_chunks();
  refused->set_code(static_cast<std::uint32_t>(why.code()));
  refused->set_message(std::string(Message(why)));
  return response;
}

PutChunkInput PutInputOf(RequestId id, const v1::PutChunksRequest& request, v1::ChunkToPut* chunk) {
  PutChunkInput input;
  input.request = id;
  input.route = {.version = StateVersion(request.state_version()),
                 .partition = PartitionId(static_cast<std::uint16_t>(chunk->partition()))};
  input.bucket = request.bucket();
  input.key = std::move(*chunk->mutable_key());
  input.value_crc = chunk->value_crc32c();
  input.computed_crc = Crc32c(chunk->value());
  input.value = Rope(SharedBytes(std::move(*chunk->mutable_value())));
  return input;
}

StatusOr<Commit> CommitOf(const v1::CommitSecondRequest& request, const std::string& bucket) {
  if (request.bucket() != bucket || request.has_seal() || request.removed_size() > 0) {
    return InvalidArgument(
        "a commit in a batch must name the batch's bucket, and cannot seal seconds or remove "
        "chunks");
  }
  return carillon::FromProto(request);
}

// A batch under way. Each answer fills in its own part of the response.
class RunningBatch : public std::enable_shared_from_this<RunningBatch> {
 public:
  // `worst`: the error of a part, preferably a failure of the server; OK: all are stored.
  using Done = std::function<void(v1::PutChunksResponse, const Status& worst)>;

  RunningBatch(NodeLoop* node, v1::PutChunksRequest request, NodeLoop::TraceRef trace, Done done)
      : node_(node),
        request_(std::move(request)),
        trace_(std::move(trace)),
        done_(std::move(done)) {
    response_.set_number(request_.number());
    for (int i = 0; i < request_.chunks_size(); ++i) response_.add_chunks();
    for (int i = 0; i < request_.commits_size(); ++i) response_.add_commits();
  }

  void PutAll() {
    const FlushScope together;
    const RequestId first = Expect(request_.chunks_size());
    for (int i = 0; i < request_.chunks_size(); ++i) {
      const RequestId id(first.value() + static_cast<std::uint64_t>(i));
      Ask(id, PutInputOf(id, request_, request_.mutable_chunks(i)), response_.mutable_chunks(i),
          &RunningBatch::CommitAll);
    }
    EndOne(&RunningBatch::CommitAll);
  }

 private:
  using Next = void (RunningBatch::*)();

  void CommitAll() {
    const FlushScope together;
    const RequestId first = Expect(request_.commits_size());
    for (int i = 0; i < request_.commits_size(); ++i) {
      const RequestId id(first.value() + static_cast<std::uint64_t>(i));
      StatusOr<Commit> commit = CommitOf(request_.commits(i), request_.bucket());
      if (!commit.ok()) {
        Take({.status = commit.status()}, response_.mutable_commits(i), &RunningBatch::Finish);
        continue;
      }
      const Route route = carillon::FromProto(request_.commits(i).route());
      Ask(id, CommitInput{.request = id, .route = route, .commit = *std::move(commit)},
          response_.mutable_commits(i), &RunningBatch::Finish);
    }
    EndOne(&RunningBatch::Finish);
  }

  void Finish() {
    response_.set_state_version(version_);
    done_(std::move(response_), worst_);
  }

  // Of so many answers, and the caller's own EndOne. Returns the first of their ids.
  RequestId Expect(int answers) {
    unanswered_ = answers + 1;
    return node_->NewRequests(static_cast<std::uint64_t>(answers));
  }
  void EndOne(Next next) {
    if (--unanswered_ == 0) (this->*next)();
  }

  void Ask(RequestId id, Input input, v1::ChunkPut* outcome, Next next) {
    node_->Ask(
        id, std::move(input),
        [self = shared_from_this(), outcome, next](const Answer& answer) {
          self->Take(answer, outcome, next);
        },
        trace_);
  }

  void Take(const Answer& answer, v1::ChunkPut* outcome, Next next) {
    outcome->set_code(static_cast<std::uint32_t>(answer.status.code()));
    if (!answer.status.ok()) {
      outcome->set_message(std::string(Message(answer.status)));
      outcome->set_reason(std::string(ErrorReasonOf(answer.status)));
      const std::lock_guard lock(mutex_);
      if (!IsServerFailure(worst_)) worst_ = answer.status;
    }
    if (const auto* written = std::get_if<WriteAnswer>(&answer.value)) {
      ToProto(written->cost, outcome->mutable_cost());
      outcome->set_already_stored(written->already_stored);
      version_ = answer.version.value();
    }
    EndOne(next);
  }

  NodeLoop* const node_;
  v1::PutChunksRequest request_;
  const NodeLoop::TraceRef trace_;
  const Done done_;
  v1::PutChunksResponse response_;
  std::mutex mutex_;  // guards worst_ while parts are unanswered
  Status worst_;
  std::atomic<int> unanswered_ = 0;
  std::atomic<std::uint64_t> version_ = 0;
};

}  // namespace

void PutBatch(NodeLoop* node, Metrics* metrics, const char* api, v1::PutChunksRequest request,
              const NodeLoop::TraceRef& trace, std::function<void(v1::PutChunksResponse)> done) {
  const int size = request.chunks_size() + request.commits_size();
  if (size == 0 || size > kMaxBatchChunks) return done(RefusalOf(size, request.number()));
  for (const auto& chunk : request.chunks()) metrics->CountValueBytesIn(chunk.value().size());
  auto finish = [metrics, api, bucket = request.bucket(), began = SystemClock().Now(),
                 done = std::move(done)](v1::PutChunksResponse response, const Status& worst) {
    metrics->ObserveBatch({api, "PutChunks", bucket, SystemClock().Now() - began}, worst);
    done(std::move(response));
  };
  std::make_shared<RunningBatch>(node, std::move(request), trace, std::move(finish))->PutAll();
}

}  // namespace carillon
