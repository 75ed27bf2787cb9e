#include "feed/services/exports/export_files.h"

#include <utility>

#include <simdjson.h>

#include "base/text/json_writer.h"
#include "base/text/units.h"
#include "feed/json_fields.h"
#include "feed/services/exports/export_directory.h"
#include "feed/services/exports/parquet_writer.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxManifestBytes = std::size_t{16} << 20;

bool IsUnreadable(const Status& status) {
  return status.code() == StatusCode::kPermissionDenied;
}

}  // namespace

std::string EncodeExportOwner(const ExportOwner& owner) {
  JsonWriter json;
  json.BeginObject().Field("cluster", owner.cluster).Field("group", owner.group);
  json.Field("destination", owner.destination);
  if (!owner.schema.empty()) json.Field("schema", owner.schema);
  return json.EndObject().Take() + "\n";
}

StatusOr<ExportOwner> DecodeExportOwner(std::string_view text) {
  simdjson::dom::parser parser;
  JsonFields fields(parser.parse(text));
  ExportOwner owner{.cluster = fields.Text("cluster"),
                    .group = fields.Text("group"),
                    .destination = fields.Text("destination"),
                    .schema = std::string(fields.GetOr<std::string_view>("schema", ""))};
  if (!fields.ok())
    return DataLoss("malformed owner file (the file that names the export of a destination)");
  return owner;
}

// Without the right to list a bucket, S3 denies the read of an object that is not there.
StatusOr<std::optional<Bytes>> ExportFiles::Read(const std::string& path) {
  StatusOr<std::optional<Bytes>> bytes = destination_->Read(path, kMaxManifestBytes);
  if (bytes.ok() && bytes->has_value()) may_read_ = true;
  if (IsUnreadable(bytes.status()) && may_read_) return std::nullopt;
  return bytes;
}

StatusOr<ExportFiles::Ownership> ExportFiles::ReadOwner() {
  const StatusOr<std::optional<Bytes>> text = Read(options_.owner_file);
  if (IsUnreadable(text.status())) return Ownership::kUnreadable;
  RETURN_IF_ERROR(text.status());
  const std::string& place = destination_->place();
  if (!text->has_value()) {
    // On S3, a lifecycle rule may remove the file from the right destination.
    if (was_owner_ && IsDirectory(*destination_)) return DestinationIsGone();
    if (was_owner_.exchange(false)) {
      options_.warn(
          fmt::format("the files of this export have gone from {}. {}", place, HowToWriteAgain()));
    }
    return Ownership::kNobodys;
  }
  const StatusOr<ExportOwner> owner = DecodeExportOwner(**text);
  if (!owner.ok()) {
    return FailedPrecondition("{} in {} does not name an export: remove that file",
                              options_.owner_file, place);
  }
  was_owner_ = owner->cluster == options_.owner.cluster && owner->group == options_.owner.group;
  if (was_owner_) return Ownership::kOurs;
  if (owner->cluster != options_.owner.cluster) {
    return FailedPrecondition(
        "{} holds the files of another cluster ({}): use another destination. If that cluster "
        "exports no more, remove the file {} there; its other files are not overwritten",
        place, owner->cluster, options_.owner_file);
  }
  ASSIGN_OR_RETURN(const bool is_in_use, options_.has_group(owner->group));
  if (!is_in_use) {
    if (owner->schema == options_.owner.schema || options_.overwrite) return Ownership::kAbandoned;
    return FailedPrecondition(
        "{} holds files of another format ({}), and readers would fail on a mixture: use another "
        "destination, or --overwrite with a range that covers all those files",
        place, owner->schema.empty() ? "NDJSON" : owner->schema);
  }
  return FailedPrecondition(
      "{} holds the files of this cluster's export to {}: use that name and that export's "
      "settings, or another destination, or end that export with carillon group remove {}",
      place, owner->destination, owner->group);
}

StatusOr<bool> ExportFiles::CheckOwner() {
  ASSIGN_OR_RETURN(const Ownership ownership, ReadOwner());
  return ownership == Ownership::kOurs;
}

