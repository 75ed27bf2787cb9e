#include "server/query/query_service.h"

#include <algorithm>

#include "base/model/expired_entries.h"
#include "base/model/problem_table.h"
#include "base/process/process_tuning.h"
#include "base/process/resource_limits.h"
#include "base/reason.h"
#include "base/text/units.h"
#include "base/time/event_time.h"
#include "feed/documents.h"
#include "query/parser/estimate_advice.h"
#include "query/plan/source_codec.h"
#include "query/result/result_memory.h"
#include "query/result/too_large.h"
#include "query/stages/stages.h"
#include "ring/state/bucket_ttl.h"
#include "server/local/node_runtime.h"
#include "server/query/columns/column_keeper.h"
#include "server/query/counts/count_keeper.h"
#include "server/query/run/complete_to.h"
#include "server/query/run/query_run.h"
#include "server/query/run/staged_run.h"
#include "server/query/run/table_names.h"
#include "server/query/views/view_checker.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxReplyBytes = std::size_t{512} << 20;
constexpr std::size_t kMaxPartialBytes = std::size_t{240} << 20;  // a connection queues 256 MiB
constexpr std::size_t kMaxScanThreads = 32;
constexpr std::size_t kPlacesOfAlerts = 8;  // beyond max_queries, which clients can fill

std::size_t ThreadsOf(const QueryOptions& options) {
  if (options.scan_threads != 0) return options.scan_threads;
  return std::min(UsableCores(), kMaxScanThreads);
}

// Answers a query whose groups were too many, in parts; otherwise returns `refusal`.
StatusOr<QueryAnswer> AnswerInParts(const NodeContext& parts, const QueryRequest& request,
                                    const CancelFlag& cancelled,
                                    const QueryService::Progress& progress, const Status& refusal) {
  const auto query = sql::ParseSql(
      request.sql,
      {.now_us = request.NowMicros(parts.clock->WallNow()), .parameters = request.parameters});
  if (!query.ok() || !sql::MayFitInParts(**query)) return refusal;
  StatusOr<QueryAnswer> answer = AnswerInStages(parts, request, cancelled, progress);
  const StatusCode code = answer.status().code();
  if (code == StatusCode::kInvalidArgument || code == StatusCode::kFailedPrecondition)
    return refusal;
  return answer;
}

// Returns whether the requester of a share has cancelled it, or is gone. Threads: any, at once.
std::function<bool()> WatchRequester(CancelFlag cancelled, std::function<bool()> keep_alive) {
  static constexpr auto kKeepAliveEvery = std::chrono::seconds(1);
  const auto next = std::make_shared<std::atomic<Instant>>(SystemClock().Now() + kKeepAliveEvery);
  return [cancelled = std::move(cancelled), keep_alive = std::move(keep_alive), next] {
    const Instant now = SystemClock().Now();
    Instant due = next->load();
    const bool is_due = now >= due && next->compare_exchange_strong(due, now + kKeepAliveEvery);
    if (is_due && keep_alive && !keep_alive()) *cancelled = true;
    return cancelled->load();
  };
}

// The allocator keeps freed memory in the heap of each thread, where other threads cannot use it.
void DeleteQueryBudget(Budget* budget) {
  constexpr std::size_t kTrimAboveBytes = 32 << 20;
  if (budget->peak() >= kTrimAboveBytes) ReleaseFreeMemory();
  delete budget;
}

}  // namespace

sql::Limits LimitsOfQuery(const sql::Limits& of_node, std::function<bool()> is_cancelled) {
  sql::Limits limits = of_node;
  limits.poll = [is_cancelled = std::move(is_cancelled)] {
    ComputeTurns::Yield();
    return is_cancelled() ? Cancelled("the query was cancelled") : OkStatus();
  };
  if (of_node.budget == nullptr) return limits;
  const std::size_t max_bytes = of_node.budget->limit() / 4 * 3;
  limits.budget = std::shared_ptr<Budget>(
      new Budget({.limit = max_bytes,
                  .refusal = sql::WithAdvice(
                      sql::QueryTooLarge("the query needs more than {} MiB of memory on one node",
                                         max_bytes >> 20),
                      "narrow it with WHERE or LIMIT, or group more coarsely"),
                  .parent = of_node.budget}),
      DeleteQueryBudget);
  return limits;
}

