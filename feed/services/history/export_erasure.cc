#include "feed/services/history/export_erasure.h"

#include <algorithm>
#include <optional>

#include "base/chunk/chunk_codec.h"
#include "base/model/epoch_set.h"
#include "feed/services/destination/sha256.h"
#include "feed/services/exports/exported_events.h"
#include "feed/services/exports/parquet_events.h"
#include "feed/services/exports/store_events.h"

namespace carillon {
namespace {

// The events of a file that stay. Without `erases` it stays empty.
struct KeptEvents {
  Bytes bytes;
  std::uint64_t events = 0;
  std::uint64_t raw_bytes = 0;
};

// Asks the eraser once for each run of events with one key.
StatusOr<std::vector<bool>> MatchKeyed(const std::vector<KeyedEvent>& all, EventEraser* eraser) {
  std::vector<bool> is_match;
  while (is_match.size() < all.size()) {
    const ChunkKey& key = all[is_match.size()].key;
    std::vector<std::string_view> events;
    for (std::size_t i = is_match.size(); i < all.size() && all[i].key == key; ++i) {
      events.push_back(all[i].event);
    }
    ASSIGN_OR_RETURN(const std::vector<bool> some, eraser->Match(key, events));
    is_match.insert(is_match.end(), some.begin(), some.end());
  }
  return is_match;
}

StatusOr<KeptEvents> EraseFromParquet(ByteSpan file, EventEraser* eraser, bool erases) {
  ASSIGN_OR_RETURN(const ParquetReader reader, OpenExportedParquet(file));
  KeptEvents kept;
  ParquetWriter writer(reader.columns());
  for (std::size_t group = 0; group < reader.groups(); ++group) {
    ASSIGN_OR_RETURN(const ParquetRowGroup read,
                     reader.ReadGroup(group, erases ? reader.columns().size() : kEventColumns));
    std::vector<KeyedEvent> events;
    for (const std::vector<sql::Value>& row : read.rows) events.push_back(EventOfRow(row));
    ASSIGN_OR_RETURN(const std::vector<bool> is_match, MatchKeyed(events, eraser));
    for (std::size_t i = 0; erases && i < events.size(); ++i) {
      if (is_match[i]) continue;
      writer.Add(read.rows[i]);
      kept.events += 1;
      kept.raw_bytes += events[i].event.size() + 1;
    }
  }
  kept.bytes = writer.Take();
  return kept;
}

// The files of one window.
class WindowErasure {
 public:
  WindowErasure(Destination* destination, const ExportedPath& path, bool needs_key)
      : destination_(destination),
        manifest_(path.manifest),
        first_(path.first),
        needs_key_(needs_key) {}

  void AddFile(std::string path) { files_.push_back(std::move(path)); }

  Status operator()(EventEraser* eraser, bool erases) const {
    for (const std::string& path : files_) {
      const Status status = EraseFile(path, eraser, erases);
      if (status.code() != StatusCode::kDataLoss) {
        RETURN_IF_ERROR(status);
      } else {
        eraser->tally()->failures.push_back(fmt::format("{}: {}", path, Message(status)));
      }
    }
    return OkStatus();
  }

 private:
  // `with_key`: nullopt if the window has no manifest yet. The first line decides then.
  StatusOr<KeptEvents> EraseFromLines(ByteSpan file, EventFile::Compression packing,
                                      std::optional<bool> with_key, EventEraser* eraser,
                                      bool erases) const {
    const std::unique_ptr<EventFile> kept = EventFile::Make(packing);
    RETURN_IF_ERROR(ReadEventFile(file, packing, [&](ByteSpan piece) -> Status {
      std::vector<std::string_view> lines;
      ForEachEvent(piece, [&](std::string_view line) {
        lines.push_back(line);
        return true;
      });
      std::vector<KeyedEvent> events;
      for (const std::string_view line : lines) {
        if (!with_key) with_key = ParseKeyedLine(line).has_value();
        if (!*with_key && needs_key_) {
          return DataLoss(
              "the file has no keys (it was exported without --with-key), so the condition can "
              "name only fields, such as event.type");
        }
        std::optional<KeyedEvent> event =
            *with_key ? ParseKeyedLine(line) : KeyedEvent{{.epoch = first_}, line};
        if (!event)
          return DataLoss(
              "a line lacks its key, the chunk key that an export with --with-key writes");
        events.push_back(*std::move(event));
      }
      ASSIGN_OR_RETURN(const std::vector<bool> is_match, MatchKeyed(events, eraser));
      Bytes staying;
      for (std::size_t i = 0; erases && i < lines.size(); ++i) {
        if (!is_match[i]) staying.append(lines[i]).push_back('\n');
      }
      kept->Add(staying);
      return OkStatus();
    }));
    return KeptEvents{
        .bytes = kept->Take(), .events = kept->events(), .raw_bytes = kept->raw_bytes()};
  }