Status ExportFiles::DestinationIsGone() const {
  return FailedPrecondition(
      "the files of this export have gone from {}: mount its disk, or put the file {} back. To "
      "begin anew there, run carillon group remove {}; deletions then miss the earlier files",
      destination_->place(), options_.owner_file, options_.owner.group);
}

// A write below the mount point of a missing disk would pass for a rewritten file.
Status ExportFiles::ConfirmWrite() {
  return was_owner_ && IsDirectory(*destination_) ? ReadOwner().status() : OkStatus();
}

// Only before a write: an export that is refused must not take the destination from its owner.
Status ExportFiles::Claim() {
  const std::lock_guard lock(claiming_);
  if (was_owner_ || has_claimed_blindly_) return ConfirmWrite();
  ASSIGN_OR_RETURN(const Ownership before, ReadOwner());
  if (before == Ownership::kOurs) return OkStatus();
  const std::string& path = options_.owner_file;
  const FileContent content(EncodeExportOwner(options_.owner));
  const auto always = [] { return true; };
  const bool is_first = NoteAttempt(path);
  const Status written = before == Ownership::kAbandoned
                             ? destination_->Put(path, content, always)
                             : destination_->Create(path, content, always);
  if (!written.ok() && written.code() != StatusCode::kAlreadyExists) return written;
  ASSIGN_OR_RETURN(const Ownership after, ReadOwner());
  if (after == Ownership::kOurs) return OkStatus();
  // A server that only takes uploads answers each read with 404. Once could be a removal, but not
  // a second time after a write of ours.
  const bool is_upload_only = after == Ownership::kNobodys && TakeWritten(path);
  if (after != Ownership::kUnreadable && !is_upload_only) {
    if (written.ok()) NoteWritten(path);
    return Unavailable("another process has just changed the file {} in {}", path,
                       destination_->place());
  }
  if (!written.ok() && options_.is_new && is_first && !options_.overwrite) {
    const std::lock_guard attempts(mutex_);
    attempted_.erase(path);
    return FailedPrecondition(
        "{} holds the files of another export ({}): use another destination, or --overwrite",
        destination_->place(), path);
  }
  has_claimed_blindly_ = true;
  options_.warn(
      fmt::format("cannot read from {}, so missing files are not noticed", destination_->place()));
  return OkStatus();
}

bool ExportFiles::NoteAttempt(const std::string& path) {
  const std::lock_guard lock(mutex_);
  return attempted_.insert(path).second;
}

void ExportFiles::NoteWritten(const std::string& path) {
  constexpr std::size_t kMaxWritten = 10'000;
  const std::lock_guard lock(mutex_);
  if (written_.size() >= kMaxWritten) written_.erase(written_.begin());
  written_.insert(path);
}

bool ExportFiles::TakeWritten(const std::string& path) {
  const std::lock_guard lock(mutex_);
  return written_.erase(path) > 0;
}

// Accepts a stored file that has the same events. False: there is none, or it cannot be read.
StatusOr<bool> ExportFiles::AdoptFile(const std::string& path, const FileContent& content,
                                      const Destination::IsWanted& is_wanted) {
  const StatusOr<std::optional<Bytes>> found = destination_->Read(path, content.bytes().size() + 1);
  if (IsUnreadable(found.status())) return false;
  RETURN_IF_ERROR(found.status());
  if (!found->has_value()) return false;
  if (**found == content.bytes()) return true;
  if (ParquetPagesOf(**found) != ParquetPagesOf(content.bytes())) return Refusal(path);
  // 0.3.0 wrote the same rows with fewer statistics. The manifest will have the new file's hash.
  RETURN_IF_ERROR(Claim());
  RETURN_IF_ERROR(destination_->Put(path, content, is_wanted));
  return true;
}

Status ExportFiles::CreateFile(const std::string& path, const FileContent& content,
                               const Destination::IsWanted& is_wanted) {
  const bool is_first = NoteAttempt(path);
  Status status = destination_->Create(path, content, is_wanted);
  if (status.code() == StatusCode::kAlreadyExists) {
    ASSIGN_OR_RETURN(const bool is_same, AdoptFile(path, content, is_wanted));
    if (is_same) {
      status = OkStatus();
    } else if (options_.is_new && is_first) {
      status = Refusal(path);
    } else {
      options_.warn(
          fmt::format("replacing {}, which cannot be read: it is probably from an "
                      "earlier attempt of this export",
                      path));
      status = destination_->Put(path, content, is_wanted);
    }
  }
  if (status.ok() || status.code() == StatusCode::kFailedPrecondition) {
    const std::lock_guard lock(mutex_);
    attempted_.erase(path);
  }
  return status;
}

