#include "feed/services/exports/exporter.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/ingest/with_second.h"
#include "base/model/epoch_set.h"
#include "base/text/units.h"
#include "base/time/backoff.h"
#include "feed/groups/window.h"
#include "feed/services/copy/time_text.h"
#include "feed/services/exports/export_directory.h"
#include "feed/services/exports/store_events.h"
#include "query/events/event_lines.h"

namespace carillon {
namespace {

// A service whose files are taken away all the time must not grow.
constexpr std::size_t kMaxMissingPaths = 100'000;

std::string SchemaTextOf(const ExportSettings& settings) {
  if (!settings.parquet) return "";
  if (settings.is_table) return "table";
  std::string text(kParquetEnding);
  for (const ExportColumn& column : *settings.parquet) text += " " + column.Text();
  return text;
}

// The error for a batch of which GroupMember::IsLost is true.
Status Lost(const TakenBatch& batch) {
  return Aborted(
      "batch {} has changed, as after a deletion, or its lease has ended, or it belongs to another "
      "member of the export's consumer group now",
      batch.id);
}

}  // namespace

Exporter::Exporter(ExportSettings settings, ExportMember* source, Destination* destination,
                   Warn warn)
    : settings_(std::move(settings)),
      source_(source),
      destination_(destination),
      warn_(std::move(warn)),
      files_(destination,
             {.owner = {.cluster = settings_.cluster,
                        .group = settings_.group.name,
                        .destination = settings_.group.purpose,
                        .schema = SchemaTextOf(settings_)},
              .owner_file = NamesOf(0).OwnerName(),
              .is_new = settings_.is_new,
              .overwrite = settings_.overwrite,
              .has_group = [source](const std::string& name) { return source->HasGroup(name); },
              .warn = warn_}),
      table_(destination, NamesOf(0).Subject()) {}

Status Exporter::CheckStart() {
  ASSIGN_OR_RETURN(const bool is_blank, IsBlankDirectory(destination_));
  const StatusOr<bool> has_written = is_blank ? source_->HasWritten() : StatusOr<bool>(false);
  if (IsAway(has_written.status())) return has_written.status();
  if (!settings_.is_new && has_written.value_or(true)) return files_.DestinationIsGone();
  // A user who may not read the group's records can tell only by the owner file.
  if (!has_written.ok()) return files_.Claim();
  return CheckOwner();
}

Status Exporter::OpenTable(std::uint64_t now) {
  ASSIGN_OR_RETURN(const TableVersion before, table_.Read());
  std::vector<ExportColumn> wanted = *settings_.parquet;
  if (before.number == 0 && wanted.empty()) {
    ASSIGN_OR_RETURN(wanted, settings_.propose());
  }
  RETURN_IF_ERROR(files_.Claim());
  ASSIGN_OR_RETURN(const TableVersion after, table_.Add(wanted, now));
  if (after.number == before.number) return OkStatus();
  for (std::size_t i = 0; i < before.columns.size(); ++i) {
    const DatedColumn& one = after.columns[i];
    if (one.column.type == before.columns[i].column.type) continue;
    warn_(
        fmt::format("the files have the column {} from {} on; --schema-for prints the new view, "
                    "which reads that column as a double for all days",
                    one.column.Text(), TimeText(one.since)));
  }
  if (before.number > 0 && after.columns.size() == before.columns.size()) return OkStatus();
  std::string added;
  for (const DatedColumn& one : std::span(after.columns).subspan(before.columns.size())) {
    added += " " + one.column.Text();
  }
  warn_(before.number == 0
            ? "created a table with the columns" + added
            : fmt::format("added the columns{} to the files from {} on; --schema-for prints the "
                          "new view, which has them for all days",
                          added, TimeText(after.columns.back().since)));
  return OkStatus();
}

Status Exporter::CheckOwner() {
  return files_.CheckOwner().status();
}

StatusOr<bool> Exporter::ExportOne(const std::optional<EpochRange>& requested, const Clock& clock) {
  ASSIGN_OR_RETURN(const std::optional<TakenBatch> batch,
                   source_->batches().Next(std::chrono::milliseconds(500)));
  if (const std::string loss = source_->batches().TakeLossWarning(); !loss.empty()) {
    const std::lock_guard lock(mutex_);
    warn_("warning: " + loss);
  }
  if (!batch) return false;
  std::vector<ChunkKey> lost;
  StatusOr<std::string> result = batch->digest.empty() ? MakeFile(*batch, clock, &lost)
                                                       : MakeManifest(*batch, requested, clock);
  if (!result.ok()) {
    // What the destination has by now may be the other member's work.
    const bool is_lost = source_->batches().IsLost(*batch);
    source_->batches().GiveBack(*batch);
    return is_lost ? Lost(*batch) : result.status();
  }
  const Status finished = source_->batches().Finish(*batch, *std::move(result), std::move(lost));
  // The batch has changed meanwhile, or another member has it and makes the same file.
  if (finished.ok() || finished.code() == StatusCode::kAborted) return true;
  source_->batches().GiveBack(*batch);
  return finished;
}

WindowFiles Exporter::NamesOf(std::uint64_t window) const {
  return {.bucket = settings_.group.bucket,
          .types = settings_.group.types,
          .window = EpochsFrom(window, window + settings_.group.window),
          .ending = std::string(settings_.parquet ? kParquetEnding : EndingOf(settings_.packing)),
          .source = {},
          .with_key = settings_.with_key,
          .is_table = settings_.is_table};
}

StatusOr<Bytes> Exporter::ReadAsLines(const TakenBatch& batch, Examine examine,
                                      ExportedFile* file) {
  const std::unique_ptr<EventFile> events = EventFile::Make(settings_.packing);
  const EventLines form{.with_key = settings_.with_key};
  WithSecond with_second;
  RETURN_IF_ERROR(ReadEvents(
      batch, examine,
      [&](const ChunkKey& key, Bytes lines) -> Status {
        if (!settings_.with_key) lines = with_second.AddTo(key, lines);
        ASSIGN_OR_RETURN(lines, form.Of(ToString(key), std::move(lines)));
        if (!lines.empty() && lines.back() != '\n') lines += '\n';
        events->Add(lines);
        return OkStatus();
      },
      file));
  file->events = events->events();
  file->raw_bytes = events->raw_bytes();
  return events->Take();
}

StatusOr<Bytes> Exporter::ReadAsParquet(const TakenBatch& batch, Examine examine,
                                        ExportedFile* file, CountsByColumn* counts) {
  std::vector<ExportColumn> columns = *settings_.parquet;
  TableVersion version;
  if (settings_.is_table) {  // another process may have added some
    ASSIGN_OR_RETURN(version, table_.Read());
    columns = version.ColumnsAt(batch.window.first.value());
  }
  ParquetEvents events(columns, /*has_dictionaries=*/settings_.is_table);
  RETURN_IF_ERROR(ReadEvents(
      batch, examine,
      [&events](const ChunkKey& key, const Bytes& lines) {
        events.Add(key, lines);
        return OkStatus();
      },
      file));
  file->events = events.events();
  file->raw_bytes = events.raw_bytes();
  if (events.unreadable() > 0 && !columns.empty()) {
    const std::lock_guard lock(mutex_);
    warn_(
        fmt::format("warning: the window at second {} has {} with null columns: not a JSON object",
                    batch.window.first.value(), Counted(events.unreadable(), "line")));
  }
  for (std::size_t i = 0; i < columns.size(); ++i) {
    file->unfit += events.counts()[i].unfit;
    // The view does not read the integers of a column that has become a double.
    const bool is_unused = std::ranges::any_of(version.columns, [&](const DatedColumn& one) {
      return one.column.field == columns[i].field && one.column.type != columns[i].type;
    });
    if (!is_unused) (*counts)[columns[i].Text()] = events.counts()[i];
  }
  return events.Take();
}

// A service has no end at which to report, so the first unfit value of a column is reported now.
void Exporter::CountColumns(const CountsByColumn& counts, const std::string& path) {
  const std::lock_guard lock(mutex_);
  for (const auto& [column, added] : counts) {
    ColumnCounts& sum = column_counts_[column];
    if (added.unfit > 0 && sum.unfit == 0) {
      constexpr std::string_view kInteger = ":integer";
      std::string text = fmt::format(
          "warning: {} is the first file with values that do not fit the column {}", path, column);
      if (settings_.is_table && column.ends_with(kInteger)) {
        text += fmt::format("; for fractions, run the export with --column '{}:double'",
                            column.substr(0, column.size() - kInteger.size()));
      }
      warn_(text);
    }
    sum.written += added.written;
    sum.unfit += added.unfit;
  }
}

std::vector<std::string> Exporter::ColumnWarnings() const {
  const std::lock_guard lock(mutex_);
  std::vector<std::string> warnings;
  for (const auto& [column, sum] : column_counts_) {
    if (sum.unfit > 0) {
      warnings.push_back(
          fmt::format("{} of another type became null in the column {}; the column "
                      "event has the originals",
                      Counted(sum.unfit, "value"), column));
    } else if (sum.written == 0) {
      warnings.push_back(fmt::format(
          "the column {} is null in every new row; carillon types lists the fields", column));
    }
  }
  return warnings;
}

StatusOr<std::string> Exporter::MakeFile(const TakenBatch& batch, const Clock& clock,
                                         std::vector<ChunkKey>* lost) {
  ASSIGN_OR_RETURN(const BatchId id, ParseBatchId(batch.id));
  ExportedFile counted;
  CountsByColumn columns;
  const auto read = [&](Examine examine) {
    counted = {.read_at = WallSeconds(clock.WallNow()), .late = batch.late};
    return settings_.parquet ? ReadAsParquet(batch, examine, &counted, &columns)
                             : ReadAsLines(batch, examine, &counted);
  };
  StatusOr<Bytes> bytes = read(Examine::kOldChunks);
  // A later deletion may have replaced a chunk. Its events stay until the next revision, or they
  // would be lost if the remainder expired before that.
  if (id.revision > 0 && bytes.status().code() == StatusCode::kUnavailable) {
    bytes = read(Examine::kAllChunks);
  }
  RETURN_IF_ERROR(bytes.status());
  *lost = counted.lost;
  const auto is_wanted = [&] { return !source_->batches().IsLost(batch); };
  if (!is_wanted()) return Lost(batch);
  const WindowFiles names = NamesOf(batch.window.first.value());
  const FinishedFile finished =
      FinishFile(std::move(counted), names.FileName(id.number), *std::move(bytes));
  if (settings_.is_table) RETURN_IF_ERROR(table_.RestoreFiles());
  RETURN_IF_ERROR(files_.PutFile(names, {.number = id.number, .revision = id.revision},
                                 finished.content.get(), is_wanted));
  RETURN_IF_ERROR(files_.ConfirmWrite());
  if (id.revision > 0 && destination_->KeepsVersions() && !told_of_versions_.exchange(true)) {
    warn_(fmt::format("warning: {}", kKeptVersionsWarning));
  }
  const ExportedFile& file = finished.file;
  if (file.events > 0) CountColumns(columns, names.FileName(id.number));
  counts_.files += file.events > 0 ? 1 : 0;
  counts_.events += file.events;
  counts_.bytes += file.bytes;
  counts_.damaged += file.damaged;
  return EncodeExportedFile(file);
}

// The group records chunks, not seconds. So the stored manifest remembers the earlier ranges.
StatusOr<EpochSet> Exporter::FindCovered(const WindowFiles& names,
                                         const std::optional<EpochRange>& requested,
                                         const Clock& clock) {
  const EpochRange& window = names.window;
  const Epoch since(settings_.group.since);
  const bool is_over = window.limit.value() <= WallSeconds(clock.WallNow());
  const bool is_requested =
      requested && requested->first <= window.first && window.limit <= requested->limit;
  if (is_requested || (is_over && since <= window.first)) return EpochSet();
  ASSIGN_OR_RETURN(EpochSet covered, source_->OpenRanges());
  // A continuous export waits for the end of a window. Only a range has it written earlier.
  if (is_over || !covered.Overlaps(window)) {
    covered.Add({.first = std::min(since, window.limit), .limit = window.limit});
  }
  ASSIGN_OR_RETURN(const EpochSet earlier, files_.CoveredBefore(names));
  covered.Add(earlier);
  covered.Erase({.first = kEveryEpoch.first, .limit = window.first});
  covered.Erase({.first = window.limit, .limit = kEveryEpoch.limit});
  return covered;
}

StatusOr<std::string> Exporter::MakeManifest(const TakenBatch& batch,
                                             const std::optional<EpochRange>& requested,
                                             const Clock& clock) {
  if (batch.late) {  // GroupWindow::IsCheckDue: a running deletion waits for this
    ASSIGN_OR_RETURN(const EpochSet unshown, settings_.unshown());
    ASSIGN_OR_RETURN(const std::vector<ListedDeletion> deletions, settings_.deletions());
    RETURN_IF_ERROR(RequestRevisions(batch.window.first.value(), deletions, unshown).status());
    return batch.digest;
  }
  WindowFiles names = NamesOf(batch.window.first.value());
  ASSIGN_OR_RETURN(names.covered, FindCovered(names, requested, clock));
  ASSIGN_OR_RETURN(names.is_partial,
                   source_->HasLossIn(names.window, Epoch(WallSeconds(clock.WallNow()))));
  ASSIGN_OR_RETURN(names.without, source_->FindMissingWriters(names.window));
  std::vector<ExportedFile> files;
  for (const auto& [id, result] : batch.results) {
    ASSIGN_OR_RETURN(ExportedFile file, DecodeExportedFile(result));
    files.push_back(std::move(file));
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> missing,
                   files_.PutManifest(names, std::move(files),
                                      [&] { return !source_->batches().IsLost(batch); }));
  RETURN_IF_ERROR(files_.ConfirmWrite());
  NoteMissing(missing);
  return batch.digest;
}

StatusOr<std::set<std::uint64_t>> Exporter::WindowsOf(const EpochRange& range) {
  std::set<std::uint64_t> windows;
  RETURN_IF_ERROR(source_->ForEachEpoch(
      range, [&](Epoch epoch) { windows.insert(settings_.group.WindowOf(epoch.value())); }));
  return windows;
}

Status Exporter::CheckWindows(std::set<std::uint64_t>* windows, const EpochRange& range) {
  for (; !windows->empty(); windows->erase(windows->begin())) {
    const WindowFiles names = NamesOf(*windows->begin());
    ASSIGN_OR_RETURN(const std::vector<std::string> missing, files_.FindMissing(names));
    if (missing.empty()) continue;
    // The events may have been deleted, or have expired, before the group came to them.
    ASSIGN_OR_RETURN(const std::set<std::uint64_t> still,
                     WindowsOf({.first = std::max(range.first, names.window.first),
                                .limit = std::min(range.limit, names.window.limit)}));
    if (!still.empty()) NoteMissing(missing);
  }
  return OkStatus();
}

Status Exporter::CheckLastWindow() {
  ASSIGN_OR_RETURN(const std::optional<EpochRange> last, FindLastWindow());
  if (!last) return OkStatus();
  std::set<std::uint64_t> windows = {settings_.group.WindowOf(last->first.value())};
  return CheckWindows(&windows, *last);
}

StatusOr<std::optional<EpochRange>> Exporter::FindLastWindow() {
  ASSIGN_OR_RETURN(const Epoch until, source_->WrittenUntil());
  const Group& group = settings_.group;
  std::uint64_t limit = group.WindowOf(until.value());
  // Each step goes twice as far back, so a quiet bucket costs few lists and a busy one a short one.
  for (std::uint64_t back = group.window; limit > group.since; back *= 2) {
    const EpochRange range = EpochsFrom(limit - std::min(back, limit - group.since), limit);
    ASSIGN_OR_RETURN(const std::set<std::uint64_t> windows, WindowsOf(range));
    if (!windows.empty()) {
      const std::uint64_t last = *windows.rbegin();
      return EpochsFrom(std::max(last, group.since), last + group.window);
    }
    limit = range.first.value();
  }
  return std::nullopt;
}

void Exporter::NoteMissing(const std::vector<std::string>& paths) {
  const std::lock_guard lock(mutex_);
  if (missing_.size() < kMaxMissingPaths) missing_.insert(paths.begin(), paths.end());
}

std::string Exporter::MissingFiles() const {
  const std::lock_guard lock(mutex_);
  return missing_.empty() ? "" : files_.ExplainMissing(missing_);
}

}  // namespace carillon
