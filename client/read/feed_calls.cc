#include "client/read/feed_calls.h"

#include "carillon/v1/cluster.pb.h"
#include "carillon/v1/feed.pb.h"
#include "client/transport/messages.h"

namespace carillon {

StatusOr<HoursPage> CallListHours(UnaryCalls* calls, const std::string& bucket,
                                  const EpochRange& range) {
  HoursPage page;
  if (range.limit == Epoch(0)) return page;  // on the wire, 0 means no end
  v1::ListHoursRequest request;
  request.set_bucket(bucket);
  request.set_from(range.first.value());
  request.set_to(range.limit.value());
  ASSIGN_OR_RETURN(const auto response, Invoke<v1::ListHoursResponse>(
                                            calls, "/carillon.v1.FeedService/ListHours", request));
  for (const v1::HourToken& hour : response.hours())
    page.tokens[Epoch(hour.epoch())] = hour.token();
  if (response.next_from() != 0) page.next_from = Epoch(response.next_from());
  page.partial = response.partial();
  return page;
}

StatusOr<BucketChanges> CallListChanges(UnaryCalls* calls, const std::string& bucket,
                                        const std::string& cursor) {
  v1::ListChangesRequest request;
  request.set_bucket(bucket);
  request.set_cursor(cursor);
  ASSIGN_OR_RETURN(
      const auto response,
      Invoke<v1::ListChangesResponse>(calls, "/carillon.v1.FeedService/ListChanges", request));
  BucketChanges changes{.cursor = response.cursor(),
                        .has_gap = response.has_gap(),
                        .silent_members = response.silent_members(),
                        .is_local = response.is_local()};
  for (const v1::ChangedSeconds& range : response.changed()) {
    changes.changed.Add(EpochsFrom(range.from(), range.to()));
  }
  for (const v1::AddedChunks& second : response.added()) {
    changes.added[Epoch(second.epoch())].insert(second.key_hashes().begin(),
                                                second.key_hashes().end());
  }
  return changes;
}

StatusOr<Uuid> CallGetClusterId(UnaryCalls* calls) {
  ASSIGN_OR_RETURN(const auto response, Invoke<v1::GetClusterStateResponse>(
                                            calls, "/carillon.v1.ClusterService/GetClusterState",
                                            v1::GetClusterStateRequest()));
  return ParseUuid(response.cluster_uuid());
}

}  // namespace carillon