Status ExportFiles::PutFile(const WindowFiles& window, Version version, const FileContent* content,
                            const Destination::IsWanted& is_wanted) {
  const std::string path = window.FileName(version.number);
  if (version.revision > 0 || options_.overwrite) {
    RETURN_IF_ERROR(Claim());
    return content == nullptr ? destination_->Remove(path)
                              : destination_->Put(path, *content, is_wanted);
  }
  // If an earlier attempt left a file with the deleted events, the next revision removes it.
  if (content == nullptr) return OkStatus();
  ASSIGN_OR_RETURN(const bool is_there, AdoptFile(path, *content, is_wanted));
  if (version.number == 1 && !is_there) {
    // The window's first file: files with another compression can only be another export's.
    ASSIGN_OR_RETURN(const std::vector<std::string> listed, UnknownFiles(window, {}));
    for (const std::string& other : listed) {
      if (!other.ends_with(window.ending)) return Refusal(other);
    }
  }
  RETURN_IF_ERROR(Claim());
  if (!is_there) RETURN_IF_ERROR(CreateFile(path, *content, is_wanted));
  NoteWritten(path);
  return OkStatus();
}

// The paths of the files in the stored manifest whose names are not among `known`; the manifest's
// own, if no export has written it.
StatusOr<std::vector<std::string>> ExportFiles::UnknownFiles(const WindowFiles& window,
                                                             const std::set<std::string>& known) {
  std::vector<std::string> unknown;
  if (window.ending == kParquetEnding && !window.is_table) {
    // NDJSON has a manifest of another name, and readers of Parquet would fail on its files.
    WindowFiles lines = window;
    lines.ending = "zst";
    ASSIGN_OR_RETURN(unknown, UnknownFiles(lines, {}));
    if (!unknown.empty() && unknown.back() != lines.ManifestName()) {
      unknown.push_back(lines.ManifestName());
    }
  }
  const StatusOr<std::optional<Bytes>> text = Read(window.ManifestName());
  if (IsUnreadable(text.status())) return unknown;
  RETURN_IF_ERROR(text.status());
  if (!text->has_value()) return unknown;
  const auto files = DecodeManifest(**text);
  if (!files.ok()) return std::vector{window.ManifestName()};
  for (const ExportedFile& file : *files) {
    if (known.contains(file.name)) continue;
    const std::string path = window.PathOf(file.name);
    const StatusOr<std::optional<std::uint64_t>> size = destination_->SizeOf(path);
    if (!size.ok() && !IsUnreadable(size.status())) return size.status();
    if (size.ok() && size->has_value()) unknown.push_back(path);
  }
  return unknown;
}

StatusOr<bool> ExportFiles::IsMissing(const std::string& path, const ExportedFile& file) {
  const StatusOr<std::optional<std::uint64_t>> size = destination_->SizeOf(path);
  if (IsUnreadable(size.status())) return may_read_.load();
  RETURN_IF_ERROR(size.status());
  return *size != file.bytes;
}

// nullopt: the stored manifest lacks the file, or cannot be read.
StatusOr<std::vector<ExportedFile>> ExportFiles::StoredFiles(const WindowFiles& window) {
  const StatusOr<std::optional<Bytes>> text = Read(window.ManifestName());
  if (IsUnreadable(text.status())) return std::vector<ExportedFile>();
  RETURN_IF_ERROR(text.status());
  return DecodeManifest(text->value_or("")).value_or(std::vector<ExportedFile>());
}

StatusOr<std::optional<ExportedFile>> ExportFiles::ReadEntry(const WindowFiles& window,
                                                             const std::string& path) {
  ASSIGN_OR_RETURN(const std::vector<ExportedFile> stored, StoredFiles(window));
  for (const ExportedFile& one : stored) {
    if (window.PathOf(one.name) == path) return std::optional(one);
  }
  return std::nullopt;
}

