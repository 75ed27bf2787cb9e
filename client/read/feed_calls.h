#pragma once

#include <string>

#include "client/client.h"
#include "client/transport/unary_calls.h"

// Client::ListHours, ListChanges, and GetClusterId, by gRPC.
namespace carillon {

StatusOr<HoursPage> CallListHours(UnaryCalls* calls, const std::string& bucket,
                                  const EpochRange& range);
StatusOr<BucketChanges> CallListChanges(UnaryCalls* calls, const std::string& bucket,
                                        const std::string& cursor);
StatusOr<Uuid> CallGetClusterId(UnaryCalls* calls);

}  // namespace carillon
