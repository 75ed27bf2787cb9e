#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "feed/groups/window.h"
#include "feed/jobs/job_host.h"

namespace carillon {

// Whether a deletion that starts now waits for all files of the export. It does not if the export
// is stopped, or has files of the deletion's range that it does not follow.
StatusOr<bool> IsAwaited(BucketStore* store, const ExportStatus& status,
                         const DeletionRequest& request);

// Waits until the running exports have taken a deletion's events out of their files.
//
// It reads the records of their time windows, and so waits for no other work of an export. A window
// is done when no file has a removed chunk, or is being rewritten. Where the cluster has lost or
// hides events, only the export can find the deleted ones, so it is asked for a check of the window
// (GroupWindow::IsCheckDue).
//
// Threads: one caller at a time. Cost, with a running export: a list of the range. Memory: the keys
// of its removed chunks.
class ExportWait {
 public:
  // `host` outlives it.
  ExportWait(JobHost* host, DeletionRequest request);

  // Call it when the deletion starts. An export that runs now is awaited even if it stops.
  void NoteRunning();
  // Call it when the events are deleted, and until it returns true, also after an error.
  // UNAVAILABLE, with the remedy: an export fails or has stopped.
  StatusOr<bool> Step();
  // For whom the last Step has waited. Empty: for nobody.
  const std::string& waits_for() const { return waits_for_; }

 private:
  enum class Check : std::uint8_t { kNeedless, kNeeded, kRequested };
  struct Window {
    std::vector<ChunkKey> removed;
    Check check = Check::kNeedless;
  };
  using Windows = std::map<std::uint64_t, Window>;  // by their first second

  StatusOr<Windows> FindWindows(const Group& group);
  bool IsDone(const Group& group, const GroupWindow& record, Window* window) const;
  // Erases those of the first `windows` that are done. False: none is.
  StatusOr<bool> Poll(const Group& group, Windows* windows);

  JobHost* const host_;
  BucketStore* const store_;
  const DeletionRequest request_;
  std::set<std::string> were_running_;
  std::optional<std::vector<ChunkKey>> removed_;  // nullopt: not listed yet
  // The windows that are left, by the name and generation of the export's group.
  std::map<std::pair<std::string, std::uint64_t>, Windows> left_;
  std::string waits_for_;
};

}  // namespace carillon
