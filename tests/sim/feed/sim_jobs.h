#pragma once

#include <memory>
#include <string>
#include <vector>

#include "server/catalog/job_runner.h"
#include "server/query/counts/count_block.h"
#include "tests/sim/cluster/cluster_shared.h"

namespace carillon {

// The shipped JobRunner of a simulated node. It runs deletions. The cluster must have kJobsBucket,
// because this host changes no bucket.
class SimJobs final : public CatalogHost {
 public:
  // `shared` and all of `runtime` outlive it.
  SimJobs(ClusterShared* shared, const Runtime& runtime)
      : shared_(shared), store_(runtime.store), runner_(this, runtime) {}

  JobRunner* jobs() override { return &runner_; }
  BucketStore* store() override { return store_; }
  // The newest state, as for SimStore::FindBucket.
  std::shared_ptr<const ClusterState> state() const override {
    return shared_->ring.newest().state;
  }

  Status CreateBucket(const std::string&, const BucketChange&) override { return Refuse(); }
  Status SetBucket(const std::string&, const BucketChange&) override { return Refuse(); }
  Status CloseBucket(const std::string&) override { return Refuse(); }
  Status ForgetBucket(const std::string&) override { return Refuse(); }
  Status RemoveBucket(const std::string&) override { return Refuse(); }

  // A JobRunner calls none of these.
  CopyReports* copies() override { return nullptr; }
  BucketSizes CountSizes() override { return {}; }
  std::vector<StatusOr<v1::GroupStatus>> GroupStatuses(const std::vector<std::string>&) override {
    return {};
  }
  bool Pause(Duration) override { return false; }

 private:
  static Status Refuse() { return Unimplemented("the simulator's jobs change no bucket"); }

  ClusterShared* const shared_;
  BucketStore* const store_;
  JobRunner runner_;
};

}  // namespace carillon
