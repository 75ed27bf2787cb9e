#include "client/range_removal.h"

#include <algorithm>
#include <condition_variable>
#include <deque>
#include <future>
#include <mutex>
#include <utility>
#include <vector>

#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "base/chunk/dictionary.h"
#include "base/event_origin.h"
#include "client/chunk_decoder.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxAtOnce = 64;
constexpr std::size_t kMaxChunksAtOnce = 500;  // in one commit

// Sends commits, so many at once, and keeps the first failure.
class Commits {
 public:
  explicit Commits(Client* client) : client_(client) {}
  ~Commits() { (void)Wait(); }  // callbacks refer to it

  void Send(const Commit& commit) {
    {
      std::unique_lock lock(mutex_);
      ended_.wait(lock, [this] { return under_way_ < kMaxAtOnce; });
      if (!failure_.ok()) return;
      ++under_way_;
    }
    client_->CommitSecondAsync(commit, [this](const Status& status) {
      const std::lock_guard lock(mutex_);
      if (failure_.ok()) failure_ = status;
      --under_way_;
      ended_.notify_all();
    });
  }

  Status Wait() {
    std::unique_lock lock(mutex_);
    ended_.wait(lock, [this] { return under_way_ == 0; });
    return failure_;
  }

 private:
  Client* const client_;
  std::mutex mutex_;
  std::condition_variable ended_;
  std::size_t under_way_ = 0;
  Status failure_;
};

void Remove(const std::string& bucket, const Second& second, Commits* commits) {
  for (std::size_t first = 0; first < second.chunks.size(); first += kMaxChunksAtOnce) {
    Commit commit{.bucket = bucket, .epoch = second.epoch, .dc = second.dc};
    const std::size_t limit = std::min(first + kMaxChunksAtOnce, second.chunks.size());
    for (std::size_t i = first; i < limit; ++i) {
      commit.chunks.push_back(RemovalLine(second.chunks[i].key));
    }
    commits->Send(commit);
  }
}

std::size_t CountEvents(ByteSpan lines) {
  return ForEachEvent(lines, [](std::string_view) { return true; });
}

Status CheckBucket(const std::string& bucket) {
  if (bucket != kDictionaryBucket) return OkStatus();
  return FailedPrecondition("bucket '{}' is required to read the events of other buckets", bucket);
}

// Stores `lines` under the numbers that follow `number`.
Status Store(Client* client, const std::string& bucket, const ChunkInfo& before, ByteSpan lines,
             std::size_t max_chunk_bytes, std::vector<ChunkInfo>* stored) {
  constexpr int kMaxTries = 64;
  ChunkKey key = before.key;
  for (EncodedChunk& chunk : EncodeLines(lines, max_chunk_bytes)) {
    ChunkInfo info{.key = {},
                   .events = chunk.events,
                   .raw_bytes = chunk.raw_bytes,
                   .value_bytes = static_cast<std::uint32_t>(chunk.value.size()),
                   .value_crc = Crc32c(chunk.value)};
    const SharedBytes value(std::move(chunk.value));
    Status status;
    for (int i = 0; i < kMaxTries; ++i) {
      key.number = NextChunkNumber(key.number);
      status = client->PutChunk(bucket, key, value).status();
      if (status.code() != StatusCode::kAlreadyExists) break;
    }
    RETURN_IF_ERROR(status);
    info.key = key;
    // So a later load knows that the chunk was made of its lines (StoredBefore).
    if (stored->back().key == RemovalOf(before.key)) info.raw_bytes = before.raw_bytes;
    stored->push_back(std::move(info));
  }
  return OkStatus();
}

}  // namespace

Status ReplaceChunk(Client* client, const std::string& bucket, const ChunkInfo& before,
                    ByteSpan lines, std::size_t max_chunk_bytes) {
  Commit commit{.bucket = bucket,
                .epoch = before.key.epoch,
                .dc = before.key.dc,
                .chunks = {RemovalLine(before.key)}};
  RETURN_IF_ERROR(Store(client, bucket, before, lines, max_chunk_bytes, &commit.chunks));
  return client->CommitSecond(commit);
}

namespace {

// Replaces the chunks of one second, or some of them: a put for each, and one commit.
class SecondReplacement {
 public:
  SecondReplacement(Client* client, const std::string& bucket, std::size_t max_chunk_bytes)
      : client_(client), bucket_(bucket), max_chunk_bytes_(max_chunk_bytes) {}

  void Add(const ChunkInfo& chunk, Bytes rest) { chunks_.emplace_back(chunk, std::move(rest)); }
  bool empty() const { return chunks_.empty(); }
  bool is_full() const { return chunks_.size() >= kMaxChunksAtOnce; }

