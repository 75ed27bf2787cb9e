#include "feed/jobs/unsent_chunks.h"

#include <optional>
#include <vector>

#include "base/time/event_time.h"
#include "feed/dictionaries.h"

namespace carillon {

StatusOr<bool> HaveWritersSent(JobHost* host, const std::string& bucket, const std::string& dc,
                               Epoch second) {
  if (const std::vector<std::string> absent = host->AbsentCollectors(); !absent.empty()) {
    return Unavailable(
        "the deletion waits for the unsent chunks of collector {0}: start it, and retry or drop "
        "its dead letters, or run carillon collector forget {0} if its spool is gone",
        absent.front());
  }
  ASSIGN_OR_RETURN(const std::optional<Epoch> sealed, LiveWatermarkOf(host->store(), bucket, dc));
  return !sealed || *sealed >= second;
}

std::string DescribeWriters(const std::string& dc, Epoch second) {
  return fmt::format(
      "the writers of dc {} to send their chunks up to {} (carillon seconds --writers lists them)",
      dc, TextOfTime(static_cast<std::int64_t>(second.value()) * kSecondUs));
}

}  // namespace carillon
