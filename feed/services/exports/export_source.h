#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/model/chunk_key.h"
#include "base/status.h"

namespace carillon {

// A batch of a group that makes files (Group::files): the chunks of a file, or a manifest.
struct ExportBatch {
  std::string id;  // a BatchId
  EpochRange window;
  bool late = false;
  // Of a manifest: the results of the window's files, and the result with which it is done.
  std::vector<std::string> results = {};
  std::string digest = {};  // empty: it is a file
};

// The cluster as an export sees it: one member of the export's consumer group. Errors are those of
// the RPCs. Threads: any, at once.
class ExportSource {
 public:
  virtual ~ExportSource() = default;

  // Waits a moment for a batch. Each batch goes back with Finish or GiveBack.
  virtual StatusOr<std::optional<ExportBatch>> Next() = 0;
  // Calls `each` with the events of every chunk of a file, by time, until it fails. Counts the
  // chunks that are left out as damaged.
  virtual Status Read(const ExportBatch& batch,
                      const std::function<Status(const ChunkKey&, Bytes)>& each,
                      std::uint64_t* damaged) = 0;
  // Another member may have the batch by now, so nothing must be written for it.
  virtual bool IsLost(const ExportBatch& batch) const = 0;
  // ABORTED: the batch has changed, or another member has it.
  virtual Status Finish(const ExportBatch& batch, std::string result) = 0;
  virtual void GiveBack(const ExportBatch& batch) = 0;
  // Shown with the group; empty: nothing is wrong.
  virtual void SetTrouble(const std::string& text) = 0;

  // Asks the group to compare `range` with what it has written.
  virtual Status RequestRange(const EpochRange& range) = 0;
  // Whether the files and manifests of all requested ranges are done. NOT_FOUND: the group was
  // removed.
  virtual StatusOr<bool> AreRangesDone() = 0;
  // A service has written every window before this second.
  virtual StatusOr<Epoch> WrittenUntil() = 0;
  // Whether the group remembers a finished file of a window that begins in `starts`.
  // PERMISSION_DENIED: the user may not read the records of groups.
  virtual StatusOr<bool> HasWritten(const EpochRange& starts) = 0;
  virtual StatusOr<bool> HasGroup(const std::string& name) = 0;
  // Calls `visit` with each second of `range` that has events of the group's types, by time.
  virtual Status ForEachEpoch(const EpochRange& range, const std::function<void(Epoch)>& visit) = 0;
};

}  // namespace carillon
