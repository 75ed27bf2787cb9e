#include "server/catalog/take_batches.h"

#include <utility>

#include "server/access/request_trace.h"

namespace carillon {

void TakeBatchesAs(const AccessGate* gate, const Visit& visit,
                   const CatalogService::TakeBatches& take, v1::TakeBatchesRequest request,
                   std::function<void(StatusOr<v1::TakeBatchesResponse>)> done) {
  if (visit.trace != nullptr) visit.trace->SetOpenEnded();  // it waits for events
  if (!request.skip() && gate->CheckNeed(*visit.caller, Need::kReadAll, {}).ok()) {
    return take(std::move(request), std::move(done));
  }
  // The group's status names its bucket.
  v1::TakeBatchesRequest status_only;
  status_only.set_group(request.group());
  take(std::move(status_only),
       [gate, visit, take, request = std::move(request),
        done = std::move(done)](const StatusOr<v1::TakeBatchesResponse>& answer) {
         if (!answer.ok()) return done(answer.status());
         const Need need = request.skip() ? Need::kAdmin : Need::kRead;
         const Status may = gate->CheckAlso(visit, need, answer->status().bucket());
         if (!may.ok()) return done(may);
         take(request, done);
       });
}

}  // namespace carillon