QueryService::QueryService(NodeLoop* node, const Store* store, NodeRuntime* runtime,
                           const NodeId& self, const QueryOptions& options)
    : options_(options),
      columns_(std::make_unique<ColumnFiles>(MachineFileSystem(), options.column_directories,
                                             options.column_cache_bytes)),
      computer_(&runtime->store, store, options.column_percent == 0 ? nullptr : columns_.get(),
                ThreadsOf(options), options.cache_bytes / 3 * 2),
      links_({.max_reply_bytes = kMaxReplyBytes, .security = options.security}),
      views_(std::make_unique<DefinitionCache>(&runtime->store, kViewsBucket)),
      tokens_(std::make_unique<HourTokenCache>(&runtime->store, &runtime->feed)),
      view_checker_(std::make_unique<ViewChecker>(&runtime->store, tokens_.get())),
      counts_(std::make_unique<CountIndex>(
          &runtime->store, &runtime->feed, tokens_.get(),
          [node, runtime](const std::string& bucket) {
            const SharedState state = node->state();
            return SecondsWithExpiredEntries(RecordedTtlPast(*state, bucket).changes,
                                             runtime->store.NowSeconds());
          },
          options.count_cache_bytes)),
      days_(options.cache_bytes / 3),
      recent_types_(std::make_unique<RecentTypes>()),
      parts_({.node = node,
              .store = &runtime->store,
              .computer = &computer_,
              .links = &links_,
              .views = views_.get(),
              .feed = &runtime->feed,
              .scheduler = &runtime->scheduler,
              .tokens = tokens_.get(),
              .view_checker = view_checker_.get(),
              .counts = counts_.get(),
              .days = &days_,
              .recent_types = recent_types_.get(),
              .self = self,
              .clock = &runtime->store.clock(),
              .limits = options.limits}),
      column_keeper_(std::make_unique<ColumnKeeper>(
          parts_, store, columns_.get(),
          ColumnKeeper::Options{.percent = options.column_percent,
                                .disk_limit = options.disk_limit,
                                .threads = std::min(options.column_threads, ThreadsOf(options))})),
      count_keeper_(std::make_unique<CountKeeper>(
          parts_, store,
          options.column_directories.empty() ? "" : options.column_directories.front())) {}

QueryService::~QueryService() {
  Stop();
}

CancelFlag QueryService::Ask(QueryRequest request, Progress progress, Done done) {
  const auto cancelled = std::make_shared<std::atomic<bool>>(false);
  std::unique_lock lock(mutex_);
  const std::size_t places =
      options_.max_queries + (KindOfThread() == WorkKind::kFollowers ? kPlacesOfAlerts : 0);
  if (stopping_ || running_ + waiting_.size() >= places) {
    const Status refusal =
        stopping_
            ? Unavailable("the node is shutting down")
            : ResourceExhausted("too many queries: {} running; retry later", options_.max_queries);
    lock.unlock();
    done(refusal);
    return cancelled;
  }
  waiting_.push_back({.request = std::move(request),
                      .cancelled = cancelled,
                      .progress = std::move(progress),
                      .done = std::move(done)});
  // Threads start on demand, because most nodes get few queries.
  if (running_ + waiting_.size() > threads_.size()) {
    threads_.push_back(StartThread(WorkKind::kQueries, "query", [this] { Loop(); }));
  }
  wake_.notify_one();
  return cancelled;
}

// Whether other queries hold so much memory that a second attempt would only add to the overload.
bool QueryService::IsFull() const {
  const std::lock_guard lock(mutex_);
  const bool has_others = running_ > 1 || !shares_.empty();
  return has_others && options_.limits.budget != nullptr && options_.limits.budget->is_short();
}

StatusOr<QueryAnswer> QueryService::Answer(const Waiting& query) const {
  TableNames names(&parts_, &query.request, query.cancelled);
  QueryRequest request = query.request;
  request.find_types = [&names](const sql::TableName& from) { return names.FindTypes(from); };
  RETURN_IF_ERROR(BindCompleteTo(parts_, &request));
  StatusOr<QueryAnswer> answer =
      QueryRun(parts_, request, query.cancelled, query.progress).Answer();
  // The replies of the nodes count in the memory of all queries.
  const bool lacks_memory = HasReason(answer.status(), ErrorReason::kQueryTooLarge) ||
                            (answer.status().code() == StatusCode::kResourceExhausted && !IsFull());
  if (sql::NeedsStages(answer.status())) {
    answer = AnswerInStages(parts_, request, query.cancelled, query.progress);
  } else if (lacks_memory && !query.cancelled->load()) {
    answer = AnswerInParts(parts_, request, query.cancelled, query.progress, answer.status());
  }
  if (!answer.ok()) {
    return sql::WithAdviceToEstimate(names.WithNearestType(answer.status()), request.sql);
  }
  names.AddTo(&*answer);
  RETURN_IF_ERROR(sql::CheckAnswerSize(answer->result, options_.limits));
  for (std::string& warning : sql::WarningsOf(answer->result)) {
    answer->warnings.push_back(std::move(warning));
  }
  answer->estimated_columns = answer->result.estimated;
  return answer;
}

void QueryService::Loop() {
  std::unique_lock lock(mutex_);
  while (true) {
    wake_.wait(lock, [this] { return stopping_ || !waiting_.empty(); });
    if (stopping_) return;
    Waiting next = std::move(waiting_.front());
    waiting_.pop_front();
    ++running_;
    running_flags_.push_back(next.cancelled);
    lock.unlock();
    next.done(Answer(next));
    const CancelFlag ended = std::exchange(next, {}).cancelled;  // frees the rest without the lock
    lock.lock();
    --running_;
    std::erase(running_flags_, ended);
  }
}

