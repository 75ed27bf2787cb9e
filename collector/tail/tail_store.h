#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "collector/pipeline/intake.h"
#include "collector/tail/tail_state.h"
#include "storage/file_system.h"

namespace carillon {

// The positions of a spool's files, on the disk: the file TAIL, replaced whole, and the same in
// TAIL.2, for when TAIL is damaged, or an older copy of it was put in its place.
//
// A position that is behind is no harm as long as the intake has the events behind it: their ids
// say how far the files were read. So it must be saved before the intake is trimmed, and before
// anything is read of a file that it does not know. Then each line is kept exactly once.
//
// Threads: any, at once.
class TailStore {
 public:
  // `directory` exists. Without TAIL all tails start anew. DATA_LOSS: both files are damaged.
  // Others: as FileSystem. What is not as it was left is said in the log.
  static StatusOr<std::unique_ptr<TailStore>> Open(FileSystem* files, std::string directory);

  // Before anything is read: the intake has this request.
  void Believe(const IntakeRequest& request);

  const std::string& directory() const { return directory_; }
  TailState state() const;
  // All positions, as they are now.
  void Set(TailState state);
  // What is kept. A file that is not known: changes nothing.
  void Advance(const std::vector<TailAdvance>& advances);
  // Makes what was set so far survive a crash. Cost: nothing, or two writes, each with an
  // fdatasync. Errors: as ReplaceFile.
  Status Save();
  // The result of the last Save that had something to write.
  Status save_error() const;

 private:
  TailStore(FileSystem* files, std::string directory)
      : files_(files), directory_(std::move(directory)) {}

  FileSystem* const files_;
  const std::string directory_;
  std::mutex saving_;  // before mutex_
  mutable std::mutex mutex_;
  TailState state_;
  bool saved_ = false;
  Status save_error_;
};

}  // namespace carillon
