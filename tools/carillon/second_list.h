#pragma once

#include <functional>

#include "client/client.h"

namespace carillon {

inline constexpr EpochRange kAllTime{.first = Epoch(0), .limit = Epoch(kMaxEpoch + 1)};

// Calls `visit` with each second that `query` lists, in order, over all pages. The first error ends
// it, of a list or of `visit`. Memory: one page.
Status ForEachSecond(Client* client, ListQuery query,
                     const std::function<Status(const Second&)>& visit);

}  // namespace carillon
