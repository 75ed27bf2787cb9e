#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/time/clock.h"
#include "feed/groups/group.h"
#include "feed/services/destination/destination.h"
#include "feed/services/exports/event_file.h"
#include "feed/services/exports/export_files.h"
#include "feed/services/exports/export_member.h"
#include "feed/services/exports/exported_events.h"
#include "feed/services/exports/table_columns.h"

namespace carillon {

struct ExportSettings {
  Group group;
  std::string cluster;  // its id
  EventFile::Compression packing = EventFile::Compression::kZstd;
  // If set, the files are Parquet, with these columns after the standard ones. `packing` and
  // `with_key`, which describe NDJSON files, are then ignored.
  std::optional<std::vector<ExportColumn>> parquet = {};
  // Whether the files form a table: Parquet in Hive's layout, with its list of columns stored in
  // the destination. The table gets those of the `parquet` columns that it lacks. If the table is
  // new and `parquet` names no columns, it gets those that `propose` returns.
  bool is_table = false;
  std::function<StatusOr<std::vector<ExportColumn>>()> propose = {};
  // The second from which on nothing of the bucket has expired.
  std::function<StatusOr<Epoch>()> first_whole = [] { return Epoch(0); };
  // As ListDeletions and UnshownSeconds in export_member.h.
  std::function<StatusOr<std::vector<ListedDeletion>>()> deletions = [] {
    return std::vector<ListedDeletion>();
  };
  std::function<StatusOr<EpochSet>()> unshown = [] { return EpochSet(); };
  bool with_key = false;   // as EventLines
  bool is_new = false;     // as ExportFiles::Options
  bool overwrite = false;  // likewise
};

// Totals of the export so far.
struct ExportCounts {
  std::atomic<std::uint64_t> files{0};
  std::atomic<std::uint64_t> events{0};
  std::atomic<std::uint64_t> bytes{0};
  std::atomic<std::uint64_t> damaged{0};      // chunks that are left out
  std::atomic<bool> may_keep_deleted{false};  // a file may have deleted events, with a warning
};

// Writes a file for each batch of the export's consumer group (a group with Group::files set), and
// checks that the destination still has the files that were written. A batch always yields the same
// one file, whichever process writes it and however often.
//
// UNAVAILABLE: try again. FAILED_PRECONDITION: the destination refuses a write, or ExportFiles
// does, to protect another export's files. Threads: any, at once.
class Exporter {
 public:
  using Warn = std::function<void(const std::string&)>;
  // `source` and `destination` outlive it. `warn` prints a line for the user.
  Exporter(ExportSettings settings, ExportMember* source, Destination* destination, Warn warn);

  // Call it first. FAILED_PRECONDITION: the export has written files, and the directory has none.
  Status CheckStart();
  // Call it after CheckStart if ExportSettings::is_table is set. Creates the table or changes its
  // columns, and prints the changes for the user.
  Status OpenTable(std::uint64_t now);
  // Checks the destination's owner file. Writes nothing.
  // FAILED_PRECONDITION: the destination belongs to another export, or the file has disappeared.
  Status CheckOwner();
  // Waits up to 500 ms for a batch from the export's consumer group, and writes the file of events
  // or the manifest file that the batch asks for. False: no batch came. `requested`: the range
  // that this process has requested, if any.
  StatusOr<bool> ExportOne(const std::optional<EpochRange>& requested, const Clock& clock);

  // The first seconds of the windows of `range` that have events now.
  StatusOr<std::set<std::uint64_t>> WindowsOf(const EpochRange& range);
  // Checks that the destination has the files of the time windows that begin at the seconds
  // `windows`, and records missing files for MissingFiles. `windows` is what WindowsOf(range)
  // returned before the export ran. Each window is erased from the set once it is checked.
  Status CheckWindows(std::set<std::uint64_t>* windows, const EpochRange& range);
  // Checks that the destination has the files of the last time window that a continuous export has
  // written, and notes missing ones for MissingFiles.
  Status CheckLastWindow();

  // A deletion changes no chunk that the cluster has lost, and no follower sees a hidden one. This
  // looks for deleted events in the files of such seconds within `range`, and asks the export's
  // consumer group to have those files rewritten. False: some are not rewritten yet, so call it
  // again. One caller at a time. Cost: for each new deletion, reads the files of those seconds.
  StatusOr<bool> FollowDeletions(const EpochRange& range);

