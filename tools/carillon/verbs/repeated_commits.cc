#include "tools/carillon/verbs/repeated_commits.h"

#include <algorithm>
#include <set>

#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "base/model/loss_warning.h"
#include "base/model/removed_chunk.h"
#include "base/text/units.h"
#include "client/write/dictionary_store.h"
#include "feed/services/cluster/cluster_side.h"
#include "feed/services/cluster/send_refill.h"
#include "feed/services/copy/repeat_commits.h"

namespace carillon {

// A file of the second in which a deletion finished counts as younger.
void RepeatedCommits::BeginInput(std::uint64_t source, std::uint64_t changed_at) {
  source_ = source;
  written_at_.emplace(source, changed_at + 1);
}

Status RepeatedCommits::Add(const ChunkInfo& chunk, const std::vector<std::uint64_t>& removed,
                            ByteSpan events) {
  written_at_[source_] = 0;
  lines_.emplace(chunk.key, chunk);
  events_.emplace(chunk.key, events);
  event_bytes_ += events.size();
  for (const std::uint64_t number : removed) {
    ChunkKey key = chunk.key;
    key.number = number;
    lines_.emplace(RemovalOf(key), RemovalLine(key));
  }
  return FlushIfFull();
}

void RepeatedCommits::Queue(Queued queued) {
  const std::scoped_lock lock(mutex_);
  queued_bytes_ += sizeof(queued) + queued.chunk.value.size();
  queued_.push_back(std::move(queued));
}

StatusOr<bool> RepeatedCommits::RefillRemainder(const ChunkKey& remainder, ByteSpan events) {
  written_at_[source_] = 0;
  if (!edges_.HasOpenLossAt(remainder.epoch)) {
    const Status read = client_->GetChunk(bucket_, remainder).status();
    const bool is_missing = read.code() == StatusCode::kNotFound && !SaysRemoved(read);
    if (!is_missing && read.code() != StatusCode::kDataLoss) return false;
  }
  Queue({.chunk = {.info = {.key = remainder, .raw_bytes = events.size()},
                   .value = SharedBytes(EncodeChunkValue(events))}});
  return true;
}

bool RepeatedCommits::TakeOver(std::uint64_t source, const ChunkInfo& chunk,
                               const SharedBytes& value) {
  if (!edges_.HasOpenLossAt(chunk.key.epoch)) return false;
  Queue({.chunk = {.info = chunk, .value = value}, .source = source});
  return true;
}

// Returns the bytes that the manifest lists, if it can. Only active dictionaries are tried, because
// a node may remove a retired one at any moment.
StatusOr<Bytes> RepeatedCommits::Encode(const ChunkInfo& lost, ByteSpan events) {
  Bytes plain = EncodeChunkValue(events);
  if (Crc32c(plain) == lost.value_crc) return plain;
  const ChunkKey place = DictionaryKeyOf(lost.key, bucket_, 0);
  if (!dictionaries_.contains(place)) {
    ASSIGN_OR_RETURN(dictionaries_[place], FindDictionaries(client_, place));
  }
  for (const auto& dictionary : dictionaries_[place]) {
    Bytes value = EncodeChunkValue(events, dictionary.get());
    if (Crc32c(value) == lost.value_crc) return value;
  }
  return plain;
}

// Repeats the commits of the added chunks, and queues those that prove lost.
Status RepeatedCommits::QueueLost() {
  std::vector<SideSecond> seconds;
  const std::map<ChunkKey, ChunkInfo> lines = std::exchange(lines_, {});
  const std::map<ChunkKey, Bytes> events = std::exchange(events_, {});
  event_bytes_ = 0;
  dictionaries_.clear();
  for (const auto& [key, line] : lines) {
    if (seconds.empty() || seconds.back().epoch != key.epoch || seconds.back().dc != key.dc) {
      seconds.push_back({.epoch = key.epoch, .dc = key.dc});
    }
    if (IsRemoval(key)) {
      seconds.back().removed.push_back(RemovedBy(key));
    } else {
      seconds.back().chunks.push_back(line);
    }
  }
  ClusterSide target(SystemEnvironment(), client_, bucket_);
  ASSIGN_OR_RETURN(const std::set<ChunkKey> lost, RepeatCommits(seconds, &target));
  for (const ChunkKey& key : lost) {
    if (events.at(key).empty()) {
      return DataLoss("chunk {} was lost during the load: run it again", ToString(key));
    }
    ASSIGN_OR_RETURN(Bytes value, Encode(lines.at(key), events.at(key)));
    lost_events_ += lines.at(key).events;
    Queue({.chunk = {.info = lines.at(key), .value = SharedBytes(std::move(value))}});
  }
  return OkStatus();
}

Status RepeatedCommits::FlushIfFull() {
  constexpr std::size_t kMaxRepeatedLines = 10'000;
  const bool has_room =
      lines_.size() < kMaxRepeatedLines && event_bytes_ + queued_bytes_ < kMaxLineBytes;
  return has_room ? OkStatus() : Flush();
}

Status RepeatedCommits::Flush() {
  RETURN_IF_ERROR(QueueLost());
  std::unique_lock lock(mutex_);
  std::vector<Queued> queued = std::exchange(queued_, {});
  queued_bytes_ = 0;
  lock.unlock();
  std::vector<OldChunk> chunks;
  for (Queued& one : queued) {
    if (one.source != 0) one.chunk.written_at = written_at_[one.source];
    chunks.push_back(std::move(one.chunk));
  }
  const std::vector<StatusOr<Refilled>> results =
      SendRefill(SystemEnvironment(), catalog_,
                 {.bucket = bucket_, .source = RefillRequest::Source::kFile}, chunks);
  Status failure;
  for (std::size_t i = 0; i < chunks.size(); ++i) {
    ChunkInfo& chunk = chunks[i].info;
    if (results[i].ok()) {
      deleted_events_ += results[i]->deleted_events;
      chunk.events -= std::min(chunk.events, results[i]->deleted_events);
      if (queued[i].source == 0 && chunk.events > 0) refilled_.Add(chunk);
    } else if (results[i].status().code() != StatusCode::kOutOfRange) {  // it has not expired
      failure.Update(
          Annotate(results[i].status(), fmt::format("cannot store chunk {}", ToString(chunk.key))));
    }
  }
  return failure;
}

std::vector<std::string> RepeatedCommits::DescribeRefill() const {
  std::vector<std::string> sentences;
  if (refilled_.chunks > 0) {
    ClusterSide target(SystemEnvironment(), client_, bucket_);
    sentences = DescribeRemainingLoss(&target, refilled_.seconds, {}, {}).sentences;
    sentences.insert(sentences.begin(),
                     fmt::format("put back {} in {}", Counted(refilled_.events, "event"),
                                 Counted(refilled_.chunks, "lost chunk")));
  }
  if (deleted_events_ > 0) {
    sentences.push_back(fmt::format(
        "left out {} that the bucket has deleted, because a load into a loss is a refill; to undo "
        "the deletion, load again after {}",
        Counted(deleted_events_, "event"), CommandToCloseLoss(bucket_)));
  }
  return sentences;
}

}  // namespace carillon