void QueryService::Compute(const SharedBytes& request, std::function<bool()> keep_alive,
                           std::function<void(StatusOr<Rope>)> done) {
  const StatusOr<ComputeRequest> decoded = DecodeComputeRequest(request.view());
  if (!decoded.ok()) return done(decoded.status());
  std::string_view text = decoded->sql;
  const std::uint8_t version = TakeVersionBytes(&text);
  if (version != kSqlVersion)
    return done(FailedPrecondition("the query needs the SQL of version 0.{}", version));
  auto query = sql::ReadSharedSource(
      text, {.now_us = decoded->now_us, .parameters = decoded->parameters, .was_accepted = true});
  if (!query.ok()) return done(query.status());
  // SQL that names an event type lacks the filter that the name stands for.
  if (sql::SourceOf(**query).bucket != decoded->bucket) {
    return done(
        FailedPrecondition("the SQL that the coordinating node sent selects FROM an event type "
                           "instead of its bucket"));
  }
  const auto cancelled = std::make_shared<std::atomic<bool>>(false);
  std::unique_lock lock(mutex_);
  const auto share = shares_.emplace(ComputeIdOf(request.view()), cancelled);
  lock.unlock();
  sql::Limits limits =
      LimitsOfQuery(options_.limits, WatchRequester(cancelled, std::move(keep_alive)));
  if (sql::IsEncodedSource(text) || sql::SourceOf(**query).groups) {
    limits = sql::IntermediateLimits(std::move(limits));
  }
  const auto reply = [this, share, done = std::move(done)](StatusOr<Computed> computed) {
    {
      const std::lock_guard ended(mutex_);
      shares_.erase(share);
    }
    if (!computed.ok()) return done(computed.status());
    ComputeReply result{.partial = computed->partial->Encode(),
                        .counts = computed->counts,
                        .missing = std::move(computed->missing),
                        .hours = std::move(computed->hours)};
    computed->partial.reset();
    if (result.partial.size() > kMaxPartialBytes) {  // the requester then reads the chunks itself
      return done(FailedPrecondition("the partial result is too large to send"));
    }
    // Not the query's own budget: its end takes a while, and would come on a thread that serves.
    StatusOr<SharedBytes> bytes = Charge(options_.limits.budget, SharedBytes(Encode(result)));
    if (!bytes.ok()) return done(bytes.status());
    done(Rope(*std::move(bytes)));
  };
  computer_.Start({.query = *std::move(query),
                   .bucket = decoded->bucket,
                   .chunks = decoded->chunks,
                   .now_us = decoded->now_us,
                   .limits = limits,
                   .hours = decoded->hours,
                   .share = decoded->share,
                   .spans = decoded->spans},
                  reply);
}

Bytes QueryService::CancelCompute(ByteSpan id) {
  const bool waits = computer_.WaitsForDisk();
  const std::lock_guard lock(mutex_);
  const auto [first, limit] = shares_.equal_range(id);
  for (auto share = first; share != limit; ++share) *share->second = true;
  return waits ? Bytes(kWaitsForDiskReply) : Bytes();
}

void QueryService::StartBackgroundWork() {
  count_keeper_->Start();
  if (options_.column_percent == 0) {
    for (const auto& [hour, size] : columns_->List()) columns_->Remove(hour);
    return;
  }
  column_keeper_->Start();
}

std::uint64_t QueryService::ColumnLagSeconds() const {
  return column_keeper_->LagSeconds();
}

ClusterProblems QueryService::ColumnProblems(const std::string& node) const {
  constexpr std::uint64_t kMaxLagSeconds = kHourSeconds;
  ClusterProblems problems;
  if (const std::uint64_t lag = ColumnLagSeconds(); lag > kMaxLagSeconds) {
    problems.push_back(
        {.kind = KnownKind("columns_behind"),
         .node = node,
         .text = fmt::format("the column files of {} are {} behind, so queries are slower", node,
                             FormatSeconds(static_cast<double>(lag))),
         .next = "carillon top"});
  }
  if (const std::size_t hours = column_keeper_->hours_without_room(); hours > 0) {
    problems.push_back(
        {.kind = KnownKind("columns_lack_room"),
         .node = node,
         .text = fmt::format("{} has no room for the column files of {}, so queries of old events "
                             "are slower: add disk space, or check columns_percent",
                             node, Counted(hours, "hour")),
         .next = "carillon bucket list"});
  }
  return problems;
}

std::uint64_t QueryService::column_bytes() const {
  return columns_->TotalBytes();
}

void QueryService::Stop() {
  column_keeper_->Stop();
  count_keeper_->Stop();
  std::deque<Waiting> left;
  std::vector<std::thread> threads;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    left.swap(waiting_);
    threads.swap(threads_);
    for (const CancelFlag& flag : running_flags_) *flag = true;
    wake_.notify_all();
  }
  links_.Stop();
  computer_.Stop();
  for (std::thread& thread : threads) thread.join();
  for (const Waiting& one : left) one.done(Unavailable("the node is shutting down"));
}

}  // namespace carillon
