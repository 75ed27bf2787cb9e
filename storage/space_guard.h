#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "base/model/disk_use.h"
#include "storage/checked_mutex.h"
#include "storage/file_system.h"

namespace carillon {

// Refuses new data before a disk is full, and keeps a ballast file that is let go when even the
// node's own upkeep (index, seals) finds no space. Comes back by itself when there is space again.
// Threads: Check, NoteWritten, and CheckIfDue have one caller at a time; the rest any.
class SpaceGuard {
 public:
  struct Rules {
    double min_free = 0;              // fraction of the disk below which new data is refused
    std::uint64_t ballast_bytes = 0;  // at most 1 % of the disk; 0: none
    std::uint64_t index_bytes = 0;    // the ballast is no smaller, but at most a tenth of the disk
  };
  // The free bytes of `directory` below which new data is refused. The space of a released ballast
  // is for upkeep, so new data waits until there is room for the ballast again.
  static std::uint64_t KeptBytes(FileSystem* files, const std::string& directory,
                                 const Rules& rules, const DiskSpace& space);

  // `files` outlives the guard.
  SpaceGuard(FileSystem* files, std::string directory, const Rules& rules);

  // Looks at the disk; puts the ballast there if it is missing and there is twice the room for it.
  // After HandleNoSpace, the disk stays full until a test file can be written.
  // UNAVAILABLE: the disk cannot be asked; full() stays as it was.
  StatusOr<DiskSpace> Check();

  // CheckIfDue calls Check once NoteWritten has counted half of the room that the last Check found.
  // So full() follows a fast writer between two periodic checks. The last write and the space that
  // its segment allocates ahead can still reach into the share `min_free`, as can other files.
  void NoteWritten(std::uint64_t bytes);
  void CheckIfDue();

  // A merge copies records before it removes their old segment. Until EndCopies, Check counts the
  // copied bytes as free, up to half of the share `min_free`. So a merge refuses no write.
  void NoteCopied(std::uint64_t bytes) { copied_bytes_ += bytes; }
  void EndCopies() { copied_bytes_ = 0; }

  // Lets the ballast go if the index would not find the space that it needs. Before it is opened.
  // False: that is still so.
  bool MakeRoomForIndex();

  // The disk ran out of space in the middle of something: refuse at once, and let the ballast go.
  void HandleNoSpace(const Status& error);
  // Frees the ballast for the node's own work.
  void ReleaseBallast();
  // Adds the cause to an error that says only "No space left on device", if inodes are lacking.
  Status Explain(const Status& error) const;

  // Bytes that may be written before the disk counts as full. Any thread. UNAVAILABLE: as Check.
  StatusOr<std::uint64_t> Room() const;

  // The bytes that ReleaseBallast would free.
  std::uint64_t Reserve(const DiskSpace& space) const;

  std::uint64_t KeptBytes(const DiskSpace& space) const {
    return KeptBytes(files_, directory_, rules_, space);
  }

  DiskShortage shortage() const { return shortage_.load(std::memory_order_relaxed); }
  bool full() const { return shortage() != DiskShortage::kNone; }
  // Why the disk is full, for people. Empty: it is not.
  std::string Cause() const;
  // Whether a full disk still has half of the share `min_free` (ChunkWrite::uses_reserve).
  bool has_reserve() const { return has_reserve_.load(std::memory_order_relaxed); }

 private:
  struct Diagnosis {
    DiskShortage shortage = DiskShortage::kNone;
    std::string cause = {};
  };

  std::uint64_t ProbeBytes(const DiskSpace& space) const;
  Status Probe(const DiskSpace& space);
  // `error`: OK, or the failure of a write.
  Diagnosis Diagnose(const DiskSpace& space, const Status& error) const;
  void Publish(Diagnosis diagnosis, const DiskSpace& space);
  void PutBallast(const DiskSpace& space);

  FileSystem* files_;
  const std::string directory_;
  const Rules rules_;
  std::atomic<DiskShortage> shortage_{DiskShortage::kNone};
  std::atomic<bool> has_reserve_{false};
  std::atomic<bool> has_failed_{false};  // a write has found no space, and no probe has since
  std::atomic<std::uint64_t> copied_bytes_{0};
  mutable CheckedMutex mutex_;
  std::string cause_ CARILLON_GUARDED_BY(mutex_);
  std::uint64_t bytes_until_check_ = 0;
};

}  // namespace carillon
