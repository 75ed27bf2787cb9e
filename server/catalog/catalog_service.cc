#include "server/catalog/catalog_service.h"

#include <chrono>
#include <future>
#include <utility>

#include "base/random.h"
#include "ring/changes/bucket_change.h"
#include "server/access/access_gate.h"
#include "server/catalog/catalog_host.h"
#include "server/catalog/copy_reports.h"
#include "server/catalog/job_runner.h"
#include "server/catalog/jobs.h"
#include "server/query/counts/count_block.h"
#include "server/shell/node_loop.h"

namespace carillon {
namespace {

Status CatalogStopped() {
  return Unavailable("the node is shutting down");
}

}  // namespace

class CatalogService::Host final : public CatalogHost {
 public:
  explicit Host(CatalogService* service) : service_(service), parts_(service->parts_) {}

  BucketStore* store() override { return parts_.runtime.store; }
  std::shared_ptr<const ClusterState> state() const override { return parts_.node->state().state; }

  Status CreateBucket(const std::string& name, const BucketChange& properties) override {
    return Ask(
        CreateBucketInput{.request = {}, .name = name, .properties = properties, .deadline = {}});
  }

  Status SetBucket(const std::string& name, const BucketChange& change) override {
    return Ask(SetBucketInput{.request = {}, .name = name, .change = change, .deadline = {}});
  }

  Status CloseBucket(const std::string& name) override {
    return Change([name](const ClusterState& state) { return WithBucketClosed(state, name); });
  }
  Status ForgetBucket(const std::string& name) override {
    return Change([name](const ClusterState& state) { return WithoutBucket(state, name); });
  }
  Status RemoveBucket(const std::string& name) override { return RemoveBucketAndWait(this, name); }
  JobRunner* jobs() override { return &jobs_; }
  CopyReports* copies() override { return service_->copies_.get(); }

  BucketSizes CountSizes() override {
    if (!parts_.ask_sizes) return {.buckets = {}, .partial = true};
    const auto promise = std::make_shared<std::promise<BucketSizes>>();
    parts_.ask_sizes([promise](const BucketSizes& sizes) { promise->set_value(sizes); });
    BucketSizes sizes = promise->get_future().get();
    if (parts_.measure_buckets) sizes.cluster_bytes = parts_.measure_buckets();
    return sizes;
  }

  // A group is not found, or unavailable, for a moment after its creation or a failover.
  std::vector<StatusOr<v1::GroupStatus>> GroupStatuses(
      const std::vector<std::string>& names) override {
    constexpr auto kPatience = std::chrono::seconds(4);
    constexpr auto kAgainAfter = std::chrono::milliseconds(100);
    const auto deadline = store()->clock().Now() + kPatience;
    std::vector<StatusOr<v1::GroupStatus>> statuses(
        names.size(), Unavailable("the node that coordinates the group does not respond"));
    while (true) {
      std::map<std::size_t, std::future<StatusOr<v1::GroupStatus>>> answers;
      for (std::size_t i = 0; i < names.size(); ++i) {
        const StatusCode code = statuses[i].status().code();
        if (code == StatusCode::kUnavailable || code == StatusCode::kNotFound) {
          answers[i] = AskGroup(names[i]);
        }
      }
      bool are_known = true;
      for (auto& [i, answer] : answers) {
        if (answer.wait_until(deadline) == std::future_status::ready) statuses[i] = answer.get();
        are_known = are_known && statuses[i].ok();
      }
      if (are_known || store()->clock().Now() >= deadline || !Pause(kAgainAfter)) {
        return statuses;
      }
    }
  }

  StatusOr<std::set<ChunkKey>> ListStored(const std::string& bucket, std::uint64_t hour,
                                          std::function<bool(const ChunkKey&)> wants) override {
    Answer answer = AnswerTo(
        ListStoredInput{.request = {}, .bucket = bucket, .hour = hour, .wants = std::move(wants)});
    RETURN_IF_ERROR(answer.status);
    return std::get<StoredAnswer>(std::move(answer.value)).keys;
  }
  bool HasDeadLetters() override { return parts_.has_dead_letters && parts_.has_dead_letters(); }
  std::vector<std::string> AbsentCollectors() override {
    return parts_.absent_collectors ? parts_.absent_collectors() : std::vector<std::string>();
  }

