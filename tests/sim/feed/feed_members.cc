#include "tests/sim/feed/feed_members.h"

#include <array>
#include <utility>

#include <fmt/ranges.h>

#include "base/model/event_origin.h"
#include "feed/services/exports/expired_chunks.h"
#include "tests/sim/cluster/cluster_history.h"
#include "tests/sim/cluster/retries.h"

namespace carillon {

FeedMembers::FeedMembers(ClusterShared* shared, Fibers* fibers, SimStore* client, Call call,
                         Kind kind)
    : shared_(shared), fibers_(fibers), client_(client), call_(std::move(call)), kind_(kind) {
  constexpr std::array kNames = {"events", "chunks", "skipping", "export"};
  group_ = {.name = kNames.at(static_cast<std::size_t>(kind)),
            .bucket = kSimBucketOfFeed,
            .generation = 1,
            .window = 4,
            .batch_bytes = 200,
            .files = kind == Kind::kFiles};
}

void FeedMembers::Start() {
  for (std::size_t member = 0; member < 2; ++member) {
    fibers_->Spawn([this, member] { Work(member); });
  }
}

void FeedMembers::Work(std::size_t member) {
  v1::TakeBatchesRequest request;
  request.set_group(group_.name);
  request.set_member(fmt::format("m{}", member));
  request.set_max_batches(2);
  request.set_wait_ms(5000);
  if (kind_ == Kind::kEvents) request.set_reading(v1::READING_EVENTS);
  if (kind_ == Kind::kChunks) request.set_reading(v1::READING_CHUNKS);
  while (!fibers_->is_ending()) {
    const StatusOr<v1::TakeBatchesResponse> response = call_(request);
    if (!response.ok()) {
      fibers_->Sleep(kRetryPause);
      continue;
    }
    request.clear_done();
    request.clear_returned();
    for (const v1::Batch& batch : response->batches()) {
      if (shared_->storm && shared_->random.OneIn(4))
        fibers_->Sleep(shared_->random.Below(kSecond));
      if (!Do(batch).ok() || (shared_->storm && shared_->random.OneIn(5))) {
        request.add_returned(batch.id());
        fibers_->Sleep(kRetryPause);
        continue;
      }
      v1::DoneBatch* const done = request.add_done();
      done->set_id(batch.id());
      done->set_result(batch.results().empty() ? batch.id() : batch.digest());
    }
  }
}

Status FeedMembers::ReadInto(const ChunkKey& key, std::map<std::string, EventIds>* chunks) {
  const StatusOr<Bytes> lines = ReadSimChunk(client_, group_.bucket, {.key = key});
  if (lines.ok()) (*chunks)[ToString(key)] = IdsOfLines(*lines);
  if (lines.status().code() != StatusCode::kNotFound) return lines.status();
  ASSIGN_OR_RETURN(
      const std::vector<ChunkInfo> listed,
      ListChunks(client_, group_.bucket, EpochsFrom(key.epoch.value(), key.epoch.value() + 1), {}));
  for (const ChunkInfo& chunk : listed) {
    if (chunk.key == key) return Unavailable("it is listed, and not found");
    if (kind_ == Kind::kEvents && IsRemainderOf(chunk.key, key)) {
      RETURN_IF_ERROR(ReadInto(chunk.key, chunks));
    }
  }
  return OkStatus();
}

Status FeedMembers::Do(const v1::Batch& batch) {
  if (!batch.results().empty()) return OkStatus();
  if (!batch.removed().empty() && kind_ != Kind::kChunks) return OkStatus();
  std::map<std::string, EventIds> chunks;
  std::set<ChunkKey> unread;
  for (const std::string& text : batch.chunks()) {
    const ChunkKey key = *ParseChunkKey(text);
    RETURN_IF_ERROR(ReadInto(key, &chunks));
    if (!chunks.contains(text)) unread.insert(key);
  }
  removed_.insert(batch.removed().begin(), batch.removed().end());
  BatchId id = *ParseBatchId(batch.id());
  File file{.revision = std::exchange(id.revision, 0), .chunks = {}};
  for (const auto& [key, events] : chunks) {
    for (const std::uint64_t event : events) batches_[event].insert(batch.id());
    file.chunks[*ParseChunkKey(key)] = events;
    chunks_[key] = events;
  }
  // As Exporter with --with-key: a revision takes the chunks that are gone from the stored file,
  // and a repeated first version leaves that file as it is.
  File& stored = files_[id];
  if (file.revision == 0 && !stored.chunks.empty()) return OkStatus();
  const ExpiredChunks expired(unread, /*has_numbers=*/true);
  for (const auto& [key, events] : stored.chunks) {
    if (file.revision > 0 && expired.Covers(key)) file.chunks[key] = events;
  }
  if (file.revision >= stored.revision) stored = std::move(file);
  return OkStatus();
}

EventIds FeedMembers::EventsOfFiles() const {
  EventIds events;
  for (const auto& [id, file] : files_) {
    for (const auto& [key, ids] : file.chunks) events.insert(ids.begin(), ids.end());
  }
  return events;
}

std::string FeedMembers::Check(const EventIds& stored) const {
  EventIds had;
  if (kind_ == Kind::kChunks) {
    for (const auto& [key, events] : chunks_) {
      if (!removed_.contains(key)) had.insert(events.begin(), events.end());
    }
  } else if (kind_ == Kind::kFiles) {
    had = EventsOfFiles();
  } else {
    for (const auto& [event, batches] : batches_) {
      if (kind_ == Kind::kEvents && batches.size() > 1) {
        return fmt::format("I28: event {} came in the batches {}", event, fmt::join(batches, ", "));
      }
      if (stored.contains(event)) had.insert(event);
    }
  }
  const std::string difference = DifferenceOf(had, stored);
  return difference.empty() ? "" : fmt::format("I27: group {} has {}", group_.name, difference);
}

}  // namespace carillon
