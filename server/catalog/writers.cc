#include "server/catalog/writers.h"

#include "base/model/chunk_info.h"
#include "ring/state/user_section.h"
#include "server/node/write/writer_status.h"

namespace carillon {

std::string BucketOfWriters(const v1::ListWritersRequest& request) {
  return request.bucket().empty() ? kDefaultBucket : request.bucket();
}

Status ListWriters(const CatalogCall& call, const v1::ListWritersRequest& request,
                   v1::ListWritersResponse* response) {
  const std::string bucket = BucketOfWriters(request);
  RETURN_IF_ERROR(CheckName("bucket", bucket));
  RETURN_IF_ERROR(call.require(Right::kRead, bucket));
  if (!call.list_writers) return Unimplemented("this node does not list writers");
  ASSIGN_OR_RETURN(WriterList list, call.list_writers(bucket));
  const bool sees_callers = call.May(Right::kAdmin, bucket) || call.May(Right::kRead, kEveryBucket);
  response->set_partial(list.partial);
  for (const auto& [dc, mark] : list.watermarks) {
    (*response->mutable_watermarks())[dc] = mark.value();
  }
  for (const WriterStatus& status : list.writers) {
    v1::Writer* const writer = response->add_writers();
    writer->set_writer(status.Name());
    writer->set_dc(status.dc);
    writer->set_state(status.state == WriterState::kLive ? "live" : "given_up");
    if (status.sealed > Seal::kNothing) {
      writer->set_sealed(status.sealed.value());
      writer->set_lag_seconds(list.LagOf(status.sealed));
    }
    writer->set_heard_seconds_ago(list.SecondsSince(status.heard_at));
    writer->set_shared(status.is_shared);
    writer->set_cell(status.origin.cell);
    writer->set_collector(list.collectors[status.number]);
    writer->set_replication(list.replications[status.number]);
    if (!sees_callers) continue;
    writer->set_address(status.origin.address);
    writer->set_user(status.origin.user);
  }
  return OkStatus();
}

}  // namespace carillon
