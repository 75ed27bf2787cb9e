#include "server/query/column_keeper.h"

#include <sys/resource.h>

#include <utility>

#include "base/chunk/dictionary.h"
#include "base/claim.h"
#include "base/hash.h"
#include "base/log.h"
#include "feed/documents.h"

namespace carillon {
namespace {

constexpr int kColumnNice = 19;
constexpr auto kLookEvery = std::chrono::seconds(3);
constexpr auto kExpiryEvery = std::chrono::minutes(1);  // of a node that nothing is written to
constexpr int kRestsPerLook = 100;  // what a look at all hours takes is so small a part of the time
// Of an hour's chunks. A quarter of it is a block of the disk, which a file takes at least.
constexpr std::uint64_t kLeastBytes = 16 << 10;
constexpr std::uint64_t kMaxLacking = 10;  // one part in so many of a file: more is made anew

}  // namespace

ColumnKeeper::ColumnKeeper(const NodeContext& parts, const Store* store, ColumnFiles* files,
                           const Options& options)
    : parts_(parts), store_(store), files_(files), options_(options), opener_(parts.store) {
  thread_.Start([this] { Loop(); });
}

ColumnKeeper::~ColumnKeeper() {
  Stop();
}

void ColumnKeeper::Stop() {
  stopping_ = true;
  thread_.Stop();
}

void ColumnKeeper::Loop() {
  // Of this thread alone, on Linux.
  (void)::setpriority(PRIO_PROCESS, 0, kColumnNice);
  for (bool has_more = false; thread_.Pause(has_more ? Duration{} : kLookEvery);) {
    ReadHours();
    has_more = knows_hours_ && KeepNext();
  }
}

// If something was written since the last time, and now and then: hours end and expire.
void ColumnKeeper::ReadHours() {
  const Instant began = parts_.clock->Now();
  const StoreStats stats = store_->stats();  // before the hours are read
  const bool is_due = stats.appended_bytes != written_ || began - looked_at_ > kExpiryEvery;
  if (knows_hours_ && (!is_due || began < rests_until_)) return;
  const StatusOr<ColumnUpkeep::Hours> hours = ListHours();
  looked_at_ = parts_.clock->Now();
  rests_until_ = looked_at_ + std::max<Duration>(kLookEvery, (looked_at_ - began) * kRestsPerLook);
  if (!hours.ok()) return;  // the disk fails
  written_ = stats.appended_bytes;
  upkeep_.HandleHours(*hours, Now());
  for (const auto& [bucket, chunks] : stats.removed_chunks) {
    if (std::exchange(removed_[bucket], chunks) != chunks) upkeep_.HandleRemoval(bucket);
  }
  files_->ForgetLost();
  if (!knows_hours_) KnowFiles();
  knows_hours_ = true;
}

StatusOr<ColumnUpkeep::Hours> ColumnKeeper::ListHours() const {
  ColumnUpkeep::Hours hours;
  ASSIGN_OR_RETURN(const sql::Views views, ReadViews(parts_.views, kExpiryEvery));
  ASSIGN_OR_RETURN(const std::vector<PartitionId> partitions, store_->HeldPartitions());
  for (const PartitionId partition : partitions) {
    ASSIGN_OR_RETURN(const std::vector<HourDigest> digests, store_->ListDigests(partition));
    for (const HourDigest& one : digests) {
      const bool has_events = !views.contains(one.bucket) && one.bucket != kDictionaryBucket;
      if (IsClaimSlot(one.hour) || !has_events) continue;
      hours[{.bucket = one.bucket, .hour = one.hour}].Add(one.digest);
    }
  }
  return hours;
}

// What was made before the start is looked at again only if the hour has changed.
void ColumnKeeper::KnowFiles() {
  for (const auto& [hour, size] : files_->List()) {
    if (stopping_) return;
    const auto file = files_->Find(hour);
    const auto state = file ? DecodeDigest(file->content().state) : DataLoss("no file");
    if (state.ok()) upkeep_.HandleFile(hour, *state);
  }
}

// Makes or removes one file. False: there is nothing to do.
bool ColumnKeeper::KeepNext() {
  const std::uint64_t room = files_->RoomFor(options_.percent, options_.min_free);
  const auto step = upkeep_.Next(files_->List(), room, Now());
  if (!step) return false;
  if (step->removes) {
    files_->Remove(step->hour);
    return true;
  }
  const Digest state = upkeep_.StateOf(step->hour);
  const StatusOr<ColumnUpkeep::Looked> looked = LookAt(step->hour, state);
  if (!looked.ok() && !stopping_) {
    files_->Remove(step->hour);  // it may have what was removed
    if (parts_.node->state()->FindBucket(step->hour.bucket) != nullptr) {
      LogInfo("columns of {}, hour {}: {}; queries read the events instead", step->hour.bucket,
              step->hour.hour, Message(looked.status()));
    }
  }
  upkeep_.HandleLooked(step->hour, state, looked.value_or(ColumnUpkeep::Looked::kFailed), Now());
  return true;
}

Status ColumnKeeper::ForEachChunk(const HourName& hour,
                                  const std::function<Status(const ChunkInfo&)>& visit) {
  const EpochRange range = EpochsOfHour(hour.hour);
  return ForEachPage(parts_.store, hour.bucket, range, {}, [&](SecondsAnswer& page) -> Status {
    for (const Second& second : page.seconds) {
      for (const ChunkInfo& chunk : second.chunks) {
        if (stopping_) return Cancelled("the node is shutting down");
        RETURN_IF_ERROR(visit(chunk));
      }
    }
    return OkStatus();
  });
}

// After an error, and when a chunk was removed, the hour has no file.
StatusOr<ColumnUpkeep::Looked> ColumnKeeper::LookAt(const HourName& hour, const Digest& state) {
  const ChunkOwners places = parts_.store->Owners();
  if (const auto file = files_->Find(hour)) {
    ASSIGN_OR_RETURN(const Coverage coverage, Compare(hour, *file, places));
    switch (coverage) {
      case Coverage::kGood:
        return ColumnUpkeep::Looked::kKept;
      case Coverage::kHasRemoved:
        files_->Remove(hour);
        return ColumnUpkeep::Looked::kKept;
      case Coverage::kLacksMany:
        break;
    }
  }
  return Make(hour, state, places);
}

StatusOr<ColumnKeeper::Coverage> ColumnKeeper::Compare(const HourName& hour,
                                                       const OpenColumnFile& file,
                                                       const ChunkOwners& places) {
  std::uint64_t bytes = 0;
  std::uint64_t lacking = 0;
  std::size_t found = 0;
  RETURN_IF_ERROR(ForEachChunk(hour, [&](const ChunkInfo& chunk) -> Status {
    if (file.Find(Hash64(ToString(chunk.key)), chunk.value_crc)) {
      ASSIGN_OR_RETURN(
          const auto stored,
          store_->StatChunks({{.partition = {}, .bucket = hour.bucket, .key = chunk.key}}));
      found += stored[0] && stored[0]->value_bytes > 0 ? 1 : 0;
      bytes += chunk.value_bytes;
    } else if (IsOurs(hour, chunk, places)) {
      lacking += chunk.value_bytes;
    }
    return OkStatus();
  }));
  if (found < file.chunks()) return Coverage::kHasRemoved;
  const std::uint64_t fits = file.content().left_out + bytes / kMaxLacking;
  return lacking <= fits ? Coverage::kGood : Coverage::kLacksMany;
}

bool ColumnKeeper::IsOurs(const HourName& hour, const ChunkInfo& chunk, const ChunkOwners& places) {
  const std::size_t member = places.Of(hour.bucket, chunk.key);
  return member != ChunkOwners::kNobody && places.IsSelf(member);
}

// False: the chunk cannot be read, or has no events that columns can keep. Questions read it.
bool ColumnKeeper::Take(const HourName& hour, const ChunkInfo& chunk) {
  const StatusOr<StoredChunk> stored =
      store_->ReadChunk({.partition = {}, .bucket = hour.bucket, .key = chunk.key});
  if (!stored.ok() || stored->value_crc != chunk.value_crc) return false;
  const StatusOr<Bytes> events = opener_.Open(hour.bucket, chunk.key, stored->value.view());
  return events.ok() && maker_.Add(chunk, *events);
}

StatusOr<ColumnUpkeep::Looked> ColumnKeeper::Make(const HourName& hour, const Digest& state,
                                                  const ChunkOwners& places) {
  sql::ColumnFile content{.bucket = hour.bucket, .hour = hour.hour, .state = EncodeDigest(state)};
  std::unique_ptr<ColumnFiles::Writer> writer;
  const auto end_block = [&]() -> Status {
    if (writer == nullptr) {
      ASSIGN_OR_RETURN(writer, files_->Write(hour));
    }
    Bytes bytes;
    content.blocks.push_back(maker_.Finish(writer->size(), &bytes));
    return writer->Append(bytes);
  };
  maker_ = sql::ColumnMaker();  // what a failure left
  std::uint64_t value_bytes = 0;
  RETURN_IF_ERROR(ForEachChunk(hour, [&](const ChunkInfo& chunk) -> Status {
    if (!IsOurs(hour, chunk, places)) return OkStatus();
    value_bytes += chunk.value_bytes;
    if (!Take(hour, chunk)) content.left_out += chunk.value_bytes;
    return maker_.IsFull() ? end_block() : OkStatus();
  }));
  const bool is_small = writer == nullptr && value_bytes < kLeastBytes;
  if (!is_small && !maker_.empty()) RETURN_IF_ERROR(end_block());
  maker_ = sql::ColumnMaker();
  if (writer == nullptr) {
    files_->Remove(hour);
    return ColumnUpkeep::Looked::kNeedsNone;
  }
  RETURN_IF_ERROR(writer->Finish(content));
  return ColumnUpkeep::Looked::kKept;
}

}  // namespace carillon