  Status Run() {
    const ChunkKey& first = chunks_[0].first.key;
    Commit commit{.bucket = bucket_, .epoch = first.epoch, .dc = first.dc};
    for (const auto& [chunk, rest] : chunks_) {
      commit.chunks.push_back(RemovalLine(chunk.key));
      if (rest.empty()) continue;
      RETURN_IF_ERROR(Store(client_, bucket_, chunk, rest, max_chunk_bytes_, &commit.chunks));
    }
    return client_->CommitSecond(commit);
  }

 private:
  Client* client_;
  std::string bucket_;
  std::size_t max_chunk_bytes_;
  std::vector<std::pair<ChunkInfo, Bytes>> chunks_;
};

// Runs so many at once, and keeps the first failure.
class Replacements {
 public:
  ~Replacements() { (void)Wait(0); }

  Status Start(SecondReplacement second) {
    RETURN_IF_ERROR(Wait(kReplacementsAtOnce - 1));
    running_.push_back(std::async(std::launch::async,
                                  [second = std::move(second)]() mutable { return second.Run(); }));
    return OkStatus();
  }
  // Until no more than `left` are running.
  Status Wait(std::size_t left) {
    for (; running_.size() > left; running_.pop_front()) {
      const Status status = running_.front().get();
      if (failure_.ok()) failure_ = status;
    }
    return failure_;
  }

 private:
  static constexpr std::size_t kReplacementsAtOnce = 32;
  std::deque<std::future<Status>> running_;
  Status failure_;
};

}  // namespace

StatusOr<RemovedSoFar> RemoveEvents(Client* client, const RangeQuery& query,
                                    std::size_t max_chunk_bytes, const ChooseLines& stay,
                                    const std::function<void(const RemovedSoFar&)>& report) {
  RETURN_IF_ERROR(CheckBucket(query.bucket));
  const std::unique_ptr<RangeStream> stream = client->ReadRange(query);
  ChunkDecoder decoder(client, query.bucket);
  RemovedSoFar removed;
  Replacements running;
  SecondReplacement second(client, query.bucket, max_chunk_bytes);
  const auto start = [&]() -> Status {
    if (second.empty()) return OkStatus();
    return running.Start(
        std::exchange(second, SecondReplacement(client, query.bucket, max_chunk_bytes)));
  };
  while (true) {
    ASSIGN_OR_RETURN(const std::optional<RangeItem> item, stream->Next());
    if (!item) break;
    RETURN_IF_ERROR(item->status);
    if (!item->chunk) {
      removed.seconds += second.empty() ? 0 : 1;
      RETURN_IF_ERROR(start());
      report(removed);
      continue;
    }
    const ChunkKey& key = item->chunk->key;
    ASSIGN_OR_RETURN(const Bytes events, decoder.Decode(key, item->value));
    ASSIGN_OR_RETURN(Bytes rest, stay(key, events));
    const std::size_t gone = CountEvents(events) - CountEvents(rest);
    if (gone == 0) continue;
    second.Add(*item->chunk, std::move(rest));
    ++removed.chunks;
    removed.events += gone;
    removed.value_bytes += item->value.size();
    if (second.is_full()) RETURN_IF_ERROR(start());
  }
  RETURN_IF_ERROR(start());
  RETURN_IF_ERROR(running.Wait(0));
  return removed;
}

StatusOr<RemovedSoFar> RemoveRange(Client* client, const ListQuery& query,
                                   const std::function<void(const RemovedSoFar&)>& report) {
  RETURN_IF_ERROR(CheckBucket(query.bucket));
  RemovedSoFar removed;
  ListQuery next = query;
  while (true) {
    ASSIGN_OR_RETURN(const SecondsPage page, client->ListSeconds(next));
    Commits commits(client);
    RemovedSoFar with_page = removed;
    for (const Second& second : page.seconds) {
      if (second.chunks.empty()) continue;
      Remove(query.bucket, second, &commits);
      ++with_page.seconds;
      with_page.chunks += second.chunks.size();
      for (const ChunkInfo& chunk : second.chunks) {
        with_page.events += chunk.events;
        with_page.value_bytes += chunk.value_bytes;
      }
    }
    RETURN_IF_ERROR(commits.Wait());
    removed = with_page;
    report(removed);
    if (!page.next_from || *page.next_from >= next.range.limit) return removed;
    if (*page.next_from <= next.range.first) {
      return Internal("the listing did not advance: the next page starts at {} again",
                      *page.next_from);
    }
    next.range.first = *page.next_from;
  }
}

}  // namespace carillon