// The group remembers a file as the export has written it. Only the stored manifest knows of an
// erasure since then.
Status ExportFiles::AdoptErasure(const WindowFiles& window, ExportedFile* file) {
  const std::string path = window.PathOf(file->name);
  ASSIGN_OR_RETURN(const std::optional<ExportedFile> entry, ReadEntry(window, path));
  if (!entry || entry->erased_from != file->sha256) return OkStatus();
  *file = *entry;
  ASSIGN_OR_RETURN(file->is_missing, IsMissing(path, *file));
  return OkStatus();
}

StatusOr<EpochSet> ExportFiles::CoveredBefore(const WindowFiles& window) {
  if (options_.overwrite) return EpochSet();
  const StatusOr<std::optional<Bytes>> text = Read(window.ManifestName());
  if (IsUnreadable(text.status())) return EpochSet();
  RETURN_IF_ERROR(text.status());
  const StatusOr<ExportManifest> manifest = DecodeWholeManifest(text->value_or(""));
  return manifest.ok() ? manifest->window.covered : EpochSet();
}

StatusOr<std::vector<std::string>> ExportFiles::PutManifest(
    const WindowFiles& window, std::vector<ExportedFile> files,
    const Destination::IsWanted& is_wanted) {
  std::set<std::string> known;
  for (const ExportedFile& file : files) known.insert(file.name);
  ASSIGN_OR_RETURN(const std::vector<std::string> unknown, UnknownFiles(window, known));
  if (!unknown.empty() && !options_.overwrite) return Refusal(unknown.front());
  RETURN_IF_ERROR(Claim());
  for (const std::string& path : unknown) {
    if (!is_wanted()) return Aborted("the removal of {} was cancelled", path);
    RETURN_IF_ERROR(destination_->Remove(path));
  }
  std::vector<std::string> missing;
  for (ExportedFile& file : files) {
    if (TakeWritten(window.PathOf(file.name)) || file.events == 0) continue;
    ASSIGN_OR_RETURN(file.is_missing, IsMissing(window.PathOf(file.name), file));
    if (file.is_missing) RETURN_IF_ERROR(AdoptErasure(window, &file));
    if (file.is_missing) missing.push_back(window.PathOf(file.name));
  }
  RETURN_IF_ERROR(destination_->Put(window.ManifestName(),
                                    FileContent(EncodeManifest(window, files)), is_wanted));
  if (missing.empty()) NoteWritten(window.ManifestName());
  return missing;
}

StatusOr<std::vector<std::string>> ExportFiles::FindMissing(const WindowFiles& window) {
  std::vector<std::string> missing;
  if (TakeWritten(window.ManifestName())) return missing;
  const StatusOr<std::optional<Bytes>> text = Read(window.ManifestName());
  if (IsUnreadable(text.status())) return missing;
  RETURN_IF_ERROR(text.status());
  const auto files = DecodeManifest(text->value_or(""));
  if (!files.ok()) return std::vector{window.ManifestName()};
  for (const ExportedFile& file : *files) {
    ASSIGN_OR_RETURN(const bool is_missing, IsMissing(window.PathOf(file.name), file));
    if (is_missing) missing.push_back(window.PathOf(file.name));
  }
  return missing;
}

std::string ExportFiles::HowToWriteAgain() const {
  return fmt::format(
      "To write them again, run carillon group remove {}, and then repeat the export with "
      "--overwrite and a --from that covers them; that loses their expired events. A file that "
      "carillon erase rewrote during the export is intact",
      options_.owner.group);
}

std::string ExportFiles::ExplainMissing(const std::set<std::string>& paths) const {
  return fmt::format(
      "files of this export are missing or damaged in {}: {}{}. {}", destination_->place(),
      *paths.begin(),
      paths.size() == 1 ? "" : fmt::format(" and {} more", FormatCount(paths.size() - 1)),
      HowToWriteAgain());
}

Status ExportFiles::Refusal(const std::string& path) const {
  return FailedPrecondition(
      "{} already has {}, written by another cluster or by an export that was removed: use another "
      "destination, or --overwrite to replace the files of the same windows",
      destination_->place(), path);
}

}  // namespace carillon
