#include "feed/services/exports/export_member.h"

#include <algorithm>
#include <utility>

#include "base/model/epoch_set.h"
#include "base/model/system_buckets.h"
#include "carillon/v1/jobs.pb.h"
#include "client/admin/catalog.h"
#include "client/chunk_decoder.h"
#include "client/read/client_bucket_store.h"
#include "feed/groups/group_message.h"
#include "feed/groups/unshown_seconds.h"
#include "feed/groups/window.h"

namespace carillon {
namespace {

// A bucket that is gone has neither a ttl nor a loss.
StatusOr<BucketEdges> FindEdges(Client* client, const std::string& bucket, Epoch now) {
  ASSIGN_OR_RETURN(const std::optional<NamedBucket> found, client->FindBucket(bucket));
  return found ? found->EdgesOrUnknown(now.value()) : BucketEdges();
}

ListedDeletion ListedDeletionOf(const v1::Job& job) {
  const auto given = [](bool has, const std::string& text) {
    return has ? std::optional(text) : std::nullopt;
  };
  return {.job = job.name(),
          .request = {.bucket = job.bucket(),
                      .range = EpochsFrom(job.from(), job.to()),
                      .filter = {.dc = given(job.has_dc(), job.dc()),
                                 .cell = given(job.has_cell(), job.cell()),
                                 .type = given(job.has_type(), job.type()),
                                 .subtype = given(job.has_subtype(), job.subtype())},
                      .where = given(job.has_where(), job.where()),
                      .now = WallTime(std::chrono::seconds(job.now())),
                      .version = job.version()},
          .finished_at = job.finished_at()};
}

}  // namespace

ExportMember::ExportMember(Client* client, Catalog* catalog, Group group, std::string name,
                           Reader reader)
    : client_(client),
      catalog_(catalog),
      group_(std::move(group)),
      member_(client, group_.name, std::move(name)),
      reader_(std::move(reader)) {}

Status ExportMember::RequestRange(const EpochRange& range) {
  v1::Group message;
  WriteGroupMessage(group_, &message);
  return catalog_->OpenExport(message, range).status();
}

// The cluster takes a range out when all its files are there.
StatusOr<bool> ExportMember::AreRangesDone() {
  ASSIGN_OR_RETURN(const v1::Group group, catalog_->FindGroup(group_.name));
  return group.ranges().empty();
}

StatusOr<EpochSet> ExportMember::OpenRanges() {
  ASSIGN_OR_RETURN(const v1::Group group, catalog_->FindGroup(group_.name));
  EpochSet open;
  for (const v1::SecondRange& range : group.ranges())
    open.Add(EpochsFrom(range.from(), range.to()));
  return open;
}

StatusOr<Epoch> ExportMember::WrittenUntil() {
  ASSIGN_OR_RETURN(const BatchAnswer answer, client_->TakeBatches({.group = group_.name}));
  const GroupStatus& status = answer.status;
  return status.oldest_open == Epoch(0) ? status.position
                                        : std::min(status.position, status.oldest_open);
}

StatusOr<bool> ExportMember::HasWritten() {
  ChunkDecoder decoder(client_, kGroupsBucket);
  bool has_written = false;
  const auto read_record = [&](const Second& second) -> Status {
    if (has_written || second.chunks.empty()) return OkStatus();
    const ChunkInfo& record = second.chunks.back();
    const StatusOr<Bytes> value = ReadListedChunk(client_, kGroupsBucket, record);
    if (value.status().code() == StatusCode::kNotFound) return OkStatus();  // replaced just now
    RETURN_IF_ERROR(value.status());
    ASSIGN_OR_RETURN(const Bytes lines, decoder.Decode(record.key, *value));
    ASSIGN_OR_RETURN(const GroupWindow window, GroupWindow::Decode(lines));
    has_written = std::ranges::any_of(window.batches(), &GroupBatch::done);
    return OkStatus();
  };
  ClientBucketStore store(client_);
  RETURN_IF_ERROR(
      ForEachSecond(&store, kGroupsBucket, EpochsFrom(0, kMaxEpoch),
                    {.cell = group_.RecordCell(), .type = kGroupWindowType, .subtype = group_.name},
                    read_record));
  return has_written;
}

StatusOr<bool> ExportMember::HasGroup(const std::string& name) {
  const Status found = catalog_->FindGroup(name).status();
  if (found.code() == StatusCode::kNotFound) return false;
  RETURN_IF_ERROR(found);
  return true;
}

StatusOr<bool> ExportMember::RequestRevision(std::uint64_t window, std::uint32_t number) {
  const BatchId id{.generation = group_.generation,
                   .window = window,
                   .number = number,
                   .revision = BatchId::kNextRevision};
  ASSIGN_OR_RETURN(const BatchAnswer answer,
                   client_->TakeBatches({.group = group_.name, .returned = {ToString(id)}}));
  return answer.lost.empty();
}

Status ExportMember::ForEachEpoch(const EpochRange& range,
                                  const std::function<void(Epoch)>& visit) {
  ClientBucketStore store(client_);
  return ForEachSecond(&store, group_.bucket, range, {.type = group_.types},
                       [&](const Second& second) {
                         if (!second.chunks.empty()) visit(second.epoch);
                         return OkStatus();
                       });
}

StatusOr<bool> ExportMember::HasLossIn(const EpochRange& range, Epoch now) {
  ASSIGN_OR_RETURN(const BucketEdges edges, FindEdges(client_, group_.bucket, now));
  return !edges.LossesIn(range).empty();
}

StatusOr<std::vector<std::string>> ExportMember::FindMissingWriters(const EpochRange& range) {
  ASSIGN_OR_RETURN(const SecondsPage page, client_->ListSeconds({.bucket = group_.bucket,
                                                                 .range = range,
                                                                 .max_chunks = 1,
                                                                 .omit_chunks = true,
                                                                 .handles_partial = true}));
  return NamesOfMissing(page.without, range);
}

StatusOr<Epoch> FirstWholeSecond(Client* client, const std::string& bucket, Epoch now) {
  constexpr std::uint64_t kMargin = 2;
  ASSIGN_OR_RETURN(const BucketEdges edges, FindEdges(client, bucket, now));
  return std::max(edges.whole, edges.ShownFor(kMargin));
}

StatusOr<EpochSet> UnshownSeconds(Client* client, const std::string& bucket, Epoch now) {
  ASSIGN_OR_RETURN(const BucketEdges edges, FindEdges(client, bucket, now));
  return UnshownSecondsOf(edges, now);
}

// A node lists the jobs of a bucket only to its admins, and their ranges to every reader.
StatusOr<std::vector<ListedDeletion>> ListDeletions(Client* client, Catalog* catalog,
                                                    const std::string& bucket, Epoch now) {
  ASSIGN_OR_RETURN(const BucketEdges edges, FindEdges(client, bucket, now));
  ASSIGN_OR_RETURN(const auto ranges, catalog->GetBucketRemoval(bucket));
  v1::ListJobsRequest request;
  request.set_bucket(bucket);
  const auto listed = catalog->Call(request);
  std::vector<ListedDeletion> deletions;
  if (listed.status().code() != StatusCode::kPermissionDenied) {
    RETURN_IF_ERROR(listed.status());
    for (const v1::Job& job : listed->jobs()) {
      const bool is_refused = job.state() == "failed" && job.chunks() == 0;
      if (job.kind() == "delete" && !is_refused) deletions.push_back(ListedDeletionOf(job));
    }
  }
  for (const v1::Deletion& one : ranges.deletions()) {
    if (one.dc().empty() && one.filter_hashes().empty() && Epoch(one.to()) <= edges.ShownFor(2)) {
      std::erase_if(deletions, [&](const ListedDeletion& other) { return other.job == one.job(); });
      continue;
    }
    if (std::ranges::contains(deletions, one.job(), &ListedDeletion::job)) continue;
    deletions.push_back({.job = one.job(),
                         .request = {.range = EpochsFrom(one.from(), one.to())},
                         .is_known = false,
                         .finished_at = one.finished_at()});
  }
  return deletions;
}

}  // namespace carillon