  StatusOr<std::set<std::string>> ReturnBatches(const std::string& group,
                                                const std::vector<std::string>& ids) override {
    constexpr auto kPatience = std::chrono::seconds(4);
    const auto promise = std::make_shared<std::promise<StatusOr<v1::TakeBatchesResponse>>>();
    auto answer = promise->get_future();
    v1::TakeBatchesRequest request;
    request.set_group(group);
    for (const std::string& id : ids) request.add_returned(id);
    parts_.take_batches(std::move(request),
                        [promise](const StatusOr<v1::TakeBatchesResponse>& response) {
                          promise->set_value(response);
                        });
    if (answer.wait_for(kPatience) != std::future_status::ready) {
      return Unavailable("the node that coordinates the group does not respond");
    }
    ASSIGN_OR_RETURN(const v1::TakeBatchesResponse response, answer.get());
    return std::set<std::string>(response.lost().begin(), response.lost().end());
  }

  bool Pause(Duration time) override {
    const Duration more(RandomSeed() % (static_cast<std::uint64_t>(time.count()) + 1));
    return service_->calls_.Pause(time + more);
  }

 private:
  template <typename Request>
  Status Ask(Request input) {
    return AnswerTo(std::move(input)).status;
  }
  template <typename Request>
  Answer AnswerTo(Request input) {
    const auto promise = std::make_shared<std::promise<Answer>>();
    const RequestId id = parts_.node->NewRequest();
    input.request = id;
    parts_.node->Ask(id, std::move(input),
                     [promise](Answer answer) { promise->set_value(std::move(answer)); });
    return promise->get_future().get();
  }

  Status Change(std::function<StatusOr<ClusterState>(const ClusterState&)> change) {
    return Ask(RingChangeInput{
        .request = {}, .expected = {}, .change = std::move(change), .deadline = {}});
  }

  std::future<StatusOr<v1::GroupStatus>> AskGroup(const std::string& name) {
    const auto promise = std::make_shared<std::promise<StatusOr<v1::GroupStatus>>>();
    auto answer = promise->get_future();
    v1::TakeBatchesRequest request;
    request.set_group(name);
    parts_.take_batches(std::move(request),
                        [promise](const StatusOr<v1::TakeBatchesResponse>& response) {
                          if (!response.ok()) return promise->set_value(response.status());
                          promise->set_value(response->status());
                        });
    return answer;
  }

  CatalogService* const service_;
  const Parts& parts_;
  JobRunner jobs_{this, parts_.runtime, parts_.search_chunks};
};

CatalogService::CatalogService(Parts parts)
    : parts_(std::move(parts)),
      copies_(std::make_shared<CopyReports>(parts_.runtime.store)),
      host_(std::make_unique<Host>(this)),
      calls_(parts_.runtime.scheduler) {}

CatalogService::~CatalogService() {
  Stop();
}

void CatalogService::Run(CallerRef caller, Work work, std::function<void(const Status&)> done) {
  if (calls_.stopping()) return done(CatalogStopped());
  if (++waiting_ > kMaxWaiting) {
    --waiting_;
    return done(
        ResourceExhausted("too many catalog requests: {} are queued; retry later", kMaxWaiting));
  }
  auto call = [this, caller = std::move(caller), work = std::move(work), done] {
    --waiting_;
    done(calls_.stopping() ? CatalogStopped() : Call(*caller, work));
  };
  if (!calls_.Run(TaskLane::kCalls, std::move(call))) done(CatalogStopped());
}

Status CatalogService::Call(const Caller& caller, const Work& work) {
  const auto require = [&](Right right, const std::string& bucket) {
    const Need need = right == Right::kRead    ? Need::kRead
                      : right == Right::kWrite ? Need::kWrite
                                               : Need::kAdmin;
    return parts_.gate->CheckNeed(caller, need, bucket);
  };
  return work({.host = host_.get(),
               .require = require,
               .user = caller.name,
               .run_query = parts_.run_query,
               .is_cancelled = [this] { return calls_.stopping().load(); },
               .allowed_hosts = parts_.allowed_hosts,
               .post_alert = parts_.post_alert,
               .list_writers = parts_.list_writers,
               .run_tasks =
                   std::bind_front(RunInParallel, parts_.runtime.scheduler, TaskLane::kJobSlices)});
}

void CatalogService::Stop() {
  calls_.Stop();
  host_->jobs()->Stop();
}

}  // namespace carillon
