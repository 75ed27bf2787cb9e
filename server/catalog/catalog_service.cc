#include "server/catalog/catalog_service.h"

#include <chrono>
#include <future>
#include <utility>

#include "base/random.h"
#include "ring/bucket_change.h"
#include "server/access/access_gate.h"
#include "server/catalog/catalog_host.h"
#include "server/catalog/copy_reports.h"
#include "server/catalog/job_runner.h"
#include "server/catalog/jobs.h"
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

  BucketStore* store() override { return parts_.store; }
  std::shared_ptr<const ClusterState> state() const override { return parts_.node->state().state; }

  Status CreateBucket(const std::string& name, const BucketChange& properties) override {
    return Ask(
        CreateBucketInput{.request = {}, .name = name, .properties = properties, .deadline = {}});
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

  // A group is not found, or unavailable, for a moment after its creation or a failover.
  std::vector<StatusOr<v1::GroupStatus>> GroupStatuses(
      const std::vector<std::string>& names) override {
    constexpr auto kPatience = std::chrono::seconds(4);
    constexpr auto kAgainAfter = std::chrono::milliseconds(100);
    const auto deadline = std::chrono::steady_clock::now() + kPatience;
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
      if (are_known || std::chrono::steady_clock::now() >= deadline || !Pause(kAgainAfter)) {
        return statuses;
      }
    }
  }

  bool Pause(Duration time) override {
    const Duration more(RandomSeed() % (static_cast<std::uint64_t>(time.count()) + 1));
    std::unique_lock lock(service_->mutex_);
    return !service_->changed_.wait_for(lock, time + more, [this] { return service_->stopping_; });
  }

 private:
  template <typename Request>
  Status Ask(Request input) {
    const auto promise = std::make_shared<std::promise<Status>>();
    const RequestId id = parts_.node->NewRequest();
    input.request = id;
    parts_.node->Ask(id, std::move(input),
                     [promise](const Answer& answer) { promise->set_value(answer.status); });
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
  JobRunner jobs_{this};
};

CatalogService::CatalogService(Parts parts)
    : parts_(std::move(parts)),
      copies_(std::make_shared<CopyReports>(parts_.store)),
      host_(std::make_unique<Host>(this)) {}

CatalogService::~CatalogService() {
  Stop();
}

void CatalogService::Run(CallerRef caller, Work work, std::function<void(const Status&)> done) {
  std::unique_lock lock(mutex_);
  if (stopping_ || waiting_.size() >= kMaxWaiting) {
    const Status refusal =
        stopping_ ? CatalogStopped()
                  : ResourceExhausted("too many catalog requests: {} are queued; retry later",
                                      kMaxWaiting);
    lock.unlock();
    return done(refusal);
  }
  waiting_.push_back({std::move(caller), std::move(work), std::move(done)});
  if (threads_.size() < kMaxThreads) {
    const auto thread = threads_.emplace(threads_.end());
    *thread = std::thread([this, thread] { Drain(thread); });
  }
}

// Each thread that ends joins the one that ended before it.
void CatalogService::Drain(std::list<std::thread>::iterator self) {
  std::unique_lock lock(mutex_);
  while (!waiting_.empty()) {
    {
      const Task task = std::move(waiting_.front());
      waiting_.pop_front();
      const bool is_stopping = stopping_;
      lock.unlock();
      const auto require = [&](Right right, const std::string& bucket) {
        const Need need = right == Right::kRead    ? Need::kRead
                          : right == Right::kWrite ? Need::kWrite
                                                   : Need::kAdmin;
        return parts_.gate->CheckNeed(*task.caller, need, bucket);
      };
      const auto is_cancelled = [this] {
        const std::lock_guard asking(mutex_);
        return stopping_;
      };
      task.done(is_stopping ? CatalogStopped()
                            : task.work({.host = host_.get(),
                                         .require = require,
                                         .user = task.caller->name,
                                         .run_query = parts_.run_query,
                                         .is_cancelled = is_cancelled,
                                         .allowed_hosts = parts_.allowed_hosts}));
    }
    lock.lock();
  }
  std::list<std::thread> earlier = std::exchange(ended_, {});
  ended_.splice(ended_.end(), threads_, self);
  changed_.notify_all();
  lock.unlock();
  for (std::thread& thread : earlier) thread.join();
}

void CatalogService::Stop() {
  std::unique_lock lock(mutex_);
  stopping_ = true;
  changed_.notify_all();
  changed_.wait(lock, [this] { return threads_.empty(); });
  std::list<std::thread> ended = std::exchange(ended_, {});
  lock.unlock();
  for (std::thread& thread : ended) thread.join();
  host_->jobs()->Stop();
}

}  // namespace carillon
