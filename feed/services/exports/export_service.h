#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/process/environment.h"
#include "feed/services/exports/exporter.h"

namespace carillon {

// Runs an Exporter on several threads, until a range is done or the user stops it. A temporary
// error is reported, and the work is retried. Any other error ends the run, unless the export is
// continuous (has no range) and has already written files.
class ExportService {
 public:
  static constexpr std::uint64_t kMaxThreads = 64;

  struct Options {
    std::optional<EpochRange> range;  // nullopt: a service, without an end
    std::uint64_t threads = 2;
    Environment* environment = nullptr;
    // Prints a line for the user. Any thread calls it.
    std::function<void(const std::string&)> warn;
    // Formats an error for the user.
    std::function<std::string(const Status&)> explain;
    // Waits until the given time. True: the user wants the run to stop. Only the caller of Run
    // calls it.
    std::function<bool(Instant)> wait_until;
  };
  // `source` and `destination` outlive it.
  ExportService(const ExportSettings& settings, Options options, ExportMember* source,
                Destination* destination);

  // Runs the export; call it once. DATA_LOSS: the requested time range is exported, but some of its
  // files are missing in the destination; the message says what to do. ABORTED: the export's
  // consumer group was removed. Other errors: as Exporter.
  Status Run();

  const ExportCounts& counts() const { return exporter_.counts(); }
  std::vector<std::string> ColumnWarnings() const { return exporter_.ColumnWarnings(); }
  // The user stopped the run before the range was done.
  bool is_cut_off() const { return is_stopped_ && options_.range.has_value(); }

 private:
  Status RunRange(const EpochRange& range);
  Status RunService();
  // Runs the threads that write the export's files, until `is_done` returns true, the user stops
  // the export, or an error ends it. It calls `is_done` once a second.
  Status RunThreads(const std::function<bool()>& is_done);
  Status Retry(const std::function<Status()>& attempt);
  void Work();
  // False: the error ends the run.
  bool Report(const Status& status);

  const ExportSettings settings_;
  const Options options_;
  ExportMember* const source_;
  Destination* const destination_;
  Exporter exporter_;
  std::atomic<bool> ending_{false};
  bool is_stopped_ = false;
  std::mutex mutex_;
  Status failure_;
  std::string last_warning_;
};

}  // namespace carillon