  const ExportCounts& counts() const { return counts_; }
  // Which of the export's files were found missing, and what to do; empty: none.
  std::string MissingFiles() const;
  // A sentence for each Parquet column that had values of another type, or no values at all, in the
  // files that were written so far.
  std::vector<std::string> ColumnWarnings() const;

 private:
  using CountsByColumn = std::map<std::string, ColumnCounts>;  // by ExportColumn::Text
  // Which chunks a rewrite reads in advance, to learn whether the cluster still has them.
  enum class Examine : std::uint8_t { kOldChunks, kAllChunks };  // old: before first_whole
  struct Rewrite;

  // Whether the files tell the dc, cell, type, and subtype of each event, and not only its second.
  bool has_keys() const { return settings_.parquet || settings_.with_key; }

  // Returns the last time window with events that a continuous export has written, without its
  // seconds before `since`.
  StatusOr<std::optional<EpochRange>> FindLastWindow();
  WindowFiles NamesOf(std::uint64_t window) const;
  StatusOr<std::string> MakeFile(const TakenBatch& batch, const Clock& clock,
                                 std::vector<ChunkKey>* lost);

  // These are in exporter_deletions.cc.
  // Asks the group to have those files of the window rewritten that have events of `deletions` in
  // the seconds `unshown`. False: there is none.
  StatusOr<bool> RequestRevisions(std::uint64_t window,
                                  const std::vector<ListedDeletion>& deletions,
                                  const EpochSet& unshown);
  // Calls `each` with the batch's events, and counts them in `file`. When a file is rewritten, the
  // events that the cluster no longer has come from the stored file, except deleted ones. If
  // `carillon erase` has changed the stored file, events that it lacks are left out. UNAVAILABLE:
  // also if a further chunk is gone.
  Status ReadEvents(const TakenBatch& batch, Examine examine, const ExportMember::Visitor& each,
                    ExportedFile* file);
  // Returns the chunks of the batch that have expired, or are gone otherwise.
  StatusOr<std::set<ChunkKey>> FindGoneChunks(TakenBatch batch, Examine examine);
  Status ReadOldFile(Rewrite* rewrite);
  Status KeepOldEvents(const TakenBatch& live, Rewrite* rewrite, const ExportMember::Visitor& each);
  // Calls `visit` with the events of the file at `path`. False: it is missing, or cannot be read.
  // Without has_keys, an event's key has only its second, or 0 if the line does not tell it.
  StatusOr<bool> ReadStored(const std::string& path,
                            const std::function<Status(const KeyedEvent&)>& visit);
  StatusOr<bool> HasDeletedEvents(const std::string& path, const RowDeleter& deleter,
                                  const EpochSet& seconds);
  void WarnOfKeptEvents(const std::string& path, std::string_view reason);

  // These two update the counts in `file`, and return the file's bytes.
  StatusOr<Bytes> ReadAsLines(const TakenBatch& batch, Examine examine, ExportedFile* file);
  StatusOr<Bytes> ReadAsParquet(const TakenBatch& batch, Examine examine, ExportedFile* file,
                                CountsByColumn* counts);
  void CountColumns(const CountsByColumn& counts, const std::string& path);
  StatusOr<std::string> MakeManifest(const TakenBatch& batch,
                                     const std::optional<EpochRange>& requested,
                                     const Clock& clock);
  // Returns WindowFiles::covered.
  StatusOr<EpochSet> FindCovered(const WindowFiles& names,
                                 const std::optional<EpochRange>& requested, const Clock& clock);
  void NoteMissing(const std::vector<std::string>& paths);

  const ExportSettings settings_;
  ExportMember* const source_;
  Destination* const destination_;
  const Warn warn_;
  ExportFiles files_;
  TableColumns table_;
  ExportCounts counts_;
  std::atomic<bool> told_of_versions_{false};
  std::set<std::string> followed_jobs_;      // FollowDeletions has looked at their files
  std::set<std::uint64_t> awaited_windows_;  // it has asked for new revisions of their files
  mutable std::mutex mutex_;                 // guards what follows
  std::set<std::string> missing_;
  std::string last_kept_;  // the path of the last WarnOfKeptEvents
  CountsByColumn column_counts_;
};

}  // namespace carillon
