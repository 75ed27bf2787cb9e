#include "server/ingest/ingest_job.h"

#include <algorithm>

#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include "base/process/flush_scope.h"
#include "base/process/log.h"
#include "base/process/work.h"
#include "ring/changes/bucket_change.h"
#include "ring/state/bucket_ttl.h"
#include "server/ingest/lost_repeats.h"
#include "server/ingest/node_calls.h"
#include "server/ingest/post_checks.h"
#include "server/node/node_view.h"

namespace carillon {
namespace {

// Passes on the one value of a GetChunks.
class StoredValue final : public StreamReceiver {
 public:
  explicit StoredValue(std::function<void(ChunkWrites::Result)> done) : done_(std::move(done)) {}

  void OnItem(StreamItem item) override {
    Take({.status = std::move(item.status), .value = std::move(item.value)});
  }
  void OnEnd(Status status) override {
    Take({.status = status.ok() ? Internal("the node's response contains no chunk") : status});
  }

 private:
  void Take(ChunkWrites::Result result) {
    if (done_) std::exchange(done_, nullptr)(std::move(result));
  }
  std::function<void(ChunkWrites::Result)> done_;
};

}  // namespace

IngestJob::IngestJob(Parts parts)
    : parts_(std::move(parts)),
      busy_(parts_.workers->pool.get_executor()),
      wait_until_(SystemClock().Now() + IngestService::kPatience) {}

void IngestJob::Start() {
  const Step begin = [this]() -> Status {
    if (workers().stopping) return Unavailable("the node is shutting down");
    const SharedState state = core()->node()->state();
    ASSIGN_OR_RETURN(bucket_, BucketForPost(*state, bucket_name()));
    generation_ = GenerationOfBucket(*state, bucket_name());
    return Begin(*state);
  };
  is_batched_ = workers().ShouldWait(request());
  if (is_batched_) return workers().batches.RunAtTick(Bind(begin));
  Then(begin);
}

std::function<void()> IngestJob::Bind(Step step) {
  return [self = shared_from_this(), step = std::move(step)] {
    if (Status status = step(); !status.ok()) self->Finish(self->HandleFailure(std::move(status)));
  };
}

void IngestJob::Then(Step step) {
  if (is_batched_) return workers().batches.RunSoon(Bind(std::move(step)));
  boost::asio::post(workers().pool, [run = Bind(std::move(step))] {
    ClassifyThread(WorkKind::kWrites, "ingest");
    run();
  });
}

void IngestJob::After(Duration pause, Step step) {
  const auto timer = std::make_shared<boost::asio::steady_timer>(workers().pool, pause);
  timer->async_wait([self = shared_from_this(), timer,
                     step = std::move(step)](const boost::system::error_code& /*never cancelled*/) {
    self->Then(step);
  });
}

bool IngestJob::MayWait() const {
  return !workers().stopping && SystemClock().Now() < wait_until_;
}

Status IngestJob::Unpack() {
  if (request().coding == ContentCoding::kIdentity) return OkStatus();
  thread_local BodyUnpacker unpacker;
  const Bytes packed = std::exchange(request().body, {});
  RETURN_IF_ERROR(unpacker.Unpack(request().coding, packed,
                                  {.max_bytes = IngestService::kMaxBodyBytes}, &request().body));
  return memory().Cover(request().body.size());
}

Status IngestJob::CheckGeneration() const {
  const SharedState state = core()->node()->state();
  if (GenerationOfBucket(*state, bucket_name()) == generation_) return OkStatus();
  return Unavailable("bucket {} was removed during the request", bucket_name());
}

Status IngestJob::Write(ChunkWrites::Order order, PutTurns turns, bool keeps_body) {
  RETURN_IF_ERROR(CheckFitsQuota(order.chunks, bucket_.quota_bytes_per_second));
  std::size_t bytes = 0;
  for (const ChunkToWrite& chunk : order.chunks) bytes += chunk.value.size();
  core()->metrics()->CountValueBytesIn(bytes);
  bytes += sizeof(IngestJob) + (order.chunks.size() * sizeof(ChunkToWrite));
  if (!keeps_body) {
    Bytes().swap(request().body);
    RETURN_IF_ERROR(memory().Resize(std::min(memory().size(), bytes)));
  }
  order.bucket = bucket_name();
  const std::uint64_t now = WallSeconds(core()->clock().WallNow());
  order.whole_from = EdgesOf(*core()->node()->state(), bucket_name(), now).whole;
  if (order.last.seal && !order.chunks.empty()) first_chunk_ = order.chunks.front().info.key;
  writes_.emplace(std::move(order));
  turns_ = turns;
  return SendRound();
}

Status IngestJob::SendRound() {
  RETURN_IF_ERROR(CheckGeneration());
  if (std::optional<Commit> shared = is_batched_ ? writes_->CommitToShare() : std::nullopt) {
    workers().ShareCommit(*std::move(shared), [this, self = shared_from_this()](bool is_committed) {
      Then([this, is_committed] {
        writes_->HandleShared(is_committed);
        return SendRound();
      });
    });
    return OkStatus();
  }
  std::vector<ChunkWrites::Call> calls = writes_->NextRound();
  if (calls.empty()) return HandleWritten(writes_->outcome());
  results_.assign(calls.size(), {});
  unanswered_ = calls.size();
  const FlushScope together;
  for (std::size_t i = 0; i < calls.size(); ++i) {
    Send(std::move(calls[i]), [this, self = shared_from_this(), i](ChunkWrites::Result result) {
      results_[i] = std::move(result);
      if (--unanswered_ == 0) Then([this] { return HandleRound(); });
    });
  }
  return OkStatus();
}

void IngestJob::Send(ChunkWrites::Call call, const ResultDone& done) {
  const auto* const put = std::get_if<ChunkWrites::Put>(&call);
  const std::optional<std::uint64_t> written_at = RepeatWrittenAt();
  if (put == nullptr || put->is_rival || !written_at ||
      !parts_.lost_repeats->Covers(bucket_name(), put->chunk.info.key.epoch)) {
    return SendToNode(std::move(call), done);
  }
  parts_.lost_repeats->Check(
      bucket_name(), put->chunk, *written_at,
      [this, call, done](const StatusOr<std::uint64_t>& deleted) {  // `done` keeps the job
        if (deleted.value_or(1) == 0) return SendToNode(call, done);
        done({.status = deleted.status(), .refilled_without = deleted.value_or(0)});
      });
}

void IngestJob::SendToNode(ChunkWrites::Call call, const ResultDone& done) {
  NodeLoop* const node = core()->node();
  const RequestId id = node->NewRequest();
  Input input = InputOfCall(std::move(call), bucket_name(), turns_, id);
  if (std::holds_alternative<GetChunksInput>(input)) {
    return node->Open(id, std::move(input), std::make_shared<StoredValue>(done), request().trace);
  }
  if (auto* commit = std::get_if<CommitInput>(&input)) {
    commit->origin.cell = request().target.cell;
    commit->follows_chunks = writes_->outcome().has_new_chunks;
    commit->first_chunk = first_chunk_;
  }
  node->Ask(
      id, std::move(input), [done](Answer answer) { done(ResultOfAnswer(std::move(answer))); },
      request().trace);
}

Status IngestJob::HandleRound() {
  const auto has_failed = [](const ChunkWrites::Result& one) { return !one.status.ok(); };
  bool may_wait = MayWait();
  // A node that sees too few nodes for any write refuses at once, as another node may see more.
  if (may_wait && !writes_->has_begun() && std::ranges::all_of(results_, has_failed)) {
    PlanFacts facts;
    core()->node()->Look([&](const Node& node) { facts = PlanFactsOf(node); });
    may_wait = facts.alive && facts.alive->size() >= bucket_.AcksWanted();
  }
  ASSIGN_OR_RETURN(const Duration pause, writes_->Handle(results_, may_wait));
  if (pause == Duration::zero()) return SendRound();
  After(pause, [this] { return SendRound(); });
  return OkStatus();
}

// Many senders look only at the status, which is 200 if any event is accepted.
Status IngestJob::Succeed(PostCounts counts) {
  core()->metrics()->CountAcceptedEvents(counts.accepted);
  core()->metrics()->CountRejectedEvents(counts.rejected);
  if (!counts.warnings.empty() && workers().warnings.Take(SystemClock().Now())) {
    LogWarning("bucket {}: {}", bucket_name(), counts.warnings.front());
  }
  if (counts.rejected > 0 && workers().rejections.Take(SystemClock().Now())) {
    const PostError& first = counts.errors.front();
    LogWarning("rejected {} of {} events posted to bucket {}; line {}: {}", counts.rejected,
               counts.accepted + counts.rejected, bucket_name(), first.line, first.text);
  }
  Finish(std::move(counts));
  return OkStatus();
}

void IngestJob::Finish(StatusOr<PostCounts> result) {
  parts_.memory = Lease();  // before the client can send its next request
  std::exchange(parts_.done, nullptr)(std::move(result));
  busy_.reset();
}

}  // namespace carillon