  StatusOr<std::optional<ExportManifest>> ReadManifest() const {
    ASSIGN_OR_RETURN(const std::optional<Bytes> text, destination_->Get(manifest_, {}));
    if (!text) return std::nullopt;
    // A malformed manifest is no reason to keep the events.
    StatusOr<ExportManifest> manifest = DecodeWholeManifest(*text);
    return manifest.ok() ? std::optional(*std::move(manifest)) : std::nullopt;
  }

  Status EraseFile(const std::string& path, EventEraser* eraser, bool erases) const {
    ASSIGN_OR_RETURN(const std::optional<Bytes> file, destination_->Get(path, {}));
    if (!file) return OkStatus();  // its export has removed it since the list
    ASSIGN_OR_RETURN(const std::optional<ExportManifest> manifest, ReadManifest());
    const auto packing =
        path.ends_with(".gz") ? EventFile::Compression::kGzip : EventFile::Compression::kZstd;
    const auto with_key = manifest ? std::optional(manifest->window.with_key) : std::nullopt;
    ErasureTally* const tally = eraser->tally();
    const auto by_type = tally->by_type;
    const std::uint64_t before = tally->matches();
    StatusOr<KeptEvents> kept = path.ends_with(kParquetEnding)
                                    ? EraseFromParquet(*file, eraser, erases)
                                    : EraseFromLines(*file, packing, with_key, eraser, erases);
    if (!kept.ok()) tally->by_type = by_type;  // the file stays as it is
    if (!kept.ok() || !erases || tally->matches() == before) return kept.status();

    // This narrows the time in which a rewrite by the export would be lost.
    ASSIGN_OR_RETURN(const std::optional<std::uint64_t> size, destination_->SizeOf(path));
    if (size != file->size()) return Unavailable("{} has changed during the erasure", path);
    RETURN_IF_ERROR(eraser->CheckTurn());
    const FileContent content(std::move(kept->bytes));
    RETURN_IF_ERROR(UpdateManifest(path, *file, *kept, content));
    return destination_->Put(path, content, [] { return true; });
  }

  Status UpdateManifest(const std::string& path, ByteSpan before, const KeptEvents& kept,
                        const FileContent& content) const {
    ASSIGN_OR_RETURN(std::optional<ExportManifest> manifest, ReadManifest());
    if (!manifest) return OkStatus();
    const auto entry =
        std::ranges::find(manifest->files, path.substr(path.rfind('/') + 1), &ExportedFile::name);
    if (entry == manifest->files.end()) return OkStatus();
    if (entry->erased_from.empty()) {
      // A file that differed from its manifest must not pass for intact afterwards.
      if (entry->sha256 != HexOf(Sha256(before))) return OkStatus();
      entry->erased_from = entry->sha256;
    }
    entry->events = kept.events;
    entry->raw_bytes = kept.raw_bytes;
    entry->bytes = content.bytes().size();
    entry->sha256 = HexOf(content.sha256());
    return destination_->Put(manifest_,
                             FileContent(EncodeManifest(manifest->window, manifest->files)),
                             [] { return true; });
  }

  Destination* destination_;
  std::string manifest_;
  Epoch first_;
  bool needs_key_;
  std::vector<std::string> files_;
};

}  // namespace

StatusOr<std::vector<ErasurePart>> PartsOfExport(Destination* destination,
                                                 const std::vector<std::string>& files,
                                                 const ErasureCondition& condition) {
  std::map<std::string, WindowErasure> windows;  // by stem
  for (const std::string& file : files) {
    const std::optional<ExportedPath> path = ParseExportedPath(file);
    if (!path) continue;
    if (path->manifest.empty()) {
      return InvalidArgument("{} is a part of a table: name the destination of its export",
                             destination->place());
    }
    // No window is longer than an hour.
    if (path->first >= condition.range.limit ||
        path->first.value() + kHourSeconds <= condition.range.first.value())
      continue;
    windows.try_emplace(path->stem, destination, *path, condition.needs_key)
        .first->second.AddFile(file);
  }
  std::vector<ErasurePart> parts;
  for (auto& [stem, window] : windows) parts.push_back({stem, std::move(window)});
  return parts;
}

}  // namespace carillon
