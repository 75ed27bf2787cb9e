#include "server/ingest/ingest_service.h"

#include <algorithm>
#include <utility>

#include "base/model/retry_hint.h"
#include "base/process/resource_limits.h"
#include "server/ingest/blob.h"
#include "server/ingest/ingest_job.h"
#include "server/ingest/lost_repeats.h"

namespace carillon {
namespace {

std::shared_ptr<Budget> BudgetOfPosts(std::size_t limit) {
  const Status refusal = ResourceExhausted(
      "posted events use all of their {} MiB of memory on this node", limit >> 20);
  return std::make_shared<Budget>(
      Budget::Options{.limit = limit,
                      .refusal = WithRetryHint(refusal, std::chrono::seconds(1)),
                      .small = std::size_t{1} << 20});
}

// A thread decompresses and parses a body before that memory is charged, so a small node has few.
std::size_t IngestThreads(const IngestOptions& options) {
  const std::size_t fitting = options.memory_bytes / IngestService::kMaxBodyBytes;
  return std::max<std::size_t>(1, std::min(UsableCores(), fitting));
}

}  // namespace

StatusOr<PostRequest> RequestOfWriter(WriterSecond second, PostTarget target, Bytes body,
                                      ContentCoding coding) {
  if (target.cell.empty()) target.cell = second.writer;
  RETURN_IF_ERROR(Validate(second, target));
  // A logger may send its usual Content-Encoding with an empty body.
  if (coding == ContentCoding::kIdentity || body.empty()) coding = CodingOfBlob(body);
  Seal seal = second.seal();
  return PostRequest{.target = std::move(target),
                     .coding = coding,
                     .body = std::move(body),
                     .second = std::move(second),
                     .seal = std::move(seal)};
}

IngestService::IngestService(ServerCore* core, const IngestOptions& options)
    : core_(core),
      options_(options),
      memory_(BudgetOfPosts(options.memory_bytes)),
      lost_repeats_(std::make_unique<LostRepeats>(core->node(), &core->clock())) {}

IngestService::~IngestService() {
  Stop();
}

void IngestService::Post(PostRequest request, Done done) {
  constexpr std::size_t kJobBytes = 4096;
  Lease memory(memory_);
  if (Status room = memory.Cover(kJobBytes + request.body.size()); !room.ok()) {
    return done(std::move(room));
  }
  std::shared_lock lock(stop_mutex_);
  if (is_stopped_) return done(Unavailable("the node is shutting down"));
  std::call_once(started_, [this] {
    workers_ = std::make_shared<IngestWorkers>(IngestThreads(options_), core_->node());
  });
  const auto make = request.blob || request.second ? MakeLoggerJob : MakePostJob;
  const std::shared_ptr<IngestJob> job = make({.core = core_,
                                               .lost_repeats = lost_repeats_.get(),
                                               .workers = workers_,
                                               .max_future_seconds = options_.max_future_seconds,
                                               .request = std::move(request),
                                               .memory = std::move(memory),
                                               .done = std::move(done)});
  lock.unlock();
  job->Start();
}

void IngestService::Stop() {
  {
    const std::lock_guard lock(stop_mutex_);
    is_stopped_ = true;
  }
  if (workers_ == nullptr) return;
  workers_->stopping = true;
  workers_->pool.join();
}

}  // namespace carillon
