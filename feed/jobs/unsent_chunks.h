#pragma once

#include <string>

#include "feed/jobs/job_host.h"

namespace carillon {

// Whether the writers of `bucket` and `dc` have committed each chunk that they made before
// `second`. A deletion asks before it takes away something that such a chunk needs, because a
// collector has acknowledged the chunk's events.
//
// False: a live writer has not sealed that far. UNAVAILABLE, with the remedy: a collector is
// absent.
StatusOr<bool> HaveWritersSent(JobHost* host, const std::string& bucket, const std::string& dc,
                               Epoch second);
// Names those writers, for Job::waits_for.
std::string DescribeWriters(const std::string& dc, Epoch second);

}  // namespace carillon
