#pragma once

#include <functional>
#include <string>
#include <vector>

#include "feed/jobs/job_host.h"
#include "server/catalog/catalog_host.h"

// Takes the events of a deletion out of what the bucket's views, hooks, and exports have derived
// from them. These are the functions of JobHost with the same names. Threads: any that may wait for
// the cluster.
namespace carillon {

// FAILED_PRECONDITION, with the remedy: a view would keep a value of the events (ViewErasure).
Status CheckViewsInReach(BucketStore* store, const DeletionRequest& request,
                         const SearchChunks& search, const std::function<bool()>& is_stopping);
// Removes the views' hours that their followers would keep because they lack events (ViewErasure).
Status ForgetViewHours(BucketStore* store, const DeletionRequest& request,
                       const std::vector<Second>& seconds);
// Removes the views' outdated hours, and the values that the condition selects (ViewErasure).
Status EraseFromViews(BucketStore* store, const DeletionRequest& request);
// Removes the hooks' outdated results of `range`. It does not wait for their programs, which may be
// failing.
Status RemoveHookResults(BucketStore* store, const DeletionRequest& request,
                         const EpochRange& range);
StatusOr<std::vector<ExportStatus>> ExportsOf(CatalogHost* host, const std::string& bucket);

}  // namespace carillon
