#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "base/status.h"
#include "server/node/write/writer_status.h"

// A node's report on the writers of one bucket (MemberReports::kWriters). No node knows all: a seal
// reaches only the replicas of its second, and only its coordinator sees the sender. Pure.
namespace carillon {

// Encodes `writers`, as many as fit `max_bytes`. Those with the oldest seals come first.
std::string EncodeWriters(std::vector<WriterStatus> writers, std::size_t max_bytes);

// Completes `own`, the writers that this node knows after a list, with the nodes' `reports`. A
// report that is missing or malformed adds nothing. The result has the live writers, the slowest
// first, and then those that were given up, the latest first.
std::vector<WriterStatus> MergeWriters(std::vector<WriterStatus> own,
                                       const std::vector<StatusOr<std::string>>& reports);

}  // namespace carillon
