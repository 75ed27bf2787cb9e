#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/model/chunk_key.h"
#include "base/model/epoch_set.h"
#include "base/status.h"

// The names and the manifest of the files of one time window. Pure.
namespace carillon {

inline constexpr std::string_view kParquetEnding = "parquet";

struct WindowFiles {
  std::string bucket;
  std::string types;      // "web,api"; empty: all
  EpochRange window;      // its length is also part of the names
  std::string ending;     // "zst", "gz", or kParquetEnding
  std::string source;     // for a collector's events: "web1.1f2e3d4c"; empty: the cluster's
  bool with_key = false;  // the lines have the form of EventLines::with_key
  // Files are in "events/date=2026-12-24/hour=10/", and manifests in "_events/date=...".
  bool is_table = false;
  EpochSet covered = {};    // the seconds of `window` that are exported; empty: all
  bool is_partial = false;  // the bucket had an open loss in `window` when it was exported
  std::vector<std::string> without = {};  // the writers that `window` lacked then

  // The path of the window's file `number`:
  // "2026/12/24/10/events-20261224T101000Z-10m-3.ndjson.zst". With `types` it has
  // "events~WEB~API-...". With `source` (a collector) it ends in "-10m-web1.1f2e3d4c-3.ndjson.zst",
  // and for Parquet in "-10m-3.parquet".
  std::string FileName(std::uint32_t number) const;
  // For Parquet files the name begins with '_', so that Spark and pyarrow do not take it for data.
  std::string ManifestName() const;
  // Returns the path in the destination of the file that this window's manifest file lists as
  // `name`. Manifest files list names without their directory.
  std::string PathOf(const std::string& name) const;
  // The name of the file that says which export owns the destination (ExportOwner), such as
  // "_events.manifest"; the same for all windows. Hadoop and similar tools skip names that begin
  // with '_', and scripts that skip manifests skip this file too.
  std::string OwnerName() const;

  // The start of the file names: the bucket, followed by the event types if the export has only
  // some, as in "events" or "events~WEB~API".
  std::string Subject() const;

 private:
  std::string Stem() const;
};

// The parts of the path of a file of events.
struct ExportedPath {
  std::string bucket;
  Epoch first;           // of its window
  std::string stem;      // the paths of all files of the window begin with it
  std::string manifest;  // its path; empty: it is outside the directory in which the path begins
};
// Parses the path of an exported file of events. nullopt: its last part does not have the form of
// the names that WindowFiles::FileName makes.
std::optional<ExportedPath> ParseExportedPath(const std::string& path);

// A file, as its manifest has it.
struct ExportedFile {
  std::string name;  // without its folder
  std::uint64_t events = 0;
  std::uint64_t bytes = 0;
  std::uint64_t raw_bytes = 0;  // of the events
  std::uint64_t damaged = 0;    // chunks that could not be read, and are left out
  std::uint64_t unfit = 0;      // values that are null in a Parquet column because of their type
  // The second in which the export began to make the file. The file has no event of a deletion that
  // had ended by then. 0: not known.
  std::uint64_t read_at = 0;
  std::string sha256;
  std::string erased_from;          // the export's own sha256, if an erasure has rewritten the file
  bool late = false;                // it has events that arrived after the other files were written
  bool is_missing = false;          // it was not in the destination when the manifest was written
  std::vector<ChunkKey> lost = {};  // those of `damaged` that no node has; not stored
};
std::string EncodeExportedFile(const ExportedFile& file);
// DATA_LOSS: not what EncodeExportedFile wrote.
StatusOr<ExportedFile> DecodeExportedFile(std::string_view text);

// Returns the manifest file of a time window as one line of JSON: the covered seconds, the totals,
// and the files, except those that were removed. Files that are missing in the destination are in a
// separate list, and do not count in the totals.
std::string EncodeManifest(const WindowFiles& window, const std::vector<ExportedFile>& files);
// The files of a manifest, the missing ones last. DATA_LOSS: the manifest is malformed.
StatusOr<std::vector<ExportedFile>> DecodeManifest(std::string_view text);

struct ExportManifest {
  WindowFiles window;  // as far as EncodeManifest needs it
  std::vector<ExportedFile> files;
};
StatusOr<ExportManifest> DecodeWholeManifest(std::string_view text);

}  // namespace carillon
