#include "tools/carillon/exporter.h"

#include <algorithm>

#include "feed/exports/store_events.h"
#include "feed/groups/window.h"

namespace carillon {

Exporter::Exporter(Client* client, const Group& group, EventFile::Compression packing,
                   Destination* destination, GroupMember* member, ExportCounts* counts)
    : group_(group),
      packing_(packing),
      destination_(destination),
      member_(member),
      counts_(counts),
      reader_(client, group.bucket) {}

StatusOr<bool> Exporter::ExportOne() {
  ASSIGN_OR_RETURN(const std::optional<TakenBatch> batch,
                   member_->Next(std::chrono::milliseconds(500)));
  if (!batch) return false;
  StatusOr<std::string> result = batch->digest.empty() ? MakeFile(*batch) : MakeManifest(*batch);
  if (!result.ok()) {
    member_->GiveBack(*batch);
    return result.status();
  }
  const Status finished = member_->Finish(*batch, *std::move(result));
  // It has changed meanwhile, or somebody else has it, and makes the same.
  if (finished.code() == StatusCode::kAborted) return true;
  RETURN_IF_ERROR(finished);
  return true;
}

WindowFiles Exporter::NamesOf(const TakenBatch& batch) const {
  return {.bucket = group_.bucket,
          .types = group_.types,
          .window = batch.window,
          .ending = std::string(EndingOf(packing_))};
}

StatusOr<std::string> Exporter::MakeFile(const TakenBatch& batch) {
  ASSIGN_OR_RETURN(const BatchId id, ParseBatchId(batch.id));
  std::uint64_t damaged = 0;
  const std::unique_ptr<EventFile> events = EventFile::Make(packing_);
  RETURN_IF_ERROR(reader_.Read(
      batch,
      [&](const ChunkKey& /*key*/, Bytes lines) {
        if (!lines.empty() && lines.back() != '\n') lines += '\n';
        events->Add(lines);
        return OkStatus();
      },
      &damaged));
  if (member_->IsLost(batch)) return Aborted("batch {} belongs to another member", batch.id);
  ASSIGN_OR_RETURN(const ExportedFile file,
                   StoreEvents(events.get(), NamesOf(batch).FileName(id.number), damaged,
                               batch.late, destination_, [&] { return !member_->IsLost(batch); }));
  counts_->files += file.events > 0 ? 1 : 0;
  counts_->events += file.events;
  counts_->bytes += file.bytes;
  counts_->damaged += file.damaged;
  return EncodeExportedFile(file);
}

StatusOr<std::string> Exporter::MakeManifest(const TakenBatch& batch) {
  std::vector<ExportedFile> files;
  for (const auto& [id, result] : batch.results) {
    ASSIGN_OR_RETURN(ExportedFile file, DecodeExportedFile(result));
    files.push_back(std::move(file));
  }
  const WindowFiles names = NamesOf(batch);
  RETURN_IF_ERROR(destination_->Put(names.ManifestName(), FileContent(EncodeManifest(names, files)),
                                    [&] { return !member_->IsLost(batch); }));
  return batch.digest;
}

}  // namespace carillon
