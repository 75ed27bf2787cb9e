#pragma once

#include <atomic>
#include <functional>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/status.h"
#include "feed/services/destination/destination.h"
#include "feed/services/exports/window_files.h"

namespace carillon {

// Identifies the one export that may write the files of a given bucket and list of event types to a
// destination. It is stored there in the owner file.
struct ExportOwner {
  std::string cluster;      // its id
  std::string group;        // the export's consumer group, which stands for its settings
  std::string destination;  // Destination::place
  std::string schema = {};  // of Parquet files, such as "parquet ms:double"; empty: NDJSON
};
// Encodes an owner as a line of JSON, and decodes it. DATA_LOSS: the text is malformed.
std::string EncodeExportOwner(const ExportOwner& owner);
StatusOr<ExportOwner> DecodeExportOwner(std::string_view text);

// Writes the files of one export to its destination, and enforces two rules:
//
// * A destination has one owner for each bucket and list of types, named in an owner file that is
//   written before the first file of events. Any other export is refused. When the owner has been
//   removed, only an export with the same schema, or with `overwrite`, takes its place.
// * The first version of a file never replaces other rows, and a manifest never replaces one that
//   lists unknown files. This also protects files without an owner file, such as those of 0.2.0.
//
// If the destination cannot be read, only its conditional writes keep the rules.
//
// FAILED_PRECONDITION: a rule forbids the write; the message says what to do. Other errors are the
// Destination's. Threads: any, at once.
class ExportFiles {
 public:
  struct Options {
    ExportOwner owner;
    std::string owner_file;  // WindowFiles::OwnerName
    bool is_new = false;     // the group was created a moment ago, and so has written nothing
    bool overwrite = false;  // the second rule is off
    // Returns whether the cluster has a consumer group of this name. Each export has one, so this
    // shows whether the export that an owner file names still exists.
    std::function<StatusOr<bool>(const std::string&)> has_group;
    // Prints a line for the user.
    std::function<void(const std::string&)> warn;
  };
  // `destination` outlives it.
  ExportFiles(Destination* destination, Options options)
      : destination_(destination), options_(std::move(options)) {}

  // Reads the owner file, and returns whether it names this export. Writes nothing. False: the file
  // is missing, cannot be read, or names a removed export that this one may replace. If this
  // export's owner file has disappeared, it returns DestinationIsGone for a directory, and warns
  // for S3. Writes to S3 do not read the file again while the last check has returned true.
  StatusOr<bool> CheckOwner();
  // Makes this export the owner. The writes below call it.
  Status Claim();
  // Call it after a write. DestinationIsGone: the file may be on another disk.
  Status ConfirmWrite();
  // FAILED_PRECONDITION, with the remedy.
  Status DestinationIsGone() const;

  struct Version {
    std::uint32_t number = 0;    // of the file in its window
    std::uint32_t revision = 0;  // how often it has lost events
  };
  // Writes one file of events of the time window. Null `content`: the file has no events, and is
  // removed.
  Status PutFile(const WindowFiles& window, Version version, const FileContent* content,
                 const Destination::IsWanted& is_wanted);
  // The seconds that the window's stored manifest covers. None if it cannot be read, or if its
  // files are being overwritten.
  StatusOr<EpochSet> CoveredBefore(const WindowFiles& window);
  // Writes the manifest, and returns the paths of those `files` that are missing in the
  // destination. The manifest lists them separately.
  StatusOr<std::vector<std::string>> PutManifest(const WindowFiles& window,
                                                 std::vector<ExportedFile> files,
                                                 const Destination::IsWanted& is_wanted);

  // The files that the window's stored manifest lists. None if it cannot be read.
  StatusOr<std::vector<ExportedFile>> StoredFiles(const WindowFiles& window);
  // The one of them that has the path `path`.
  StatusOr<std::optional<ExportedFile>> ReadEntry(const WindowFiles& window,
                                                  const std::string& path);

  // The paths of the window's files that are missing or have another size, or of its manifest if
  // that is missing or malformed. None if the destination cannot be read.
  StatusOr<std::vector<std::string>> FindMissing(const WindowFiles& window);
  // Names the first of `paths`, and says what to do. Requires: `paths` is not empty.
  std::string ExplainMissing(const std::set<std::string>& paths) const;

 private:
  enum class Ownership : std::uint8_t { kOurs, kNobodys, kAbandoned, kUnreadable };

  StatusOr<Ownership> ReadOwner();
  StatusOr<std::optional<Bytes>> Read(const std::string& path);
  StatusOr<bool> IsMissing(const std::string& path, const ExportedFile& file);
  Status AdoptErasure(const WindowFiles& window, ExportedFile* file);
  StatusOr<bool> AdoptFile(const std::string& path, const FileContent& content,
                           const Destination::IsWanted& is_wanted);
  Status CreateFile(const std::string& path, const FileContent& content,
                    const Destination::IsWanted& is_wanted);
  StatusOr<std::vector<std::string>> UnknownFiles(const WindowFiles& window,
                                                  const std::set<std::string>& known);
  Status Refusal(const std::string& path) const;
  std::string HowToWriteAgain() const;
  // Records an attempt to create the file `path`, and returns whether it is the first one.
  bool NoteAttempt(const std::string& path);
  void NoteWritten(const std::string& path);
  // Whether NoteWritten was called for `path`. Forgets the path.
  bool TakeWritten(const std::string& path);

  Destination* const destination_;
  const Options options_;
  std::atomic<bool> may_read_{false};   // a read has returned bytes
  std::atomic<bool> was_owner_{false};  // at the last look
  std::mutex claiming_;
  bool has_claimed_blindly_ = false;  // under claiming_
  std::mutex mutex_;
  std::set<std::string> attempted_;  // writes whose outcome is not known
  // The paths of event files and manifest files that this object has recently written. A check for
  // missing files skips them once, which saves requests to the destination.
  std::set<std::string> written_;
};

}  // namespace carillon
