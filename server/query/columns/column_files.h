#pragma once

#include <atomic>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/time/clock.h"
#include "server/node/protocol/input.h"
#include "server/query/columns/hour_columns.h"
#include "server/query/columns/used_fields.h"
#include "storage/file_system.h"
#include "storage/space_guard.h"

namespace carillon {

// The column files of a node, in a subdirectory of each data directory. An hour has one file, or
// several while it grows. The files are derived from chunks, and are rebuilt if lost or damaged, so
// they are not synced. Threads: any, at once.
class ColumnFiles {
 public:
  using Numbers = std::set<std::uint32_t>;  // of files of one hour

  // `files` outlives this object. `directories`: the node's data directories, including those on
  // failed disks; if empty, there are no column files. Removes unfinished files that a crash left.
  // `cache_bytes` limits the memory of open files; the hour that was used last always stays open.
  ColumnFiles(FileSystem* files, std::vector<std::string> directories, std::size_t cache_bytes);

  // Null: the hour has no file, or one cannot be read now; if one is damaged, all are removed. The
  // returned files stay readable after their removal. Cost: the first time, reading the files'
  // directories, and all other calls wait for that.
  std::shared_ptr<const HourColumns> Find(const HourName& hour);
  void Remove(const HourName& hour);
  void Remove(const HourName& hour, const Numbers& numbers);
  // Drops all column files of each hour that has lost a file, as when another program deleted it.
  // Each call checks the next 32 hours, in a circle.
  void ForgetLost();
  // Frees the directories and descriptors of the hours that Find has not returned for 20 minutes.
  // Building a file opens it, so they would otherwise grow for days. Call it every few minutes.
  void CloseUnused(Instant now);

  // Records that a query found an hour's column files outdated: their record of the data that they
  // cover (ColumnStamp) did not match, or they lack late chunks.
  void ReportOutdated(const HourName& hour);
  // Notes that a query had to read a block's events, because the block has no column for a field
  // that queries use.
  void ReportLacking(const HourName& hour, const OpenColumnFile::Block& block);
  // The offsets of the blocks in the hour's file `number` that lack a column which a query needed
  // (ReportLacking).
  std::set<std::uint64_t> LackingBlocks(const HourName& hour, std::uint32_t number) const;
  // The hours that have such a block. Cost: O(files).
  std::set<HourName> LackingHours() const;
  // Returns the hours whose column files need an update: since the last call, a query found them
  // outdated or without a needed column, or they were found damaged or were all removed.
  std::set<HourName> TakeOutdated();
  // Notes that a query has read fields from events of the hour that are in no column file.
  void ReportRead(const HourName& hour);
  // The hours of ReportRead since the last call.
  std::set<HourName> TakeRead();

  // The event fields that recent queries have read. After a start, they are those that
  // SaveUsedFields last wrote.
  UsedFields* used_fields() { return &used_fields_; }
  // Writes used_fields() to a disk if it has changed. Best effort. One caller at a time.
  void SaveUsedFields();

  // The bytes of each hour's files.
  std::map<HourName, std::uint64_t> List() const;
  // Their sum. It never waits for a disk: while another call runs, it returns the last sum.
  std::uint64_t TotalBytes() const;
  // The bytes that all column files together may take: at most `percent` of the disks, and few
  // enough to leave more free than `limit` keeps on each disk, below which the node refuses or
  // removes events.
  std::uint64_t RoomFor(std::uint64_t percent, const SpaceGuard::Rules& limit) const;

  // Writes a new file of an hour. One caller at a time. After an error only the destructor may be
  // called.
  class Writer {
   public:
    ~Writer();  // removes an unfinished file
    Status Append(ByteSpan bytes);
    std::uint64_t size() const { return size_; }
    // Completes the file. `content` describes the blocks, whose bytes were passed to Append. For
    // callers of Find, the new file replaces the files in `replaced` atomically.
    Status Finish(const sql::ColumnFile& content, const Numbers& replaced);

   private:
    friend class ColumnFiles;
    Writer(ColumnFiles* all, HourName hour, std::string folder);
    ColumnFiles* const all_;
    const HourName hour_;
    const std::string folder_;
    const std::string temporary_;
    std::unique_ptr<WritableFile> file_;
    std::uint64_t size_ = 0;
  };
  // Starts a file on the disk with the most free space. UNAVAILABLE: no disk is usable. Other
  // errors: those of FileSystem.
  StatusOr<std::unique_ptr<Writer>> Write(const HourName& hour);

 private:
  struct File {
    std::string path;
    std::uint64_t size = 0;
    std::weak_ptr<const OpenColumnFile> open = {};
    std::set<std::uint64_t> lacking_blocks = {};
  };
  using Files = std::map<std::uint32_t, File>;  // by number; never empty
  struct Entry {
    HourName hour;
    std::shared_ptr<const HourColumns> columns;
    bool is_current = true;  // false: outdated, and kept only to hold the hour's older files open
    std::optional<Instant> unused_since = {};  // set by the first CloseUnused after its use
  };

  void Know(const std::string& folder);
  std::uint64_t RoomBeside(std::uint64_t percent, const SpaceGuard::Rules& limit,
                           double margin) const;
  std::uint64_t UsedOn(const std::string& directory) const;
  // These require mutex_.
  StatusOr<std::shared_ptr<const HourColumns>> Open(const HourName& hour, Files* files);
  void RemoveKnown(const HourName& hour, const Numbers* numbers);  // null: all

  FileSystem* const files_;
  const std::vector<std::string> directories_;
  const std::size_t cache_bytes_;
  UsedFields used_fields_;
  mutable std::atomic<std::uint64_t> total_bytes_{0};
  mutable std::mutex mutex_;
  std::map<HourName, Files> known_;
  std::list<Entry> open_;  // the last used first
  std::set<HourName> outdated_;
  std::set<HourName> read_;
  HourName checked_;  // last, by ForgetLost
};

}  // namespace carillon
