#include "server/query/query_service.h"

#include <algorithm>

#include "feed/documents.h"
#include "server/query/column_keeper.h"
#include "server/query/query_run.h"
#include "server/query/view_checker.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxReplyBytes = std::size_t{512} << 20;
constexpr std::size_t kMaxScanThreads = 32;

std::size_t ThreadsOf(const QueryOptions& options) {
  if (options.scan_threads != 0) return options.scan_threads;
  return std::clamp<std::size_t>(std::thread::hardware_concurrency(), 1, kMaxScanThreads);
}

}  // namespace

QueryService::QueryService(NodeLoop* node, const Store* store, const Clock* clock,
                           const NodeId& self, const QueryOptions& options)
    : options_(options),
      store_(store),
      buckets_(node, clock),
      columns_(std::make_unique<ColumnFiles>(MachineFileSystem(), options.column_directories)),
      computer_(&buckets_, store, options.column_percent == 0 ? nullptr : columns_.get(),
                ThreadsOf(options), options.limits),
      links_({.max_reply_bytes = kMaxReplyBytes, .security = options.security}),
      views_(std::make_unique<DefinitionCache>(&buckets_, kViewsBucket)),
      feed_(std::make_unique<SharedFeed>(&buckets_)),
      view_checker_(std::make_unique<ViewChecker>(&buckets_, feed_.get())),
      parts_({.node = node,
              .store = &buckets_,
              .computer = &computer_,
              .links = &links_,
              .views = views_.get(),
              .feed = feed_.get(),
              .view_checker = view_checker_.get(),
              .days = &days_,
              .self = self,
              .clock = clock,
              .limits = options.limits}) {}

QueryService::~QueryService() {
  Stop();
}

CancelFlag QueryService::Ask(QueryRequest order, Progress progress, Done done) {
  const auto cancelled = std::make_shared<std::atomic<bool>>(false);
  std::unique_lock lock(mutex_);
  if (stopping_ || waiting_.size() >= options_.max_queries) {
    const Status refusal =
        stopping_ ? Unavailable("the node is shutting down")
                  : ResourceExhausted("too many queries: {0} running, {0} queued; retry later",
                                      options_.max_queries);
    lock.unlock();
    done(refusal);
    return cancelled;
  }
  waiting_.push_back({.order = std::move(order),
                      .cancelled = cancelled,
                      .progress = std::move(progress),
                      .done = std::move(done)});
  // Threads are made when they are first needed: most nodes are asked little.
  if (running_ + waiting_.size() > threads_.size() && threads_.size() < options_.max_queries) {
    threads_.emplace_back([this] { Loop(); });
  }
  wake_.notify_one();
  return cancelled;
}

void QueryService::Loop() {
  std::unique_lock lock(mutex_);
  while (true) {
    wake_.wait(lock, [this] { return stopping_ || !waiting_.empty(); });
    if (stopping_) return;
    const Waiting next = std::move(waiting_.front());
    waiting_.pop_front();
    ++running_;
    under_way_.push_back(next.cancelled);
    lock.unlock();
    QueryRun run(parts_, next.order, next.cancelled, next.progress);
    next.done(run.Answer());
    lock.lock();
    --running_;
    std::erase(under_way_, next.cancelled);
  }
}

void QueryService::Compute(const SharedBytes& order, std::function<void(StatusOr<Rope>)> done) {
  const StatusOr<ComputeRequest> decoded = DecodeComputeRequest(order.view());
  if (!decoded.ok()) return done(decoded.status());
  auto query = sql::ParseSql(decoded->sql, {decoded->now_us, decoded->parameters});
  if (!query.ok()) return done(query.status());
  computer_.Start({.query = *std::move(query),
                   .bucket = decoded->bucket,
                   .chunks = decoded->chunks,
                   .now_us = decoded->now_us,
                   .cancelled = std::make_shared<std::atomic<bool>>(false)},
                  [done = std::move(done)](StatusOr<Computed> computed) {
                    if (!computed.ok()) return done(computed.status());
                    done(Rope(Encode(ComputeReply{.partial = computed->partial->Encode(),
                                                  .counts = computed->counts,
                                                  .missing = std::move(computed->missing)})));
                  });
}

void QueryService::KeepColumns() {
  if (options_.column_percent == 0) {
    for (const auto& [hour, size] : columns_->List()) columns_->Remove(hour);
    return;
  }
  column_keeper_ = std::make_unique<ColumnKeeper>(
      parts_, store_, columns_.get(),
      ColumnKeeper::Options{.percent = options_.column_percent, .min_free = options_.min_free});
}

std::uint64_t QueryService::column_bytes() const {
  std::uint64_t bytes = 0;
  for (const auto& [hour, size] : columns_->List()) bytes += size;
  return bytes;
}

void QueryService::Stop() {
  if (column_keeper_) column_keeper_->Stop();
  std::deque<Waiting> left;
  std::vector<std::thread> threads;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    left.swap(waiting_);
    threads.swap(threads_);
    for (const CancelFlag& flag : under_way_) *flag = true;
    wake_.notify_all();
  }
  links_.Stop();
  computer_.Stop();
  for (std::thread& thread : threads) thread.join();
  for (const Waiting& one : left) one.done(Unavailable("the node is shutting down"));
}

}  // namespace carillon
